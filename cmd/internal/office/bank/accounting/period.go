package accounting

import (
	"fmt"
	"time"
)

// A Period is a range of days in UTC.
type Period struct {
	From  time.Time // first day; zero: from the beginning
	Until time.Time // the day after the last one; zero: until now
}

// Month returns the period of a month such as 2026-11.
func Month(text string) (Period, error) {
	from, err := time.Parse("2006-01", text)
	if err != nil {
		return Period{}, fmt.Errorf("%q: want a month such as 2026-11", text)
	}
	return Period{From: from, Until: from.AddDate(0, 1, 0)}, nil
}

// Days returns the period from one day to the day before another. Either may be empty.
func Days(from, until string) (Period, error) {
	var p Period
	for _, bound := range []struct {
		text string
		day  *time.Time
	}{{from, &p.From}, {until, &p.Until}} {
		if bound.text == "" {
			continue
		}
		day, err := time.Parse(time.DateOnly, bound.text)
		if err != nil {
			return Period{}, fmt.Errorf("%q: want a day such as 2026-11-01", bound.text)
		}
		*bound.day = day
	}
	if !p.Until.IsZero() && !p.From.Before(p.Until) {
		return Period{}, fmt.Errorf("the period ends on %s, before it begins", until)
	}
	return p, nil
}

// CheckBegun refuses a period that lies in the future.
func (p Period) CheckBegun(now time.Time) error {
	if now.Before(p.From) {
		return fmt.Errorf("the period begins on %s, and the cluster's time is %s", day(p.From), day(now))
	}
	return nil
}

// ended reports whether a time is after the period.
func (p Period) ended(at time.Time) bool { return !p.Until.IsZero() && !at.Before(p.Until) }

// has reports whether a time is in the period.
func (p Period) has(at time.Time) bool { return !at.Before(p.From) && !p.ended(at) }

// last returns the last day of the period, as far as it has begun now.
func (p Period) last(now time.Time) time.Time {
	if p.ended(now) {
		return p.Until.AddDate(0, 0, -1)
	}
	return now
}

func timeOf(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

func midnight(t time.Time) time.Time { return t.Truncate(24 * time.Hour) }

func day(t time.Time) string { return t.Format(time.DateOnly) }
