package claimfile

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// deliveryIn reads the units or counters of a row.
func (s *sheet) deliveryIn(at int, m Meter) (e exact, err error) {
	row := s.Rows[at]
	house := s.connections.of(row)
	if m.isEnergy() && connections(house) == "0" {
		house = "" // a box without a tick
	}
	hasUsed := isFilled(row, s.partsOf(s.used))
	hasEnergy := hasUsed || isFilled(row, s.partsOf(s.closing))
	switch {
	case house != "" && hasEnergy && (m.isEnergy() || !s.isZero(row)):
		return e, errors.New("it has 2 values: a connection has a row and a meter id of its own")
	case house != "":
		e.steps, err = connectionsIn(house, m)
		return e, err
	case !hasEnergy && !s.counts(row):
		return exact{steps: new(big.Rat), Delivery: Delivery{IsCounter: s.used == nil}}, nil
	case !hasEnergy:
		return e, s.noValueFor(m)
	case hasUsed:
		e.steps, err = s.energyIn(at, m)
	default:
		e, err = s.countersIn(at, m)
	}
	if err != nil {
		return e, err
	}
	return e, s.multiply(s.factor, at, e.steps, e.previous)
}

// isZero reports whether the cells of a row for energy have nothing but zeros.
func (s *sheet) isZero(row table.Row) bool {
	return !slices.ContainsFunc(slices.Concat(s.partsOf(s.used), s.partsOf(s.closing)), func(c *column) bool {
		return strings.Trim(c.of(row), "0.,") != ""
	})
}

// noValueFor returns the error for a row without a value. It names the column that the meter needs.
func (s *sheet) noValueFor(m Meter) error {
	switch {
	case s.connections != nil && !m.isEnergy():
		return fmt.Errorf("it has 0 values: fill the column %s, with 0 if it is not connected", s.connections)
	case s.used != nil:
		return fmt.Errorf("it has 0 values: fill the column %s, with 0 if there was nothing", s.used)
	case s.closing != nil:
		return fmt.Errorf("it has 0 values: fill the column %s, or delete the row if the meter was not read", s.closing)
	}
	return errors.New("it has 0 values: add or fill the column Delivered (kWh), with 0 if there was nothing")
}

// energyIn reads the energy of a row. Its counters may be those of the first column, or of the sum.
func (s *sheet) energyIn(at int, m Meter) (*big.Rat, error) {
	sum, err := s.sumIn(s.partsOf(s.used), at, m)
	if err != nil {
		return nil, err
	}
	if len(s.added) > 0 && s.used.of(s.Rows[at]) != "" {
		if first, _ := s.stepsIn(s.used, at, m); s.checkDifference(at, m, first) == nil { // sumIn has read it
			return sum, nil
		}
	}
	return sum, s.checkDifference(at, m, sum)
}

func (s *sheet) countersIn(at int, m Meter) (e exact, err error) {
	e.IsCounter = true
	if e.steps, err = s.sumIn(s.partsOf(s.closing), at, m); err != nil {
		return e, err
	}
	if e.previous, err = s.stepsIn(s.opening, at, m); err != nil {
		return e, fmt.Errorf("column %s: %w", s.opening, err)
	}
	if e.previous == nil && s.hasOwnStarts {
		return e, fmt.Errorf("it has no start reading in %s: fill it in, with 0 for a new device", s.opening)
	}
	return e, s.multiply(s.includedFactor, at, e.steps, e.previous)
}

// checkDifference compares the energy of a row with its two counters. Each of the three may be rounded.
func (s *sheet) checkDifference(at int, m Meter, used *big.Rat) error {
	from, notFrom := s.stepsIn(s.opening, at, m)
	to, notTo := s.stepsIn(s.closing, at, m)
	if notFrom != nil || notTo != nil || from == nil || to == nil {
		return nil //nolint:nilerr // the row needs no counters
	}
	if err := s.multiply(s.includedFactor, at, from, to); err != nil {
		return err
	}
	off := new(big.Rat).Sub(to, from)
	off.Sub(off, used).Abs(off)
	if off.Sign() > 0 && off.Cmp(s.roomIn(at, map[*column]*big.Rat{s.opening: from, s.closing: to, s.used: used})) > 0 {
		row := s.Rows[at]
		return doubt.Ask(fmt.Sprintf("%s is %s, but the counters go from %s to %s. Correct the row, or choose",
			s.used, s.used.of(row), s.opening.of(row), s.closing.of(row)), s.byEnergy(), s.byCounters())
	}
	isClaimed := m.Start > 0 && m.StartAt <= s.begins() && m.StartAt > m.CountsFrom && used.Sign() > 0
	if isClaimed && to.Cmp(new(big.Rat).SetUint64(m.Start)) == 0 && s.date == nil && s.witnesses == nil {
		return fmt.Errorf("the cluster has counted up to %s already, so this row would count twice. Submit the file of this month. "+
			"If these are other units, pass %s", m.quantity(m.Start), doubt.With("ignore-column", s.opening.flag))
	}
	return nil
}

// roomIn returns the steps by which rounding may have changed one of the numbers of a row.
func (s *sheet) roomIn(at int, numbers map[*column]*big.Rat) *big.Rat {
	room := big.NewRat(1, 1)
	for c, steps := range numbers {
		if place := s.lastPlace(c, at, steps); place.Cmp(room) > 0 {
			room = place
		}
	}
	return room
}

// byEnergy returns the answer with which the energy counts and the counters are ignored.
func (s *sheet) byEnergy() doubt.Answer {
	answer := doubt.With("ignore-column", s.opening.flag)
	if s.closing.kind != closing {
		answer = answer.And("ignore-column", s.closing.flag)
	}
	if s.includedFactor != nil {
		answer = answer.And("ignore-column", s.includedFactor.flag)
	}
	return answer.Means("the energy counts")
}

// byCounters returns the answer with which the difference of the counters counts.
func (s *sheet) byCounters() doubt.Answer {
	answer := doubt.With("ignore-column", s.used.flag)
	if s.flagged != nil || s.opening.kind != opening || s.closing.kind != closing {
		answer = answer.And("opening-column", s.opening.flag).And("value-column", s.closing.flag).And("values", string(intervals.RegisterValue))
	}
	if s.includedFactor != nil {
		answer = answer.And("factor-column", s.includedFactor.flag)
	}
	return answer.Means("the counters count")
}
