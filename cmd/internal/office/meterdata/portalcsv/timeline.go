package portalcsv

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// placeAll drops the totals of all streams, and converts their local times to instants.
func (c *collector) placeAll() error {
	l := c.layout
	for _, s := range c.streams {
		if err := c.dropTotals(s); err != nil {
			return err
		}
		if c.parts[0].several > 0 {
			s.sortDays()
		}
		if l.end == none && l.endClock == none && lateMidnights(s) {
			c.lateMidnights = true
		}
	}
	for _, s := range c.streams {
		if err := c.place(s); err != nil {
			return err
		}
	}
	if l.start != none && l.end != none && l.columns[l.start].withClock+l.columns[l.end].withClock == 0 && l.startClock == none {
		closeDays(c.streams, l.clocks())
	}
	return nil
}

// place converts the times of a stream, in the order of the file, and sorts its entries. It skips
// entries whose time another entry has.
func (c *collector) place(s *stream) error {
	zone := c.layout.clocks()
	clock, long := intervals.NewClock(zone), c.elapsedDays(s, zone)
	kept := s.entries[:0]
	var again []entry // their times were used
	var reasons []error
	for _, e := range s.entries {
		var err error
		label := &e.start
		if e.start == noTime {
			label = &e.end
		}
		midnight := *label - int64(e.clock)
		switch {
		case !e.exact && long[midnight]:
			year, month, day := time.UnixMilli(midnight).UTC().Date()
			instant := time.Date(year, month, day, 0, 0, 0, 0, zone).UnixMilli() + int64(e.clock)
			*label, err = clock.Instant(time.UnixMilli(instant).UTC(), false)
		default:
			*label, err = clock.Instant(time.UnixMilli(*label).UTC(), !e.exact)
			if err == nil && label == &e.start && e.end != noTime && !e.exact {
				var found bool
				if e.end, found = clock.After(e.start, e.end); !found {
					e.end = noTime
				}
			}
		}
		if err != nil {
			at := time.UnixMilli(midnight + int64(e.clock)).UTC().Format("2006-01-02 15:04")
			*label = midnight + int64(e.clock)
			again, reasons = append(again, e), append(reasons, fmt.Errorf("time %q: %w", at, err))
			continue
		}
		kept = append(kept, e)
	}
	s.entries = kept
	slices.SortStableFunc(s.entries, func(a, b entry) int { return cmp.Compare(a.label(), b.label()) })
	for i, e := range again {
		// Overlapping downloads have some rows again. If nearly all rows have the time of another,
		// the times are not those of the values.
		if len(again) <= mostCopies*len(s.entries) && s.has(e, zone) {
			c.b.CountRepeated(1)
		} else if err := c.skipEntry(s, e, reasons[i]); err != nil {
			return err
		}
	}
	return nil
}

// mostCopies is the number of times that a download may be in an archive again.
const mostCopies = 4

// hashRow identifies a row in files that overlap.
func hashRow(cells []string) uint32 {
	const prime = 16777619 // of the hash FNV
	sum := uint32(1)
	for _, text := range cells {
		for i := range len(text) {
			sum = (sum ^ uint32(text[i])) * prime
		}
		sum *= prime
	}
	return sum
}

// has reports whether a stream has an entry with the same time and number, from an equal row.
// Downloads often overlap. But if the rows differ, the reader may not have recognized the column
// that names the meter.
func (s *stream) has(e entry, zone *time.Location) bool {
	times := []time.Time{time.UnixMilli(e.label())}
	if !e.exact && zone != nil {
		times, _ = intervals.Instants(times[0].UTC(), zone)
	}
	return slices.ContainsFunc(times, func(at time.Time) bool {
		i, found := slices.BinarySearchFunc(s.entries, at.UnixMilli(), func(other entry, ms int64) int { return cmp.Compare(other.label(), ms) })
		return found && s.entries[i].number == e.number && s.entries[i].row == e.row
	})
}

// sortDays puts the days in order, each with its entries in the order of the file. A table with a
// column for each day has the first hour of all days before the second one.
func (s *stream) sortDays() {
	slices.SortStableFunc(s.entries, func(a, b entry) int {
		return cmp.Compare(a.label()-int64(a.clock), b.label()-int64(b.clock))
	})
}

// lateMidnights moves the label 00:00 to the end of its day, if it always follows the last other
// label of the same date. It reports whether the stream has such labels.
func lateMidnights(s *stream) bool {
	found := false
	for i, e := range s.entries {
		if e.clock != 0 || e.exact || i == 0 {
			continue
		}
		before := s.entries[i-1]
		if before.label()-int64(before.clock) != e.label() || int64(before.clock) < dayMs/2 {
			return false
		}
		found = true
	}
	if !found || s.entries[0].clock == 0 {
		return false
	}
	for i := range s.entries {
		if e := &s.entries[i]; e.clock == 0 && e.start != noTime {
			e.start += dayMs
			e.clock = int32(dayMs)
		}
	}
	return true
}

// label returns the time at which an entry stands.
func (e entry) label() int64 {
	if e.start != noTime {
		return e.start
	}
	return e.end
}

// elapsedDays returns the days on which clocks change and whose labels count the hours that
// passed: up to 23 or 25, unlike the hours that clocks show.
func (c *collector) elapsedDays(s *stream, zone *time.Location) map[int64]bool {
	if !c.isNumbered() || zone == nil {
		return nil
	}
	last := map[int64]int64{}
	for _, e := range s.entries {
		if midnight := e.label() - int64(e.clock); !e.exact && (e.start == noTime || e.end == noTime) {
			last[midnight] = max(last[midnight], int64(e.clock)+c.layout.numberedLength().Milliseconds())
		}
	}
	elapsed := map[int64]bool{}
	for midnight, end := range last {
		year, month, day := time.UnixMilli(midnight).UTC().Date()
		length := time.Date(year, month, day+1, 0, 0, 0, 0, zone).Sub(time.Date(year, month, day, 0, 0, 0, 0, zone)).Milliseconds()
		if length != dayMs && length == end {
			elapsed[midnight] = true
		}
	}
	return elapsed
}

// stepOf returns the most frequent distance between two times of some streams, or 0.
func stepOf(streams []*stream) int64 {
	steps := intervals.Steps{}
	for _, s := range streams {
		for i := 1; i < len(s.entries); i++ {
			steps.Add(s.entries[i].label() - s.entries[i-1].label())
		}
	}
	return steps.MostFrequent()
}

// closeDays moves the ends of intervals to the start of the next day, if each next interval begins
// there: 2026-01-31 is then the last day of the interval.
func closeDays(streams []*stream, zone *time.Location) {
	next, all := 0, 0
	day := intervals.CalendarStep{Days: 1}
	for _, s := range streams {
		for i := 1; i < len(s.entries); i++ {
			if before := s.entries[i-1]; before.end != noTime {
				all++
				if day.Add(before.end, zone, 1) == s.entries[i].start {
					next++
				}
			}
		}
	}
	if next*2 <= all {
		return
	}
	for _, s := range streams {
		for i := range s.entries {
			if e := &s.entries[i]; e.end != noTime {
				e.end = day.Add(e.end, zone, 1)
			}
		}
	}
}

const hourMs = int64(time.Hour / time.Millisecond)
