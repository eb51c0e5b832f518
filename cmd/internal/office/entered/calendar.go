package entered

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Calendar reads the dates and times that people type into flags and sheets.
type Calendar struct {
	Zone *time.Location // of days, and of times without an offset; nil is UTC
	Now  time.Time

	dayFirst, monthFirst bool // the observed dates have this order
}

var (
	dayAndClock = lazyregexp.New(`^(.+?)[ T,]+(\d{1,2})(:\d\d.*)$`)
	// dayAlone has no room for a time, which cell.Day would ignore. It also excludes 26-11-01, whose year is open.
	dayAlone = lazyregexp.New(`^(\d{8}|\d{4}[-./ ]+\d\d?[-./ ]+\d\d?|\d\d?[-./ ]+\d\d?([-./ ]+\d{4}|[./]\d\d)|\d\d?[-. /]*\pL+[-. /]*(\d\d){1,2}|\pL+[-. ]*\d\d?[-., ]+\d{4})$`)
	midnight = lazyregexp.New(`^00:00(:00(\.0+)?)?$`)
	offsets  = strings.NewReplacer(" UTC", "Z", " +", "+", " -", "-")

	errDate = errors.New("want a day such as 2026-12-31, a month such as 2026-12, or a time such as 2026-12-31T18:00:00Z")
)

// Observe notes the order of day and month in one date of a sheet. So 31/12/2026 settles the meaning of 01/11/2026.
func (c *Calendar) Observe(text string) {
	a, dayFirst := cell.Day(text, false)
	b, monthFirst := cell.Day(text, true)
	if !a.Equal(b) {
		c.dayFirst, c.monthFirst = c.dayFirst || !monthFirst, c.monthFirst || !dayFirst
	}
}

// Begin returns a time, or the first instant of a day or a month, in unix ms. It also reads "now" and "10d ago".
func (c *Calendar) Begin(text string) (int64, error) { return c.instant(text, 0) }

// End is like Begin, but a day or a month ends at the following midnight.
func (c *Calendar) End(text string) (int64, error) { return c.instant(text, 1) }

func (c *Calendar) instant(text string, next int) (int64, error) {
	if strings.EqualFold(text, "now") {
		return c.Now.UnixMilli(), nil
	}
	if span, is := strings.CutSuffix(text, " ago"); is {
		d, err := words.ParseDuration(span)
		return c.Now.Add(-d).UnixMilli(), err
	}
	clock := ""
	if parts := dayAndClock.FindStringSubmatch(text); parts != nil {
		text, clock = parts[1], fmt.Sprintf("%02s%s", parts[2], offsets.Replace(parts[3]))
	}
	day, err := c.day(text)
	switch month, notMonth := time.Parse("2006-01", text); {
	case notMonth == nil && clock == "":
		day, clock = month.AddDate(0, next, 0), "00:00"
	case err != nil:
		return 0, err
	case clock == "":
		day, clock = day.AddDate(0, 0, next), "00:00"
	case next > 0 && midnight.MatchString(clock): // Programs add this time to days.
		return 0, errors.New("this can mean the beginning or the end of the day: write the last day without a time")
	}
	at, err := intervals.ParseTime(day.Format(time.DateOnly)+" "+clock, cmp.Or(c.Zone, time.UTC))
	if err != nil || at.UnixMilli() <= 0 {
		return 0, errDate
	}
	return at.UnixMilli(), nil
}

// day reads a date without a time. With dots, the day comes first unless the sheet shows the other order.
func (c *Calendar) day(text string) (time.Time, error) {
	a, dayFirst := cell.Day(text, false)
	b, monthFirst := cell.Day(text, true)
	switch {
	case !dayAlone.MatchString(text) || !dayFirst && !monthFirst:
		return a, errDate
	case !dayFirst, monthFirst && c.monthFirst && !c.dayFirst:
		return b, nil
	case !monthFirst, a.Equal(b), !c.monthFirst && (c.dayFirst || strings.Contains(text, ".")):
		return a, nil
	}
	return a, fmt.Errorf("this can be %s or %s: write one of these", a.Format(time.DateOnly), b.Format(time.DateOnly))
}
