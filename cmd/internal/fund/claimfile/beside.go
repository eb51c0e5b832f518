package claimfile

import (
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/oracle"
)

// noise is the largest difference between two numbers of a sheet that are equal.
const noise = 1e-6

// triedColumns is the number of columns among which arithmetic searches for roles.
const triedColumns = 12

// lowerThan returns the columns that can have the start readings for a column.
func (s *sheet) lowerThan(c *column) []*column {
	return slices.DeleteFunc(s.ofKind(unknownKind, unlikely, someEnergy, closing), func(other *column) bool {
		isAllowance := other.kind == unlikely && allowanceWords.in(other.meaning.Words)
		if isAllowance || !other.isBelow(c) {
			return true
		}
		if other.meaning.Unit != "" || other.kind == closing {
			return false
		}
		isTitledEnergy := c.documented && c.kind == someEnergy
		return s.isBelowStart(other) || isTitledEnergy && other.hasCounts()
	})
}

// isBelowStart reports whether all numbers of a column are too low for counters, since the cluster has counted more.
func (s *sheet) isBelowStart(c *column) bool {
	return s.share(func(i int) bool { return c.at(i) < s.startAt(i, c)-noise }, c) == 1
}

// hasCounts reports whether a column has only small whole numbers, as of rooms, or one number for many meters, as a price.
func (c *column) hasCounts() bool {
	const few, small = 3, 20
	isConstant := len(c.distinct()) == 1 && len(c.grid.sample) >= few
	return isConstant || c.all(func(cell string) bool { return cell == "0" || whole(cell) > 0 && whole(cell) <= small })
}

// isNearOpening reports whether all numbers of a column are a little above the start readings, as end readings are.
// The energy of a month is mostly far below them.
func (s *sheet) isNearOpening(c *column) bool {
	if s.opening == nil || s.opening.unit != "" && s.opening.unit != c.unit {
		return false
	}
	isAbove := func(i int) bool { return c.at(i) >= s.opening.at(i) }
	isNear := func(i int) bool { return c.at(i) < 2*s.opening.at(i) }
	return s.share(isAbove, c, s.opening) == 1 && s.share(isNear, c, s.opening) >= 0.5
}

// isDifference reports whether most rows have the growth from one column to another in a third one.
func (s *sheet) isDifference(used, from, to *column) bool {
	fits := func(i int) bool { return used.at(i) > 0 && math.Abs(to.at(i)-from.at(i)-used.at(i)) < noise }
	return from != to && from != used && to != used && s.share(fits, from, to, used) > 0.5
}

// findDifference takes two columns whose difference is the energy in most rows, so that the other rows are checked.
func (s *sheet) findDifference(used *column) bool {
	if s.opening != nil && s.closing != nil {
		return false
	}
	candidates := s.ofKind(unknownKind, unlikely, someEnergy, opening, closing, eitherEnd)
	candidates = candidates[:min(len(candidates), triedColumns)]
	either := func(c *column) []*column {
		if c != nil {
			return []*column{c}
		}
		return candidates
	}
	for _, from := range either(s.opening) {
		for _, to := range either(s.closing) {
			if !to.isTotal() && s.isDifference(used, from, to) {
				s.opening, s.closing = from, to
				from.taken, to.taken = true, true
				return true
			}
		}
	}
	return false
}

// findByDifference takes a column such as Units for the energy, if it is the difference of two with unknown titles.
// Only its title tells it from the start reading.
func (s *sheet) findByDifference() bool {
	if s.Options.Values == intervals.RegisterValue || s.closing != nil || len(s.ofKind(usedEnergy)) > 0 {
		return false
	}
	plain := slices.DeleteFunc(s.ofKind(someEnergy), func(c *column) bool { return !plainEnergyWords.covers(c.meaning.Words) })
	if len(plain) != 1 || !s.findDifference(plain[0]) {
		return false
	}
	s.used = plain[0]
	s.used.taken = true
	return true
}

