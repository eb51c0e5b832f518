package portalcsv

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// extent is the time that the date of a row covers.
type extent uint8

const (
	timeOfDay extent = iota
	wholeDay
	wholeMonth
	severalDays // from one date to another
)

func extentOf(m cell.Moment) extent {
	switch {
	case m.MonthOnly:
		return wholeMonth
	case m.HasTime:
		return timeOfDay
	}
	return wholeDay
}

// subtotal adds up one column since the last row with a total.
type subtotal struct {
	all, since int64 // in millionths
	rows       int   // since the last total
}

func (s *subtotal) add(number intervals.Decimal) {
	s.all, s.since = evidence.Sum(s.all, number.Micros()), evidence.Sum(s.since, number.Micros())
	s.rows++
}

// isSum reports whether a row without a time has the sum of the rows above it, or of those since
// the last total. Such rows have any name: "KW 37", or none.
func (c *collector) isSum(r record) bool {
	if c.hasBrokenTime(r) {
		return false
	}
	found := false
	for column, v := range c.layout.values {
		number, err := c.numberOf(cellAt(r.cells, v.index), v.unit)
		if err != nil {
			continue
		}
		s := c.subtotals[column]
		found = found || s.rows > 1 && isRounded(s.since, number.Micros()) || r.line > c.table.lastLine && isRounded(s.all, number.Micros())
	}
	if found {
		for i := range c.subtotals {
			c.subtotals[i].since, c.subtotals[i].rows = 0, 0
		}
	}
	return found
}

// period matches a year, and a week, month or quarter with its year.
var period = lazyregexp.New(`^(?:[0-9]{1,2}[./])?20[0-9]{2}(?:[-/ ]?[QWqw][0-9]{1,2})?$`)

// hasBrokenTime reports whether a row has digits in the place of its time that name no period.
func (c *collector) hasBrokenTime(r record) bool {
	return !c.layout.isPositional() && !slices.ContainsFunc(c.layout.timeColumns(), func(i int) bool {
		text := strings.TrimSpace(cellAt(r.cells, i))
		return text == "" || text[0] < '0' || text[0] > '9' || period.MatchString(text)
	})
}

// isRounded reports whether a number is a sum, but for rounding.
func isRounded(sum, number int64) bool {
	difference := evidence.Sum(sum, -number)
	return max(difference, -difference) <= max(number, -number)/100
}

var (
	errCovered   = errors.New("the row covers others, but is not their sum: remove it to count the others")
	errNoRowTime = errors.New("the row has no time, and is not the sum of the rows above")
)

// dropTotals removes the rows for a whole day, month or longer that have the sum of other rows. If
// the file has no other rows for that time, they are values of their own.
func (c *collector) dropTotals(s *stream) error {
	finest := severalDays
	for _, e := range s.entries {
		finest = min(finest, e.extent)
	}
	if !slices.ContainsFunc(s.entries, func(e entry) bool { return e.extent > finest }) {
		return nil
	}
	parts := newSums(s.entries, finest)
	kept := s.entries[:0]
	for _, e := range s.entries {
		if e.extent > finest {
			total, err := parts.judge(&e)
			if err != nil {
				err = c.skipEntry(s, e, err)
			}
			if err != nil {
				return err
			}
			if total {
				continue
			}
		}
		kept = append(kept, e)
	}
	s.entries = kept
	if finest == wholeDay { // Some values are for a month, so that each needs its end.
		for i := range kept {
			if e := &kept[i]; e.end == noTime {
				e.end = e.start + dayMs
			}
		}
	}
	return nil
}

// sums has the times of values in order, and for each the sum of those before it.
type sums struct{ times, before []int64 }

func newSums(entries []entry, finest extent) (s sums) {
	type value struct{ at, micros int64 }
	var values []value
	for _, e := range entries {
		if e.extent == finest {
			values = append(values, value{e.label(), e.number.Micros()})
		}
	}
	slices.SortStableFunc(values, func(a, b value) int { return int(min(1, max(-1, a.at-b.at))) })
	sum := int64(0)
	for _, v := range values {
		s.times, s.before = append(s.times, v.at), append(s.before, sum)
		sum = evidence.Sum(sum, v.micros)
	}
	s.before = append(s.before, sum)
	return s
}

// count returns the number of values from one time until before another, and their sum.
func (s sums) count(from, to int64) (n int, sum int64) {
	first, _ := slices.BinarySearch(s.times, from)
	last, _ := slices.BinarySearch(s.times, to)
	return last - first, s.before[last] - s.before[first]
}

