package portalcsv

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// mostHold is the longest time for which a value of power counts if the times of a file are
// irregular. An inverter is off for longer.
const mostHold = 6 * hourMs

// holds returns how long each value lasts, in ms, if the distances between them show it. It returns nil if the values
// have ends of their own, or all have the usual length. The length 0 is the usual one for energy, and none for
// power: such a value only ends the one before it.
func (e *emitter) holds(own int64) []int64 {
	entries, power := e.stream.entries, e.group.kind == intervals.AveragePower
	_, isCalendar := intervals.CalendarStepOf(own)
	if e.given || isCalendar && power || len(entries) < 3 || e.c.layout.hasEnds() {
		return nil
	}
	distances := make([]int64, len(entries)-1)
	usual := 0
	for i := range distances {
		distances[i] = entries[i+1].label() - entries[i].label()
		if isNear(distances[i], own, jitter) {
			usual++
		}
	}
	if usual == len(distances) && !isCalendar {
		return nil
	}
	regular, step, changes := usual*4 >= len(distances)*3 || !power, own, false
	lengths := make([]int64, len(distances), len(entries))
	for i, d := range distances {
		if d > 0 && isStep(distances, i) && (d <= mostHold || !power) {
			step, changes = d, changes || d != own
		}
		_, uneven := intervals.CalendarStepOf(step) // as bills are
		switch until := entries[i].end; {
		case until != noTime && entries[i].start != noTime && !e.atEnd:
			lengths[i] = until - entries[i].start // see interrupt and dropTotals
		case d <= step, isNear(d, step, jitter), uneven && (isNear(d, step, 4) || e.atEnd && step > 20*dayMs), !regular && d <= mostHold:
			lengths[i] = d
		case power || step != own:
			lengths[i] = step // The values after it are missing.
		}
	}
	if !power && (!changes && !isCalendar || slices.Contains(distances, 0)) {
		return nil
	}
	// The value at the open end lasts as long as its neighbors, if these agree.
	if e.atEnd {
		return slices.Insert(lengths, 0, agreed(distances[0], distances[1]))
	}
	return append(lengths, agreed(distances[len(distances)-1], distances[len(distances)-2]))
}

// hasEnds reports whether the rows have the start and the end of their interval.
func (l *layout) hasEnds() bool {
	return l.start != none && (l.end != none || l.endClock != none || l.columns[l.start].spans > 0)
}

// interrupt ends the value of power before a row with a word such as unavailable. An empty cell is
// no such word: it may belong to a time at which only other columns have a value.
func (c *collector) interrupt(r record, id string, column int, e entry) {
	u, err := c.unitOf(r, c.layout.values[column], "")
	s := c.byKey[streamKey{id, c.categoryOf(r.cells), column, true, c.part}]
	if err != nil || u.kind != powerUnit || s == nil || c.b.Options().Interval > 0 || c.layout.hasEnds() || c.b.Options().Labels == intervals.LabelEnd {
		return
	}
	if last := &s.entries[len(s.entries)-1]; last.end == noTime && last.start != noTime && last.start < e.start {
		last.end = e.start
	}
}

// jitter is the part of its length by which a usual interval may differ: 1/10.
const jitter = 10

func agreed(a, b int64) int64 {
	if _, isCalendar := intervals.CalendarStepOf(a); isNear(a, b, 10*jitter) && !isCalendar {
		return a
	}
	return 0
}

// isStep reports whether a distance is one of at least three equal ones in a row, as in a file that
// changes from hours to quarter hours.
func isStep(distances []int64, at int) bool {
	first, last := at, at
	for first > max(0, at-2) && distances[first-1] == distances[at] {
		first--
	}
	for last+1 < min(len(distances), at+3) && distances[last+1] == distances[at] {
		last++
	}
	return last-first >= 2
}
