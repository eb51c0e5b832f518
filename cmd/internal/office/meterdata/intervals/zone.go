package intervals

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Machines without a time zone database need the zones too.
)

const (
	minYear = 1970
	maxYear = 2200
)

var (
	// ErrNoZone concerns all rows of a file: no time has an offset, and no zone is given.
	ErrNoZone = errors.New("the time has no UTC offset: set the time zone of the file with --tz, for example Australia/Sydney or +10:00")
	errTime   = errors.New("invalid time: want one such as 2013-10-06 02:00:00 or 2013-10-05T16:00:00Z")
)

// Layouts of times with and without a UTC offset. parseLocal replaces a T by a space first,
// and package time accepts fractions of a second.
var (
	offsetLayouts = []string{"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00", "2006-01-02 15:04:05Z0700", "2006-01-02 15:04Z0700"}
	localLayouts  = []string{"2006-01-02 15:04:05", "2006-01-02 15:04"}
)

// PlausibleTime reports whether a time lies in the years that a file may contain.
func PlausibleTime(at time.Time) bool { return at.Year() >= minYear && at.Year() <= maxYear }

// ParseZone parses the name of a zone (Australia/Sydney), UTC, or a fixed offset (+10:00).
func ParseZone(text string) (*time.Location, error) {
	if strings.HasPrefix(text, "+") || strings.HasPrefix(text, "-") {
		at, err := time.Parse("-07:00", text)
		if err != nil {
			return nil, fmt.Errorf("time zone %q: want an offset such as +10:00", text)
		}
		_, offset := at.Zone()
		return time.FixedZone(text, offset), nil
	}
	// LoadLocation would accept "" as UTC and "Local" as the zone of the machine. The user
	// named neither of them.
	if text == "" || text == "Local" {
		return nil, fmt.Errorf("time zone %q: want a name such as Australia/Sydney, UTC, or an offset such as +10:00", text)
	}
	zone, err := time.LoadLocation(text)
	if err != nil {
		return nil, fmt.Errorf("time zone %q: want a name such as Australia/Sydney, UTC, or an offset such as +10:00: %w", text, err)
	}
	return zone, nil
}

// ParseTime parses one time from a file or a flag. A time without a UTC offset is a local
// time in the zone. If it occurs twice, ParseTime returns the earlier instant.
func ParseTime(text string, zone *time.Location) (time.Time, error) {
	ms, err := NewClock(zone).instant(text)
	if err != nil {
		return time.Time{}, fmt.Errorf("time %q: %w", text, err)
	}
	return time.UnixMilli(ms).UTC(), nil
}

// Clock converts the times in the rows of one meter to instants and returns each instant
// once.
type Clock struct {
	zone   *time.Location
	rising []int64        // instants returned so far that were later than all before them, in unix ms
	used   map[int64]bool // the others
	// Local times between these two, given as if they were UTC, exist once and have this offset.
	from, until time.Time
	offset      time.Duration
	skipped     map[int64]int // rows seen for a local time that does not exist in the zone
}

// NewClock returns a clock for times in a zone. It may be nil if all times have a UTC offset.
func NewClock(zone *time.Location) *Clock {
	return &Clock{zone: zone, used: map[int64]bool{}, skipped: map[int64]int{}}
}

func (c *Clock) instant(text string) (int64, error) {
	at, local, err := parseLocal(text)
	if err != nil {
		return 0, err
	}
	return c.Instant(at, local)
}

