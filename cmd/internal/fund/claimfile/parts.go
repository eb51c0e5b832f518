package claimfile

import (
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// A meter's energy may stand in several columns, such as one for each tariff or week. Nothing but a column with their
// sum proves that they add up, so --add-column confirms it.

// takeAdded takes the columns that --add-column names.
func (s *sheet) takeAdded() error {
	for _, name := range s.Options.Claim.AddedColumns {
		c, err := s.take("add-column", name)
		if err != nil {
			return err
		}
		if c != nil {
			s.added = append(s.added, c)
		}
	}
	return nil
}

// partsOf returns a column of values with those that are added to it.
func (s *sheet) partsOf(c *column) []*column {
	if c == nil {
		return nil
	}
	if c == s.closing && s.used != nil {
		return []*column{c}
	}
	return append([]*column{c}, s.added...)
}

func isFilled(row table.Row, columns []*column) bool {
	return slices.ContainsFunc(columns, func(c *column) bool { return c.of(row) != "" })
}

// sumIn adds up some cells of a row as steps of a meter. It returns nil if all are empty.
func (s *sheet) sumIn(columns []*column, at int, m Meter) (sum *big.Rat, err error) {
	for _, c := range columns {
		steps, err := s.stepsIn(c, at, m)
		switch {
		case err != nil:
			return nil, err
		case sum == nil:
			sum = steps
		case steps != nil:
			sum.Add(sum, steps)
		}
	}
	return sum, nil
}

// askValues offers each of some columns, and their sum.
func askValues(problem string, columns []*column) error {
	answers := eachColumn("value-column", columns)
	parts := slices.DeleteFunc(slices.Clone(columns), (*column).isTotal)
	if withUnit := slices.DeleteFunc(slices.Clone(parts), func(c *column) bool { return c.kind == unknownKind }); len(withUnit) > 1 {
		parts = withUnit
	}
	if len(parts) > 1 {
		sum := doubt.With("value-column", parts[0].flag)
		for _, c := range parts[1:] {
			sum = sum.And("add-column", c.flag)
		}
		answers = append(answers, sum.Means("their sum"))
	}
	// A column with an unknown title may have money, so each is also offered alone beside the first.
	if len(parts) > 2 && parts[0].kind != unknownKind {
		for _, c := range parts[1:] {
			if c.kind == unknownKind {
				answers = append(answers, doubt.With("value-column", parts[0].flag).And("add-column", c.flag))
			}
		}
	}
	return doubt.Ask(problem, answers...)
}

func (c *column) isTotal() bool { return slices.ContainsFunc(c.meaning.Words, cell.IsTotal) }

// explainParts finds a column with the title Total that is the sum of all others with energy, such as two tariffs.
func (s *sheet) explainParts() {
	all := s.free(func(c *column) bool { return c.mayHaveMore() && c.meaning.Unit != "" })
	at := slices.IndexFunc(all, (*column).isTotal)
	if at < 0 || len(all) < 3 || slices.ContainsFunc(all, func(c *column) bool { return c.documented }) {
		return
	}
	total := all[at]
	parts := slices.Delete(all, at, at+1)
	power, _ := unit.Power(total.unit, unit.KWh)
	rounding := 0.1 / math.Pow10(power) // a tenth of a kWh
	isSum := func(i int) bool { return math.Abs(s.dueTotal(total, parts, i)-total.at(i)) < rounding+noise }
	if s.share(isSum, total) == 1 {
		total.kind, s.parts = usedEnergy, parts
		for _, c := range parts {
			c.kind = harmless
		}
	}
}

// dueTotal returns the total that its parts give in a row of the sample. Once a mapping is confirmed, a row may lack all parts.
func (s *sheet) dueTotal(total *column, parts []*column, sampled int) float64 {
	if len(s.Options.Forms) > 0 && !isFilled(s.Rows[s.sample[sampled]], parts) {
		return total.at(sampled)
	}
	return sumAt(parts, sampled)
}

// mayHaveMore reports whether a column has energy of this month by its title, and is no counter by it.
func (c *column) mayHaveMore() bool {
	hasUnit := c.meaning.Unit != "" && (c.kind == someEnergy || c.kind == unknownKind && c.meaning.Export)
	isTariff := c.kind == unknownKind && !c.isDateTitle() && len(c.meaning.Words) > 0 && append(listOf("off"), tariffWords...).covers(c.meaning.Words)
	return (hasUnit || isTariff || c.kind == usedEnergy) && c.mayHaveEnergy() && !c.isOfOtherMonth()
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

// equals reports whether each number of a column is a value that follows from other columns, or is its rounded form.
func (s *sheet) equals(c *column, value func(sampled int) float64, others ...*column) bool {
	power, _ := unit.Power(c.unit, others[0].unit)
	mostRoom := c.highest() / 4 // Rounding does not explain much of small numbers, such as those in MWh.
	fits := func(i int) bool {
		room := 0.1 // of the last decimal of the counters
		if c.at(i) == math.Round(c.at(i)) {
			room = 0.5
		}
		return math.Abs(c.at(i)-value(i)/math.Pow10(power)) <= min(room, mostRoom)+noise // false if a number is missing
	}
	return s.share(fits, c) == 1
}

// checkBesideEnergy asks if a further column has energy, and nothing explains it.
func (s *sheet) checkBesideEnergy() error {
	if s.used == s.flagged {
		return nil
	}
	// A title such as Night usage names a part. If it has no unit, the title of the other part needs none.
	isPart := !s.used.documented && s.used.unit == "" && !slices.Concat(plainEnergyWords, usageWords, fillerWords).covers(s.used.meaning.Words)
	rivals := s.free(func(c *column) bool {
		return (c.mayHaveMore() || isPart && c.kind == unknownKind && c.mayHaveEnergy()) && !s.followsFromEnergy(c)
	})
	if len(rivals) == 0 || s.equals(s.used, func(i int) float64 { return s.dueTotal(s.used, rivals, i) }, rivals...) {
		s.parts = append(s.parts, rivals...)
		return nil
	}
	return askValues(fmt.Sprintf("the columns %s and %s both have energy", s.used, rivals[0]), append([]*column{s.used}, rivals...))
}

// followsFromEnergy reports whether a column is empty, a copy or a counter of the energy, or has none that was delivered.
func (s *sheet) followsFromEnergy(c *column) bool {
	counter := func(i int) float64 { return s.startAt(i, s.used) + s.used.at(i) }
	switch {
	case s.used.documented && s.used.kind == usedEnergy && c.isUndelivered():
		return true
	case deliveredTitle.Has(s.used.title) && c.kind == someEnergy && c.qualifier() != "": // The manual allows any other column beside it.
		return true
	case s.share(func(i int) bool { return c.at(i) != 0 }, c) == 0:
		return true
	}
	return s.equals(c, s.used.at, s.used) || s.equals(c, counter, s.used) || s.isRunningSum(c)
}

// isRunningSum reports whether a column grows by the energy from most rows of a meter to the next.
func (s *sheet) isRunningSum(c *column) bool {
	last := map[string]int{}
	steps, fitting := 0, 0
	for i, at := range s.sample {
		name := s.meter.of(s.Rows[at])
		if before, has := last[name]; has {
			steps++
			growth := c.at(i) - c.at(before)
			if math.Abs(growth-s.used.at(i)) < noise || math.Abs(growth+s.used.at(before)) < noise { // the newest row may be first
				fitting++
			}
		}
		last[name] = i
	}
	return 2*fitting > steps && c.grid.share(func(i int) bool { return c.at(i) >= s.used.at(i) }, c, s.used) == 1
}
