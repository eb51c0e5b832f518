package claimfile

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// values has the columns from which a row's units come. Each may be nil.
type values struct {
	used             *column   // the energy of the period
	opening, closing *column   // the counters at its ends
	added            []*column // to the energy, or else to the closing counter
	parts            []*column // their sum proves the energy
	factor           *column   // it multiplies them
	includedFactor   *column   // the energy has it, and the counters do not
	tariff           *column   // it tells the rows of a meter apart
	connections      *column
	days             []dayColumn
	daysAreCounters  bool
}

func (c *column) hasNumbers() bool { return c.most(isQuantity) }

// mayHaveEnergy reports whether a column without a role could change the claim.
func (c *column) mayHaveEnergy() bool {
	if c.documented {
		return len(c.distinct()) > 0
	}
	return c.kind != harmless && c.hasNumbers() && !c.isRowNumber()
}

// findValues gives their roles to the columns with numbers. Titles, arithmetic and the cluster's registers prove them.
func (s *sheet) findValues() (err error) {
	if list := s.free(func(c *column) bool { return connectionsTitle.Has(c.title) }); len(list) > 0 {
		if s.connections, err = s.takeOne(list, "ignore-column"); err != nil {
			return err
		}
	}
	if s.factor, err = s.take("factor-column", s.Options.Claim.FactorColumn); err != nil {
		return err
	}
	if len(s.days) > 0 {
		return s.findFactor()
	}
	if err := s.takeFlagged(); err != nil {
		return err
	}
	if err := s.findOtherMonths(); err != nil {
		return err
	}
	if err := s.findCounters(); err != nil {
		return err
	}
	if err := s.findUsed(); err != nil {
		return err
	}
	if err := s.checkOtherNumbers(); err != nil {
		return err
	}
	return s.checkOnlyColumn()
}

// checkOtherNumbers asks about the columns without a role that would change the units.
func (s *sheet) checkOtherNumbers() error {
	if s.used == nil && s.closing == nil {
		return nil
	}
	if s.used == nil && s.opening != nil && len(s.added) > 0 {
		return errors.New("--add-column cannot add counters with start readings: add a column with the energy of each tariff")
	}
	if s.used != nil {
		s.findDifference(s.used)
	}
	if err := s.findFactor(); err != nil {
		return err
	}
	if s.used != nil {
		if err := s.checkBesideEnergy(); err != nil {
			return err
		}
	}
	if s.closing != nil && (s.used == nil || !s.used.overlaps(s.closing)) {
		return s.checkBesideCounter()
	}
	return nil
}

// takeOne takes the only one of some columns, or asks for it with a flag.
func (s *sheet) takeOne(list []*column, flag string) (*column, error) {
	if documented := slices.DeleteFunc(slices.Clone(list), func(c *column) bool { return !c.documented }); len(documented) > 0 {
		list = documented
	}
	switch len(list) {
	case 0:
		return nil, nil
	case 1:
		list[0].taken = true
		return list[0], nil
	}
	problem := fmt.Sprintf("the columns %v can have the same role", list)
	if flag == "value-column" {
		return nil, askValues(problem, list)
	}
	return nil, doubt.Ask(problem, eachColumn(flag, list)...)
}

func (s *sheet) ofKind(kinds ...kind) []*column {
	return s.free(func(c *column) bool { return c.mayHaveEnergy() && slices.Contains(kinds, c.kind) })
}

// takeFlagged takes the columns that flags name. The kind of the values is decided later.
func (s *sheet) takeFlagged() (err error) {
	if s.opening, err = s.take("opening-column", s.Options.OpeningColumn); err != nil {
		return err
	}
	if s.flagged, err = s.take("value-column", s.Options.ValueColumn); err != nil {
		return err
	}
	return s.takeAdded()
}