// Instant converts a time to unix ms. A local time is given as if it were UTC. If it occurs
// twice, Instant returns the first unused instant. For a local time that does not exist, it
// returns the instant that the time would have had without the change of clocks, up to two
// times.
func (c *Clock) Instant(at time.Time, local bool) (int64, error) {
	if !PlausibleTime(at) {
		return 0, fmt.Errorf("the year %d is not between %d and %d", at.Year(), minYear, maxYear)
	}
	if !local {
		if !c.use(at.UnixMilli()) {
			return 0, errors.New("duplicate row for this meter and time")
		}
		return at.UnixMilli(), nil
	}
	if c.zone == nil {
		return 0, ErrNoZone
	}
	if at.After(c.from) && at.Before(c.until) && c.use(at.Add(-c.offset).UnixMilli()) {
		return at.Add(-c.offset).UnixMilli(), nil
	}
	candidates, moved := Instants(at, c.zone)
	c.remember(moved.In(c.zone))
	for _, candidate := range candidates {
		if c.use(candidate.UnixMilli()) {
			return candidate.UnixMilli(), nil
		}
	}
	if len(candidates) == 0 && c.skipped[at.UnixMilli()] < 2 {
		c.skipped[at.UnixMilli()]++
		return moved.UnixMilli(), nil
	}
	return 0, fmt.Errorf("duplicate row for this meter and local time in %s", c.zone)
}

// After returns the first instant after another one at which clocks show a local time, all in ms.
func (c *Clock) After(instant, local int64) (int64, bool) {
	at := time.UnixMilli(local).UTC()
	if at.After(c.from) && at.Before(c.until) {
		return local - c.offset.Milliseconds(), local-c.offset.Milliseconds() > instant
	}
	found, _ := Instants(at, c.zone)
	for _, one := range found {
		if one.UnixMilli() > instant {
			return one.UnixMilli(), true
		}
	}
	return 0, false
}

// remember keeps the offset of an instant, for the times that are far from a change of clocks.
func (c *Clock) remember(at time.Time) {
	_, seconds := at.Zone()
	start, end := at.ZoneBounds()
	if end.IsZero() {
		end = at.AddDate(maxYear-minYear, 0, 0)
	}
	c.from, c.until, c.offset = start.Add(changeReach), end.Add(-changeReach), time.Duration(seconds)*time.Second
}

// use marks an instant as used and reports whether it was unused before.
func (c *Clock) use(instant int64) bool {
	if n := len(c.rising); n == 0 || instant > c.rising[n-1] {
		c.rising = append(c.rising, instant)
		return true
	}
	if _, known := slices.BinarySearch(c.rising, instant); known || c.used[instant] {
		return false
	}
	c.used[instant] = true
	return true
}

// parseLocal parses a time. If it has no UTC offset, local is true and at is the local time
// as if it were UTC.
func parseLocal(text string) (at time.Time, local bool, err error) {
	text = strings.Trim(text, " \t")
	if len(text) > len("2006-01-02T") && text[10] == 'T' {
		text = text[:10] + " " + text[11:]
	}
	for _, layout := range localLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true, nil
		}
	}
	for _, layout := range offsetLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, false, nil
		}
	}
	return time.Time{}, false, errTime
}

// Instants returns the instants at which clocks in the zone show a local time: usually one,
// two if clocks go back over it, none if they go forward over it. In the last case, moved
// is the instant that the local time would have had without the change.
func Instants(local time.Time, zone *time.Location) (found []time.Time, moved time.Time) {
	year, month, day := local.Date()
	near := time.Date(year, month, day, local.Hour(), local.Minute(), local.Second(), local.Nanosecond(), zone)
	start, end := near.ZoneBounds()
	around := []time.Time{near}
	if !start.IsZero() && near.Sub(start) < changeReach {
		around = append(around, start.Add(-time.Nanosecond))
	}
	if !end.IsZero() && end.Sub(near) < changeReach {
		around = append(around, end)
	}
	for _, moment := range around {
		_, offset := moment.In(zone).Zone()
		candidate := local.Add(-time.Duration(offset) * time.Second)
		if _, shown := candidate.In(zone).Zone(); shown == offset && !slices.ContainsFunc(found, candidate.Equal) {
			found = append(found, candidate)
		}
		// Before clocks go forward the offset is smaller, which gives the later instant.
		if moved.IsZero() || candidate.After(moved) {
			moved = candidate
		}
	}
	slices.SortFunc(found, time.Time.Compare)
	return found, moved
}

// changeReach is more than any change of clocks moves the local time, including the days that
// islands at the date line skipped.
const changeReach = 48 * time.Hour
