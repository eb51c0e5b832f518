package claimfile

import (
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// totalLabel matches a text that is unlike the id of a meter, such as "All villages" or "12 meters".
var totalLabel = lazyregexp.New(`^(\d+ )?\D*$`)

// checkTotals compares the rows of totals with the columns that count. A row under a label of any language is a total
// too, if it has no meter and its numbers are sums. It returns the lines of such rows.
func (s *sheet) checkTotals() (labelled map[int]bool, err error) {
	columns := s.summedColumns()
	labelled = map[int]bool{}
	for at, row := range s.Rows {
		if s.mayBeTotal(row, columns) && !s.repeatsNeighbour(at, columns) {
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
	columns := append([]*column{s.used, s.connections}, s.added...)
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
	if s.names.isMeter(name) || !totalLabel.MatchString(name) || s.date.of(row) != "" {
		return false
	}
	filled := slices.DeleteFunc(slices.Clone(columns), func(c *column) bool { return c.of(row) == "" })
	isHouse := len(filled) == 1 && filled[0] == s.connections && whole(s.connections.of(row)) < 2
	hasWords := slices.ContainsFunc(filled, func(c *column) bool { return !isQuantity(c.of(row)) || !c.all(s.isSummed(c)) })
	return len(filled) > 0 && !isHouse && !hasWords
}

// repeatsNeighbour reports whether a row has the numbers of the row above or below it. It may then be a meter whose
// name is missing, unless it is the total of the only row.
func (s *sheet) repeatsNeighbour(at int, columns []*column) bool {
	isSame := func(other int) bool {
		if other < 0 || other >= len(s.Rows) || !s.names.isMeter(s.meter.of(s.Rows[other])) {
			return false
		}
		return !slices.ContainsFunc(columns, func(c *column) bool { return c.of(s.Rows[other]) != c.of(s.Rows[at]) })
	}
	return len(s.sample) > 1 && s.meter.of(s.Rows[at]) == "" && (isSame(at-1) || isSame(at+1))
}

// checkDayTotals compares a column of totals with the columns of days.
func (s *sheet) checkDayTotals() {
	isTotal := func(c *column) bool {
		return cell.IsTotal(c.title) && c.hasNumbers() && !c.kind.isAside() && s.days != nil && !s.daysAreCounters
	}
	days := words.Each(s.days, func(d dayColumn) *column { return d.column })
	for _, c := range s.free(isTotal) {
		c.taken = true
		for i, at := range s.sample {
			const rounded = 0.05 // the most that showing one decimal changes
			if sum := sumAt(days, i); math.Abs(sum-c.at(i)) > rounded*float64(len(days)+1) {
				s.problem(s.Rows[at].Line, "the column %s has %s, but the days add up to %.6g: correct them, or pass %s",
					c, c.of(s.Rows[at]), sum, doubt.With("ignore-column", c.flag))
			}
		}
	}
}

// checkExportTotals compares the totals of an export with the column that the importer has added up.
func (g *grid) checkExportTotals(read intervals.Summary) error {
	isEnergy := func(m intervals.MeterSummary) bool { return m.Kind == intervals.IntervalEnergy }
	if len(g.Totals) == 0 || len(read.ValueColumns) != 1 || !slices.ContainsFunc(read.Meters, isEnergy) {
		return nil
	}
	at := g.PlaceOf(read.ValueColumns[0])
	if at < 0 || g.columns[at].kind == closing {
		return nil
	}
	list, err := g.columns[at].quantities()
	if err != nil {
		return nil //nolint:nilerr // only the importer can read these numbers
	}
	return list.CheckTotals(0)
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
		dropUnits(list)
		if err := list.CheckTotals(0); err != nil {
			return err
		}
	}
	return nil
}

// dropUnits removes the unit from the totals if the rows have theirs in the title.
func dropUnits(list table.List) {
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
