package claimfile

import (
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// noise is the largest difference between two numbers of a sheet that are equal.
const noise = 1e-6

// lowerThan returns the columns that can have the start readings for a column. If a title speaks against that, they
// must stand just below it.
func (s *sheet) lowerThan(c *column) []*column {
	return slices.DeleteFunc(s.ofKind(unknownKind, unlikely, someEnergy, closing), func(other *column) bool {
		const few = 3
		isConstant := len(other.distinct()) == 1 && len(s.sample) >= few
		if other.kind == unlikely || isConstant || c.documented && c.kind == someEnergy {
			return !other.isJustBelow(c)
		}
		return !other.isBelow(c)
	})
}

// isJustBelow reports whether most numbers of a column are at least half of those in another, but lower.
func (c *column) isJustBelow(other *column) bool {
	return c.grid.share(func(i int) bool { return 2*c.at(i) >= other.at(i) && c.at(i) < other.at(i) }, c, other) >= 0.5
}

// explainParts finds a column with the title Total that is the sum of all others with energy, such as two tariffs.
func (s *sheet) explainParts() {
	all := s.free((*column).hasEnergyUnit)
	at := slices.IndexFunc(all, func(c *column) bool { return slices.ContainsFunc(c.meaning.Words, table.IsTotal) })
	if at < 0 || len(all) < 3 || slices.ContainsFunc(all, func(c *column) bool { return c.documented }) {
		return
	}
	total := all[at]
	parts := slices.Delete(all, at, at+1)
	if s.share(func(i int) bool { return math.Abs(sumAt(parts, i)-total.at(i)) < noise }, total) == 1 {
		total.kind = usedEnergy
		for _, c := range parts {
			c.kind = harmless
		}
	}
}

// hasEnergyUnit reports whether a column has energy of this month by its unit, and is no counter by its title.
func (c *column) hasEnergyUnit() bool {
	isEnergy := c.kind == usedEnergy || c.kind == someEnergy || c.kind == unknownKind && c.meaning.Export
	return isEnergy && c.meaning.Unit != "" && c.mayHaveEnergy() && !c.isOfOtherMonth()
}

// sumAt adds up some columns in a row of the sample.
func sumAt(columns []*column, sampled int) (sum float64) {
	for _, c := range columns {
		if value := c.at(sampled); !math.IsNaN(value) {
			sum += value
		}
	}
	return sum
}

// checkBesideEnergy asks if a title without a documented meaning has the energy, and another may have more of it.
func (s *sheet) checkBesideEnergy() error {
	if s.used.documented || s.used == s.flagged || s.closing != nil {
		return nil
	}
	if rivals := s.free((*column).hasEnergyUnit); len(rivals) > 0 {
		return doubt.Ask(fmt.Sprintf("the columns %s and %s both have energy. To claim both, add the column Delivered (kWh) with their sum", s.used, rivals[0]),
			eachColumn("value-column", append([]*column{s.used}, rivals...))...)
	}
	return nil
}

// findDifference takes two columns whose difference is the energy in most rows, so that the other rows are checked.
func (s *sheet) findDifference() {
	if s.opening != nil && s.closing != nil {
		return
	}
	const tried = 12 // columns
	candidates := s.ofKind(unknownKind, unlikely, someEnergy, opening, closing, eitherEnd)
	candidates = candidates[:min(len(candidates), tried)]
	either := func(c *column) []*column {
		if c != nil {
			return []*column{c}
		}
		return candidates
	}
	for _, from := range either(s.opening) {
		for _, to := range either(s.closing) {
			fits := func(i int) bool { return s.used.at(i) > 0 && math.Abs(to.at(i)-from.at(i)-s.used.at(i)) < noise }
			if from != to && s.share(fits, from, to, s.used) > 0.5 {
				s.opening, s.closing = from, to
				from.taken, to.taken = true, true
				return
			}
		}
	}
}

// checkBesideCounter asks about the columns that would change the units of a counter.
func (s *sheet) checkBesideCounter() error {
	isFactor := func(c *column) bool {
		isTitled := factorWords.in(c.meaning.Words) && !slices.Contains(c.meaning.Words, "power")
		return isTitled && s.share(func(i int) bool { return c.at(i) != 1 }, c, s.closing) > 0
	}
	if factors := s.free(isFactor); len(factors) > 0 {
		return doubt.Ask(fmt.Sprintf("the column %s may multiply the counters. If it does, add the column Delivered (kWh)", factors[0]),
			doubt.With("ignore-column", factors[0].flag).Means("the counters are the energy"))
	}
	if s.opening != nil {
		return nil
	}
	if higher := s.free(s.mayFollowCounter); len(higher) > 0 {
		c := higher[0]
		return doubt.Ask(fmt.Sprintf("the numbers of the column %s are above the counters in %s", c, s.closing),
			doubt.With("opening-column", s.closing.flag).And("value-column", c.flag).Means("the counter at the start, and that at the end"),
			doubt.With("ignore-column", c.flag).Means("the counters go on from the cluster's registers"))
	}
	for _, c := range s.lowerThan(s.closing) {
		differs := func(i int) bool { return math.Abs(c.at(i)-s.startAt(i, s.closing)) > noise }
		if s.share(differs, c, s.closing) == 0 {
			continue // it has the cluster's registers
		}
		answers := []doubt.Answer{doubt.With("opening-column", c.flag).Means("the counter at the start")}
		if s.flagged == nil && s.Options.Values == "" {
			answers = append(answers, doubt.With("value-column", c.flag).And("values", string(intervals.IntervalEnergy)).Means("the energy"))
		}
		answers = append(answers, doubt.With("ignore-column", c.flag).Means("the counters go on from the cluster's registers"))
		return doubt.Ask(fmt.Sprintf("the numbers of the column %s are below the counters in %s", c, s.closing), answers...)
	}
	return nil
}

// mayFollowCounter reports whether a column can have the end readings for a title such as Reading.
func (s *sheet) mayFollowCounter(c *column) bool {
	if s.flagged != nil || s.closing.meaning.Closing || !c.mayHaveEnergy() || c.kind == unlikely {
		return false
	}
	return s.closing.isJustBelow(c) || c.meaning.Unit != "" && !c.isBelow(s.closing) && c.overlaps(s.closing)
}

// needsOpenings reports whether the start readings differ from the cluster's registers. A row without one then has no start.
func (s *sheet) needsOpenings() bool {
	if s.opening == nil || s.opening.documented || s.date != nil {
		return false
	}
	return s.share(func(i int) bool { return math.Abs(s.opening.at(i)-s.startAt(i, s.opening)) > noise }, s.opening) > 0
}
