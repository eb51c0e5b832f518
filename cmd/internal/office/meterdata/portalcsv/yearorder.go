package portalcsv

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// yearEvidence shows whether dates of three short numbers, such as 26/09/14, have the year first or
// last.
type yearEvidence struct {
	dates                 int
	first, last           [2]int // the lowest and the highest first and last numbers
	neverFirst, neverLast bool   // a date would not be one
	firstMoved, lastMoved int    // changes from one row to the next
	before                cell.Moment
}

func (e *yearEvidence) add(m cell.Moment) {
	if !m.ShortYear {
		return
	}
	first, last := m.Day, m.Year-2000
	if e.dates == 0 {
		e.first, e.last, e.before = [2]int{first, first}, [2]int{last, last}, m
	}
	e.dates++
	e.first = [2]int{min(e.first[0], first), max(e.first[1], first)}
	e.last = [2]int{min(e.last[0], last), max(e.last[1], last)}
	e.neverFirst = e.neverFirst || m.Month > 12 || last < 1 || last > 31
	e.neverLast = e.neverLast || first < 1 || first > 31 || min(first, m.Month) > 12
	if first != e.before.Day {
		e.firstMoved++
	}
	if m.Year != e.before.Year {
		e.lastMoved++
	}
	e.before = m
}

const (
	recentYear = 20 // most exports are newer than 2020
	oldYear    = 15 // few are older than 2015
)

// decide reports whether the year is first. The number that changes more often is the day, but a few
// dates without hours can also be those of yearly readings. If no number changes, the year is the one
// that is recent. Dates with points have the day first, unless hours show the opposite.
func (e yearEvidence) decide(hasHours bool) (yearFirst, decided bool) {
	switch {
	case e.neverFirst || e.neverLast:
		return e.neverLast, true
	case e.firstMoved > e.lastMoved:
		return false, true
	case e.lastMoved > e.firstMoved && (hasHours || e.last[1]-e.last[0] > 10):
		return true, true
	case !e.before.Swappable:
		return false, true
	case e.lastMoved > e.firstMoved:
		return false, false
	case e.first[0] < recentYear && e.last[0] >= recentYear:
		return false, true
	}
	return true, e.first[0] >= recentYear && e.last[0] < oldYear
}

// hasYearFirst decides whether short dates begin with the year.
func (c *collector) hasYearFirst(given, hint intervals.DateOrder) (bool, error) {
	for _, i := range present(c.layout.start, c.layout.end) {
		column := c.layout.columns[i]
		if column.years.dates == 0 {
			continue
		}
		first, decided := column.years.decide(c.layout.hasHours())
		switch {
		case given != "":
			first = given == intervals.YearFirst
		case !decided && hint != "":
			first = hint == intervals.YearFirst
		case !decided:
			e := column.years.before
			problem := fmt.Sprintf("dates such as %02d/%02d/%02d may have the year first or last", e.Day, e.Month, e.Year-2000)
			return false, doubt.Ask(problem, oneOf("dates", "year-first", "day-first", "month-first")...)
		}
		if first {
			return true, nil
		}
	}
	return false, nil
}