// checkBesideCounter asks about the columns that would change the units of a counter.
func (s *sheet) checkBesideCounter() error {
	if s.opening != nil {
		return s.checkBesideRange()
	}
	if higher := s.free(s.mayFollowCounter); len(higher) > 0 {
		c := higher[0]
		answers := []doubt.Answer{
			doubt.With("opening-column", s.closing.flag).And("value-column", c.flag).Means("the counter at the start, and that at the end"),
			doubt.With("ignore-column", c.flag).Means("the counters continue from the cluster's registers"),
		}
		return doubt.Ask(fmt.Sprintf("the numbers of the column %s are above the counters in %s", c, s.closing), append(answers, s.asSecondCounter(c)...)...)
	}
	for _, c := range s.lowerThan(s.closing) {
		differs := func(i int) bool { return math.Abs(c.at(i)-s.startAt(i, s.closing)) > noise }
		if s.share(differs, c, s.closing) == 0 {
			continue // it has the cluster's registers
		}
		answers := []doubt.Answer{doubt.With("opening-column", c.flag).Means("the counter at the start")}
		answers = append(answers, s.asEnergy(c)...)
		answers = append(answers, doubt.With("ignore-column", c.flag).Means("the counters continue from the cluster's registers"))
		return doubt.Ask(fmt.Sprintf("the numbers of the column %s are below the counters in %s", c, s.closing), append(answers, s.asSecondCounter(c)...)...)
	}
	return nil
}

// asEnergy returns the answer with which a column beside the counters has the energy, unless a flag rules that out.
func (s *sheet) asEnergy(c *column) []doubt.Answer {
	if s.flagged != nil || s.Options.Values != "" {
		return nil
	}
	return []doubt.Answer{doubt.With("value-column", c.flag).And("values", string(intervals.IntervalEnergy)).Means("the energy")}
}

// asSecondCounter returns the answer with which a column of counters is added, if its title names one.
func (s *sheet) asSecondCounter(c *column) []doubt.Answer {
	if c.kind != closing {
		return nil
	}
	return []doubt.Answer{doubt.With("add-column", c.flag).Means("the counter of a second tariff")}
}

// checkBesideRange asks about a column of energy that is not the growth from the start readings to the end readings.
func (s *sheet) checkBesideRange() error {
	for _, c := range s.free((*column).mayHaveMore) {
		growth := func(i int) float64 { return s.closing.at(i) - s.opening.at(i) }
		if s.equals(c, growth, s.opening, s.closing) {
			continue
		}
		answers := append(s.asEnergy(c), doubt.With("ignore-column", c.flag).Means("the counters count"))
		return doubt.Ask(fmt.Sprintf("the column %s has energy that is not the growth from %s to %s", c, s.opening, s.closing), answers...)
	}
	return nil
}

// mayFollowCounter reports whether a column can have the end readings for a title such as Reading.
func (s *sheet) mayFollowCounter(c *column) bool {
	if s.flagged != nil || s.closing.meaning.Closing || !c.mayHaveEnergy() {
		return false
	}
	if c.meaning.Unit != "" || c.kind == closing {
		return !c.isBelow(s.closing) && c.overlaps(s.closing)
	}
	if c.kind == unlikely || slices.Contains(s.closing.meaning.Words, "register") {
		return false
	}
	length := s.Month.End() - s.begins()
	isPossible := func(i int) bool {
		growth := c.at(i) - s.closing.at(i)
		return growth > 0 && growth <= s.inUnitOf(i, s.closing, oracle.MostUnits(uint64(s.meterAt(i).Capacity), length, length))
	}
	return s.share(isPossible, c, s.closing) >= 0.5
}

// needsOpenings reports whether the start readings differ from the cluster's registers. A row without one then has no start.
func (s *sheet) needsOpenings() bool {
	if s.opening == nil || s.opening.documented || s.date != nil {
		return false
	}
	return s.share(func(i int) bool { return math.Abs(s.opening.at(i)-s.startAt(i, s.opening)) > noise }, s.opening) > 0
}
