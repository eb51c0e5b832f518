package portalcsv

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// mostHold is the longest time for which a value of power counts if the times of a file are
// irregular. An inverter is off for longer.
const mostHold = 6 * hourMs

// holds returns how long each value of average power lasts, in ms. It returns nil if the values have
// ends of their own, or all have the usual length. A value that only ends the one before it lasts 0.
func (e *emitter) holds(own int64) []int64 {
	entries := e.stream.entries
	_, isCalendar := calendarStepOf(own)
	if e.group.kind != intervals.AveragePower || e.given || isCalendar || len(entries) < 3 || e.c.layout.hasEnds() {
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
	if usual == len(distances) {
		return nil
	}
	regular := usual*4 >= len(distances)*3
	lengths := make([]int64, len(distances), len(entries))
	for i, d := range distances {
		lengths[i] = d
		if d > own && !isNear(d, own, jitter) && (regular && !isStep(distances, i) || d > mostHold) {
			lengths[i] = own // The values after it are missing.
		}
		if until := entries[i].end; until != noTime && !e.atEnd {
			lengths[i] = until - entries[i].start // see interrupt
		}
	}
	// The value at the open end lasts as long as its neighbors, if these agree.
	n := len(distances)
	if e.atEnd {
		return slices.Insert(lengths, 0, agreed(distances[0], distances[1]))
	}
	return append(lengths, agreed(distances[n-1], distances[n-2]))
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
	if isNear(a, b, 10*jitter) {
		return a
	}
	return 0
}

// isStep reports whether a distance is one of at least three equal ones in a row, as in a file that
// changes from hours to quarter hours.
func isStep(distances []int64, at int) bool {
	first, last := at, at
	for first > 0 && distances[first-1] == distances[at] {
		first--
	}
	for last+1 < len(distances) && distances[last+1] == distances[at] {
		last++
	}
	return last-first >= 2
}
