package bankstatement

import (
	"cmp"
	"slices"
)

// sequence is an order in which the lines of a sheet may have been booked.
type sequence struct {
	lines []int  // their indexes, the oldest first
	order string // of the rows of one day in the file

	oldest, newest int // the lines with a day at its ends, or none
	lastRow        int // the one of these that is the last in the file
}

// findSequences lists the orders of the lines, the likeliest first. The days leave open in which order the rows of
// one day stand. A bank may also have booked the rows as they stand, regardless of their days.
func (t *sheet) findSequences() {
	var rows []int
	for i, l := range t.lines {
		if l.kind == dated && l.problem == nil {
			rows = append(rows, i)
		}
	}
	likely, other := oldestFirst, newestFirst
	if n := len(rows); n > 0 && t.lines[rows[0]].date.After(t.lines[rows[n-1]].date) {
		likely, other = other, likely
	}
	if t.Order != "" {
		likely, other = t.Order, t.Order
	}
	t.addSequence(rows, likely, true)
	t.addSequence(rows, likely, false)
	t.addSequence(rows, other, true)
}

// addSequence adds an order of the rows with a day, unless it is known.
func (t *sheet) addSequence(rows []int, order string, byDay bool) {
	s := sequence{order: order, oldest: none, newest: none, lastRow: none}
	rows = slices.Clone(rows)
	if order == newestFirst {
		slices.Reverse(rows)
	}
	if byDay {
		slices.SortStableFunc(rows, func(a, b int) int {
			return cmp.Or(t.lines[a].date.Compare(t.lines[b].date), t.lines[a].place-t.lines[b].place)
		})
	}
	if len(rows) > 0 {
		s.oldest = rows[0]
		s.newest = rows[len(rows)-1]
		s.lastRow = slices.Max(rows)
		rows = t.withUndated(rows, order)
	}
	s.lines = t.withStated(rows)
	if !slices.ContainsFunc(t.sequences, func(known sequence) bool { return slices.Equal(known.lines, s.lines) }) {
		t.sequences = append(t.sequences, s)
	}
}

// withUndated adds the lines without a day above and below the others. They may have a balance in any wording.
func (t *sheet) withUndated(rows []int, order string) []int {
	var before, after []int
	top, bottom := slices.Min(rows), slices.Max(rows)
	for i, l := range t.lines {
		switch {
		case l.kind != undated:
		case i < top:
			before = append(before, i)
		case i > bottom:
			after = append(after, i)
		}
	}
	if order == newestFirst {
		before, after = after, before
		slices.Reverse(before)
		slices.Reverse(after)
	}
	return slices.Concat(before, rows, after)
}

// withStated adds the opening and the closing balances that the file names.
func (t *sheet) withStated(rows []int) []int {
	var before, after []int
	for i, l := range t.lines {
		switch {
		case l.kind != stated:
		case l.place < 0:
			before = append(before, i)
		default:
			after = append(after, i)
		}
	}
	return slices.Concat(before, rows, after)
}