// findOtherMonths sets aside the columns whose titles name another month. That before may have the opening counters.
func (s *sheet) findOtherMonths() error {
	others := s.free(func(c *column) bool { return c.isOfOtherMonth() && c.mayHaveEnergy() })
	isValue := func(c *column) bool {
		return !c.isOfOtherMonth() && c.mayHaveEnergy() && c.kind != opening && c.kind != unlikely
	}
	hasValues := s.flagged != nil || len(s.free(isValue)) > 0
	if s.flagged.isOfOtherMonth() {
		others = []*column{s.flagged}
	} else if len(others) == 0 || hasValues {
		for _, c := range others {
			c.demote(c.months[0]+1 == s.Month)
		}
		return nil
	}
	last := others[len(others)-1]
	return fmt.Errorf("line %d: the header %s names %s, and --month is %s: submit the file of that month, or correct the header",
		s.Header.Line, last, last.months[0], s.Month)
}

// demote changes the kind of a column of another month.
func (c *column) demote(isMonthBefore bool) {
	c.documented = false
	switch {
	case !isMonthBefore, c.kind == usedEnergy:
		c.kind = harmless
	case c.kind == closing, c.kind == eitherEnd, c.kind == opening:
		c.kind = opening
	default:
		c.kind = unknownKind
	}
}

// findCounters takes the counters that titles name. Last reading is the opening one beside a closing one.
func (s *sheet) findCounters() (err error) {
	hasClosing := len(s.ofKind(closing)) > 0 || s.flagged != nil
	for _, c := range s.ofKind(eitherEnd) {
		switch {
		case hasClosing:
			c.kind = opening
		case s.opening != nil || len(s.ofKind(opening)) > 0:
			c.kind = closing
		default:
			c.kind = unknownKind
		}
	}
	if s.opening == nil {
		if s.opening, err = s.takeOne(s.ofKind(opening), "opening-column"); err != nil {
			return err
		}
	}
	closings := s.ofKind(closing)
	hasUsed := slices.ContainsFunc(s.ofKind(usedEnergy), func(c *column) bool { return c.documented })
	isAlone := s.opening == nil && len(closings) == 1 && len(s.ofKind(usedEnergy, someEnergy)) == 0
	if isAlone && s.Options.Values == intervals.IntervalEnergy {
		s.flagged = cmp.Or(s.flagged, closings[0]) // the flag overrules the title
		s.flagged.taken = true
	}
	if s.flagged != nil || hasUsed && len(closings) > 1 {
		return nil
	}
	s.closing, err = s.takeOne(closings, "value-column")
	return err
}

// findUsed takes the column with the energy, which may turn out to have counters.
func (s *sheet) findUsed() (err error) {
	c := s.flagged
	if c == nil {
		s.explainParts()
		if s.findByDifference() {
			return nil
		}
		if c, err = s.takeOne(s.usedCandidates(), "value-column"); err != nil {
			return err
		}
		if c != nil && c.isPrepaid() {
			problem := fmt.Sprintf("the column %s has purchases, and the sheet has none with the energy that was delivered", c)
			return doubt.Ask(problem, doubt.With("value-column", c.flag).Means("all of it was delivered"))
		}
	}
	if c == nil {
		return nil
	}
	isCounter := false
	if s.closing == nil {
		if isCounter, err = s.isCounter(c); err != nil {
			return err
		}
	}
	if isCounter {
		s.closing = c
	} else {
		s.used = c
	}
	return nil
}

// usedCandidates returns the best columns for the energy. Beside a counter, only a title can name it.
func (s *sheet) usedCandidates() []*column {
	documented := slices.DeleteFunc(s.ofKind(usedEnergy, someEnergy), func(c *column) bool { return !c.documented })
	used := s.ofKind(usedEnergy)
	switch {
	case slices.ContainsFunc(documented, func(c *column) bool { return c.kind == usedEnergy }):
		return used
	case len(documented) > 0:
		for _, c := range used { // such as Energy beside Units consumed
			c.documented = true
		}
		return append(documented, used...)
	case len(used) > 0, s.closing != nil:
		return used
	}
	// A list of houses may have any numbers.
	return slices.DeleteFunc(s.ofKind(someEnergy, unknownKind), func(c *column) bool {
		return c.isOfOtherMonth() || s.connections != nil && !s.hasEnergyMeter(c)
	})
}

