package claimfile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// checkTotals compares the rows of totals with the columns that count. A row under a label of any language is a total
// too, if it has no meter and its numbers are sums. It returns the lines of such rows.
func (s *sheet) checkTotals() (labelled map[int]bool, err error) {
	columns := s.summedColumns()
	labelled = map[int]bool{}
	for _, row := range s.Rows {
		if s.mayBeTotal(row, columns) {
			labelled[row.Line] = true
		}
	}
	if len(labelled) > 0 && len(labelled) < len(s.Rows) && s.misfit(columns, labelled) == nil {
		s.note("Read as totals, since they are the sums of other rows: %s without a meter.", count(len(labelled), "row"))
		return labelled, nil
	}
	if len(labelled) > 0 { // each of them is a problem, and may be the cause of a wrong total
		return nil, nil
	}
	return nil, s.misfit(columns, nil)
}

// summedColumns returns the columns whose totals are checked. Rows in several units have none.
func (s *sheet) summedColumns() []*column {
	if s.unit != nil && len(s.unit.distinct()) > 1 {
		return nil
	}
	columns := []*column{s.used, s.connections}
	if s.used == nil {
		columns = append(columns, s.opening, s.closing)
	}
	for _, d := range s.days {
		columns = append(columns, d.column)
	}
	return slices.DeleteFunc(columns, func(c *column) bool { return c == nil })
}

// mayBeTotal reports whether a row has a word in place of a meter, no date, and numbers that no single house has.
func (s *sheet) mayBeTotal(row table.Row, columns []*column) bool {
	name := s.meter.of(row)
	if s.names.isMeter(name) || strings.ContainsFunc(name, unicode.IsDigit) || s.date.of(row) != "" {
		return false
	}
	filled := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return c.of(row) == "" })
	isHouse := len(filled) == 1 && filled[0] == s.connections && whole(s.connections.of(row)) < 2
	hasWords := slices.ContainsFunc(filled, func(c *column) bool { return !isQuantity(c.of(row)) || !c.all(s.isSummed(c)) })
	return len(filled) > 0 && !isHouse && !hasWords
}

// isSummed returns the test for the cells that a total adds up.
func (s *sheet) isSummed(c *column) func(string) bool {
	return func(cell string) bool { return isQuantity(cell) || c == s.connections && isBox(cell) }
}

// misfit returns the error for the first total that is no sum. The rows in some lines count as totals too.
func (s *sheet) misfit(columns []*column, lines map[int]bool) error {
	if len(s.Totals)+len(lines) == 0 {
		return nil
	}
	for _, c := range columns {
		list := c.settled.Column(0, nil)
		for _, row := range list.Rows {
			if c == s.connections {
				row.Cells[0] = connections(row.Cells[0])
			}
		}
		list.MoveTotals(func(row table.Row) bool { return lines[row.Line] })
		s.dropUnits(list)
		if err := list.CheckTotals(0); err != nil {
			return err
		}
	}
	return nil
}

// dropUnits removes the unit from the totals if the rows have theirs in the title.
func (s *sheet) dropUnits(list table.List) {
	hasUnit := func(row table.Row) bool {
		_, unit, _ := table.SplitUnit(row.Cells[0])
		return unit != ""
	}
	if slices.ContainsFunc(list.Rows, hasUnit) {
		return
	}
	for _, row := range list.Totals {
		number, unit, _ := table.SplitUnit(row.Cells[0])
		if unit != "" && unitIn(unit) == unitIn(list.Titles[0]) {
			row.Cells[0] = number
		}
	}
}