// judge decides whether an entry that covers a longer time is a total. Otherwise, it is a value
// with an end of its own, or one at midnight: many programs write 2026-09-14 for 2026-09-14 00:00.
func (s sums) judge(e *entry) (total bool, err error) {
	from, to := e.label(), e.end
	switch e.extent {
	case wholeDay:
		to = from + dayMs
	case wholeMonth:
		to = time.UnixMilli(from).UTC().AddDate(0, 1, 0).UnixMilli()
	case timeOfDay, severalDays: // The entry has an end.
	}
	atMidnight, _ := s.count(from, from+1)
	// The last day may be that of the end, and the label 00:00 may end the day before.
	for _, period := range [][2]int64{{from, to}, {from + 1, to + 1}, {from, to + dayMs}} {
		if n, sum := s.count(period[0], period[1]); n > 1 && (sum != 0 || atMidnight > 0) && isRounded(sum, e.number.Micros()) {
			return true, nil
		}
	}
	within, _ := s.count(from, to)
	dayBefore, _ := s.count(from-dayMs+1, from)
	switch {
	case e.extent == wholeDay && atMidnight == 0 && within+dayBefore > 0:
		return false, nil
	case within > 0:
		return true, errCovered
	}
	e.end = to
	return false, nil
}

// namesTotal reports whether a title is that of a total by a word, or by an OBIS number such as 1.8.0.
func (l label) namesTotal() bool { return l.is(topicTotal) || totalCode.MatchString(l.text) }

var totalCode = lazyregexp.New(`[12]\.(8|9|29)\.0($|[^0-9.])`)

// asTotals explains the groups that are the sum of the others: of those with the same flow, or of all. It compares the
// energy of columns of one kind, and then the plain values, since the readings of registers add up too.
func (x *explainer) asTotals() {
	type class struct {
		flow     string
		register bool
	}
	plainSum := func(g *group) int64 { return g.signs.positive }
	for _, pass := range []struct {
		classOf func(*group) class
		sumOf   func(*group) int64
	}{
		{func(g *group) class { return class{g.named, g.shape.IsRegister()} }, (*group).energy},
		{func(g *group) class { return class{register: g.shape.IsRegister()} }, (*group).energy},
		{func(g *group) class { return class{flow: g.named} }, plainSum},
	} {
		left := slices.DeleteFunc(slices.Clone(x.groups), func(g *group) bool { return g.reason != "" || g.isNamedBalance() })
		for _, list := range groupBy(left, pass.classOf) {
			x.findTotal(list, pass.sumOf)
		}
	}
}

func (x *explainer) findTotal(list []*group, sumOf func(*group) int64) {
	rank := func(g *group) int64 {
		if g.total {
			return evidence.Sum(sumOf(g), sumOf(g)/500) // It wins against its only part.
		}
		return sumOf(g)
	}
	total := slices.MaxFunc(list, func(a, b *group) int { return cmp.Compare(rank(a), rank(b)) })
	parts := slices.DeleteFunc(slices.Clone(list), func(g *group) bool { return g == total })
	sum, counting := int64(0), 0
	for _, part := range parts {
		if contradictFlows(total, part) {
			return
		}
		sum = evidence.Sum(sum, sumOf(part))
		if sumOf(part) > 0 {
			counting++
		}
	}
	isNamedSum := total.total && isNear(sum, sumOf(total), 1000)
	switch {
	case sum == 0 || !isNear(sum, sumOf(total), 50):
	case isNamedSum && growsLike(total, parts):
		total.reason = isTotal
	case isNamedSum, counting > 1:
		x.compareTotal(total, parts)
	}
	for _, part := range parts {
		part.isAddend = part.isAddend || total.reason == isTotal
	}
}

// growsLike reports whether a group that may be a register counts the energy of others. High readings are near each
// other whatever they count.
func growsLike(total *group, parts []*group) bool {
	counted := int64(0)
	for _, part := range parts {
		counted = evidence.Sum(counted, part.figures.Counted)
	}
	return !total.mayCount() || isNear(counted, total.figures.Counted, 50)
}

// compareTotal compares a group with the sum of others in each row. A title such as m3 beside m1 may be that of a meter.
func (x *explainer) compareTotal(total *group, parts []*group) {
	found := evidence.Relate(total.numbers(), sumOfColumns(parts), x.c.days())
	isNumbered := arePeers(total, parts[0]) && hasDigit(total.label.text)
	isProven := found.Proven(1) && total.figures.Varies()
	switch {
	case found.Relation != evidence.Copy:
	case total.total, isProven && !isNumbered:
		total.reason = isTotal
	case isProven, !isNumbered && found.Plausible():
		total.suspect(parts[0], "may be the sum of other columns, such as %q")
	}
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }

const isTotal = "the sum of other columns"

// sumOfColumns adds up some groups, row by row.
func sumOfColumns(groups []*group) evidence.Column {
	columns := make([]evidence.Column, len(groups))
	for i, g := range groups {
		columns[i] = g.numbers()
	}
	return evidence.Add(columns...)
}
