package portalcsv

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// roles returns the role of each column that has cells, so that none is passed over in silence.
func (l *layout) roles(ignored []intervals.Ignored) (list []intervals.Column) {
	roles := map[int]string{l.quality: "quality"}
	for role, columns := range map[string][]int{
		"time": l.allTimes, "meter": slices.Concat(l.ids, l.categories), "unit": l.units,
	} {
		for _, i := range columns {
			roles[i] = role
		}
	}
	dropped := map[string]bool{}
	for _, i := range ignored {
		dropped[i.Name] = true
	}
	for _, v := range l.values {
		if !dropped[l.names[v.index]] {
			roles[v.index], roles[v.opening-1] = "energy", "energy"
		}
		if v.assumed && roles[l.typed] == "" {
			roles[l.typed] = "unit"
		}
	}
	for i, c := range l.columns {
		if c.numbers+c.moments+c.texts > 0 || c.hidden {
			list = append(list, intervals.Column{Name: c.name, Role: cmp.Or(roles[i], intervals.IgnoredRole)})
		}
	}
	return list
}

// mayHaveEnergy reports whether nothing speaks against energy in a column.
func (c *column) mayHaveEnergy() bool {
	return c.hasNumbers() && c.notEnergy(headerUnit(c.name)) == "" && !c.isIdentifier() && !slices.Contains(calendarNames, strings.ToLower(c.name))
}

// tableStarts returns the first column of each table, if several stand beside each other. One begins where other
// times follow values, unless they are the other end of the same intervals. Columns before its times belong to it if
// the first table has them too.
func tableStarts(columns []*column) []int {
	starts := []int{0}
	first, own := none, none // the first times of the file, and of the last table
	values, hasEnds := false, false
	for i, c := range columns {
		switch {
		case !c.hasMoments() || c.withDate == 0:
			values = values || first != none && c.mayHaveEnergy()
		case first == none:
			first, own = i, i
		case !hasEnds && areEnds(columns[own], c):
			hasEnds = true
		case values && c.times != columns[first].times && c.mayBeginTable():
			before := 0
			for before < first && strings.HasPrefix(columns[i-before-1].name, columns[first-before-1].name) {
				before++
			}
			starts = append(starts, max(i-before, starts[len(starts)-1]+1))
			own = i
			values, hasEnds = false, false
		}
	}
	return starts
}

func (c *column) mayBeginTable() bool {
	return !c.label.is(topicIssued) && !c.label.isEnd() && !c.label.is(closingWords)
}

// areEnds reports whether two columns have the start and the end of the same intervals, in either order.
func areEnds(a, b *column) bool {
	return endsAfter(a, b) || endsAfter(b, a) || a.label.isEnd() && b.label.is(topicStart) && a.moments == b.moments
}

// endsAfter reports whether the times of one column follow those of another by the interval of the rows.
func endsAfter(start, end *column) bool {
	if !isNear(int64(start.moments), int64(end.moments), 10) || start.spans+end.spans > 0 {
		return false
	}
	return endsAfterIn(intervals.DayFirst, start, end) || start.order.swappable > 0 && endsAfterIn(intervals.MonthFirst, start, end)
}

func endsAfterIn(order intervals.DateOrder, start, end *column) bool {
	starts, ends := start.earlyTimes(order), end.earlyTimes(order)
	sorted := slices.Compact(slices.Sorted(maps.Values(starts)))
	shortest := int64(math.MaxInt64)
	for i := 1; i < len(sorted); i++ {
		shortest = min(shortest, sorted[i]-sorted[i-1])
	}
	slack := time.Minute.Milliseconds() // An end may be written as 00:59, or as the last day.
	if start.withClock+end.withClock == 0 {
		slack = dayMs
	}
	fitting := 0
	for line, from := range starts {
		to, found := ends[line]
		at, _ := slices.BinarySearch(sorted, from)
		isEnd := func(length int64) bool { return to-from <= length && to-from >= length-slack }
		if found && to > from && (isEnd(shortest) || at+1 < len(sorted) && isEnd(sorted[at+1]-from)) {
			fitting++
		}
	}
	return fitting > 0 && fitting*2 >= len(starts)
}

// earlyTimes returns the first times of a column by their lines.
func (c *column) earlyTimes(order intervals.DateOrder) map[int]int64 {
	times := make(map[int]int64, len(c.early))
	for _, one := range c.early {
		if at, err := placeOf(one.Moment, order, nil); err == nil {
			times[one.line] = at.at
		}
	}
	return times
}

// chooseTable returns the range of the columns that the options mean, if tables with times of their own stand beside
// each other. They often have the same energy, for example by the quarter of an hour and by the day.
func chooseTable(columns []*column, o intervals.Options) (from, to int, err error) {
	l := newLayout(columns)
	var named []valueColumn
	if o.NamesEnergy() {
		o.ExportColumn = ""
		named, _ = l.namedValues(o) // findLayout reports a wrong name
	}
	starts := append(tableStarts(columns), len(columns))
	var answers []doubt.Answer
	for n, start := range starts[:len(starts)-1] {
		if at := slices.IndexFunc(columns[start:starts[n+1]], (*column).mayHaveEnergy); at >= 0 {
			answers = append(answers, doubt.With("value-column", columns[start+at].ref()))
		}
		if len(named) > 0 && named[0].index >= start {
			from, to = start, starts[n+1]
		}
	}
	timeAt, _ := l.find(o.TimeColumn, "time")
	switch {
	case len(answers) < 2, o.TimeColumn != "" && len(named) > 0 && (timeAt < from || timeAt >= to):
		return 0, len(columns), nil
	case len(named) == 0 || slices.ContainsFunc(named, func(v valueColumn) bool { return v.index < from || v.index >= to }):
		return 0, 0, doubt.Ask("tables with times of their own stand beside each other, and one import reads one of them", answers...)
	}
	return from, to, nil
}

// only leaves out all columns but a range, also in those lines above the header that have cells there.
func (t *table) only(from, to int) {
	t.from, t.to, t.header = from, to, t.header[from:to]
	for i, r := range t.before {
		if within := (record{r.line, t.within(r.cells)}); !within.isBlank() {
			t.before[i] = within
		}
	}
}

func (t *table) within(cells []string) []string {
	if t.to == 0 {
		return cells
	}
	return cells[min(t.from, len(cells)):min(t.to, len(cells))]
}
