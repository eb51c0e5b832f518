package claimfile

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// quantities returns the column as a list, with cells such as "1234.5" or "1234.5 kWh". The error may be a question.
func (c *column) quantities() (*table.List, error) {
	if c.settled != nil {
		return c.settled, nil
	}
	var evidence []int
	for _, other := range c.grid.columns {
		if !other.kind.isAside() && other.kind != unknownKind {
			evidence = append(evidence, other.place)
		}
	}
	list := c.grid.Column(c.place, evidence)
	if err := entered.SettleQuantities(list, 0); err != nil {
		return nil, err
	}
	c.settled = &list
	return c.settled, nil
}

// titleUnit returns the unit in the title. Under a documented title, any remark is one.
func (c *column) titleUnit() string {
	if c.meaning.Unit != "" {
		return spelledUnit(c.title, c.meaning.Unit)
	}
	if remark := bracketed.FindStringSubmatch(c.title); remark != nil && c.documented && len(c.months) == 0 {
		return remark[1]
	}
	return ""
}

// isMeasure reports whether a cell is a unit of any quantity, such as kWh, kVArh or m3. A single letter may be a status.
func isMeasure(cell string) bool {
	const longest = len("kilolitres")
	if len(cell) < 2 || len(cell) > longest || hasDigit(cell[:1]) || strings.Contains(cell, " ") {
		return isUnit(cell)
	}
	return isUnit(cell) || portalcsv.MeaningOf("("+strings.ToLower(cell)+")").Other
}

// mayHaveUnits reports whether a column has the unit of each row, although not all of them are units of energy.
func (c *column) mayHaveUnits() bool {
	switch {
	case unitTitle.Has(c.title):
		return !c.hasNumbers()
	case len(c.distinct()) > fewWords:
		return false
	case listOf("unit units uom measure einheit unite unidad unidade").in(portalcsv.WordsOf(strings.ToLower(c.title))):
		return slices.ContainsFunc(c.distinct(), isMeasure)
	}
	isMoney := func(cell string) bool { return portalcsv.MeaningOf("(" + cell + ")").Money }
	return c.most(isUnit) || c.all(isMeasure) && !c.mentionsLabel() && !c.most(isMoney)
}

// unitInRow returns the unit that a row's own cell names.
func (s *sheet) unitInRow(row table.Row) string {
	cell := s.unit.of(row)
	spelled, known := s.spelledUnits[cell]
	if !known {
		spelled = cell
		if isUnit(cell) {
			spelled = unitIn(cell)
		}
		s.spelledUnits[cell] = spelled
	}
	return spelled
}

// unitOf returns the unit of a number without one: that of its title, of its row, of --unit, or of the sheet.
func (s *sheet) unitOf(c *column, row table.Row) string {
	named := cmp.Or(c.unit, s.unitInRow(row), spelledUnit("", string(s.Options.Unit)))
	if c.meaning.Power { // No other title says that power is in kWh.
		return named
	}
	return cmp.Or(named, s.commonUnit)
}

// findCommonUnit sets the only unit that the titles of energy name, or that of a line such as "All values in kWh".
// Days in columns are in kWh without one, as for the importer.
func (s *sheet) findCommonUnit() {
	for _, c := range s.columns {
		switch {
		case c.kind.isAside(), c.meaning.Unit == "":
		case s.commonUnit != "" && s.commonUnit != c.unit:
			s.commonUnit = ""
			return
		default:
			s.commonUnit = c.unit
		}
	}
	for _, line := range s.heading {
		text := strings.Join(line.Filled(), " ")
		if !strings.ContainsAny(text, "/@") { // a price
			s.commonUnit = cmp.Or(s.commonUnit, unitIn(text))
		}
	}
	if len(s.days) > 0 {
		s.commonUnit = cmp.Or(s.commonUnit, unit.KWh)
	}
}

// errNoUnit becomes a question, since it concerns the whole column.
var errNoUnit = errors.New("has no unit: write it into the header, as in Delivered (kWh), or name it")

func askUnit(problem string) error {
	return doubt.Ask(problem, doubt.With("unit", "kwh"), doubt.With("unit", "wh"))
}

// stepsIn reads a cell as steps of a meter. It returns nil for an empty one.
func (s *sheet) stepsIn(c *column, at int, m Meter) (*big.Rat, error) {
	row := s.Rows[at]
	if c.of(row) == "" {
		return nil, nil
	}
	text := c.settled.Rows[at].Cells[0]
	number, typed := entered.SplitQuantity(strings.TrimPrefix(text, "-"))
	named, own := s.unitOf(c, row), s.unitInRow(row)
	if !m.isEnergy() {
		named = cmp.Or(c.unit, own)
	}
	isNumber := strings.Trim(number, "0123456789.") == ""
	switch {
	case typed != "" || !isNumber:
	case named == "" && m.isEnergy():
		return nil, fmt.Errorf("%s %w", text, errNoUnit)
	case s.hasMeasures && own != "" && own != "-" && !strings.EqualFold(named, own):
		return nil, fmt.Errorf("the header %s says %s, and the column %s says %.20s: correct one of them, or pass %s",
			c, named, s.unit, own, doubt.With("ignore-column", s.unit.flag))
	default:
		text = strings.TrimSpace(text + " " + named)
	}
	return entered.ExactQuantity(text, m.Unit, m.Decimals)
}

// connectionsIn reads a number of connections, or a tick.
func connectionsIn(cell string, m Meter) (*big.Rat, error) {
	if m.isEnergy() {
		return nil, errors.New("it counts energy, and a connection has a meter id of its own")
	}
	number := connections(cell)
	units, err := entered.ParseQuantity(number, m.Unit, m.Decimals)
	return new(big.Rat).SetUint64(units), err
}

func connections(cell string) string {
	switch ticked, isBox := table.Tick(cell); {
	case ticked:
		return "1"
	case isBox:
		return "0"
	}
	return cell
}

// lastPlace returns the steps of a meter that the last decimal of a cell stands for, or 0 for a whole number.
func (s *sheet) lastPlace(c *column, at int, steps *big.Rat) *big.Rat {
	number, _ := entered.SplitQuantity(c.settled.Rows[at].Cells[0])
	_, decimals, _ := strings.Cut(unit.Shift(number, 0), ".")
	digits, isNumber := new(big.Rat).SetString(unit.Shift(number, len(decimals)))
	if decimals == "" || !isNumber || digits.Sign() == 0 {
		return new(big.Rat)
	}
	return digits.Quo(steps, digits)
}