func (c *column) isOfOtherMonth() bool {
	return c != nil && len(c.months) > 0 && !slices.Contains(c.months, c.grid.expected)
}

func (s *sheet) hasEnergyMeter(c *column) bool {
	return s.share(func(i int) bool { return s.meterAt(i).isEnergy() }, c) > 0
}

func (s *sheet) meterAt(sampled int) Meter {
	m, _ := s.names.find(s.meter.of(s.Rows[s.sample[sampled]]))
	return m
}

// startAt returns the cluster's register for a row of the sample, in the unit of a column.
func (s *sheet) startAt(sampled int, c *column) float64 {
	return s.inUnitOf(sampled, c, s.meterAt(sampled).Start)
}

// inUnitOf converts steps of the meter in a row of the sample to the unit of a column.
func (s *sheet) inUnitOf(sampled int, c *column, steps uint64) float64 {
	m := s.meterAt(sampled)
	named := s.unitOf(c, s.Rows[s.sample[sampled]])
	if named == "" {
		named = unit.KWh
	}
	power, _ := unit.Power(named, m.Unit)
	return float64(steps) / math.Pow10(power+int(m.Decimals))
}

// isCounter decides whether the only column of values has counters, or asks.
func (s *sheet) isCounter(c *column) (bool, error) {
	switch given := s.Options.Values; {
	case given != "":
		return given == intervals.RegisterValue, nil
	case s.Options.OpeningColumn != "" && c.kind != usedEnergy, c.kind == closing:
		return true, nil
	case s.date != nil && s.opening == nil:
		if kind, err := s.kindOfDays([]dayColumn{{column: c}}); kind != "" || err != nil {
			return kind == intervals.RegisterValue, err
		}
	}
	interval := doubt.With("values", string(intervals.IntervalEnergy)).Means("the energy of the month")
	register := doubt.With("values", string(intervals.RegisterValue)).Means("the counter at its end")
	if word := c.qualifier(); word != "" && s.opening == nil && c.namesEnergy() {
		return false, doubt.Ask(fmt.Sprintf("the word %q leaves open whether the column %s has the energy of the month", word, c), interval, register)
	}
	if c.spansMonths() && s.opening == nil {
		return false, doubt.Ask(fmt.Sprintf("the header %s names several months", c), interval, register)
	}
	if c.kind == usedEnergy && !s.isNearOpening(c) && !s.mayBeRunningTotal(c) {
		return false, nil
	}
	lower := s.lowerThan(c)
	switch {
	case s.opening != nil && !s.opening.isBelow(c):
		return false, nil
	case s.opening != nil:
		return false, doubt.Ask(fmt.Sprintf("the column %s stands beside the start readings in %s", c, s.opening), interval, register)
	case len(lower) > 0 && !s.isBelowStart(c):
		answers := []doubt.Answer{interval}
		for _, other := range lower {
			answers = append(answers, register.And("opening-column", other.flag).Means("the counter at its end, and that at its start"))
		}
		return false, doubt.Ask(fmt.Sprintf("the column %s may have counters, and %v their start readings", c, lower), append(answers, register)...)
	case c.documented, !s.mayContinue(c):
		return false, nil
	}
	return false, doubt.Ask(fmt.Sprintf("the column %s may have the energy of the month, or counters", c), interval, register)
}

// mayBeRunningTotal reports whether a title names a total that neither parts nor a month explain, and the values can be counters.
func (s *sheet) mayBeRunningTotal(c *column) bool {
	isExplained := s.parts != nil || len(c.months) > 0
	return c.meaning.Total && !isExplained && s.mayContinue(c)
}

// mayContinue reports whether a column can have counters, and would then give other units.
func (s *sheet) mayContinue(c *column) bool {
	above := s.share(func(i int) bool { return c.at(i) >= s.startAt(i, c) }, c)
	return above >= 0.5 && s.share(func(i int) bool { return s.startAt(i, c) > 0 }, c) > 0
}
