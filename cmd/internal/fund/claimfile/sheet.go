package claimfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// A sheet is a grid with a row for each meter, or for each meter and day, while its rows become deliveries.
type sheet struct {
	*reader
	*times
	values
	flagged      *column // by --value-column
	unit         *column
	spelledUnits map[string]string // by the cell of that column
	commonUnit   string
	statuses     []*column
	marks        []*column // those among them with unknown titles
	hasMeasures  bool      // the column of units has one, so its other words are units too
	hasOwnStarts bool      // see needsOpenings

	rows    map[string][]exact // by the id of the meter
	outside []outsider
	remarks []table.Row // the lines among the rows that have only text
}

// readSheet finds the role of each column, and reads the rows.
func (r *reader) readSheet(g *grid) error {
	s := &sheet{reader: r, spelledUnits: map[string]string{}, rows: map[string][]exact{}}
	if err := s.checkForm(g); err != nil {
		return err
	}
	if err := s.findRoles(g); err != nil {
		return err
	}
	if s.used == nil && s.closing == nil && s.connections == nil && s.days == nil {
		return s.noValues()
	}
	for _, c := range s.valueColumns() {
		if _, err := c.quantities(); err != nil {
			return err
		}
	}
	if err := s.checkConfirmed(); err != nil {
		return err
	}
	totals, err := s.checkTotals()
	if err != nil {
		return err
	}
	for at, row := range s.Rows {
		if totals[row.Line] {
			continue
		}
		if err := s.addRow(at); err != nil {
			return err
		}
	}
	s.addTariffs()
	if err := s.checkMonth(); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(s.rows)) {
		s.chooseStart(s.Meters[id], s.rows[id])
		s.addMeter(s.Meters[id], s.rows[id])
	}
	s.checkDayTotals()
	s.noteColumns()
	s.file.Summary.Layouts = []doubt.Layout{s.layout()}
	return nil
}

// checkForm returns an error if rows may be missing below the titles.
func (s *sheet) checkForm(g *grid) error {
	for _, line := range g.heading {
		if line.Line > 0 && s.names.isMeter(line.Cell(g.Places[g.meter.place])) && len(line.Filled()) > 1 {
			return fmt.Errorf("line %d looks like a row of the list, but stands above its header in line %d: move or delete it", line.Line, g.Header.Line)
		}
	}
	switch {
	case len(g.Rows) == 0:
		return errors.New("it has no rows below its header")
	case g.Short > 0:
		return fmt.Errorf("line %d has fewer cells than the others, so the file may be cut off: save it again", g.Short)
	}
	return nil
}

func (s *sheet) findRoles(g *grid) (err error) {
	s.days = g.dayColumns()
	for _, d := range s.days {
		d.taken = true
	}
	if err := s.findUnitAndStatus(g); err != nil {
		return err
	}
	reserved := g.free(func(c *column) bool {
		names := append([]string{s.Options.ValueColumn, s.Options.OpeningColumn, s.Options.Claim.FactorColumn}, s.Options.Claim.AddedColumns...)
		return slices.ContainsFunc(names, func(name string) bool { return c.place == g.PlaceOf(name) })
	})
	setTaken(reserved, true)
	if s.times, err = g.findTimes(s.Options); err != nil {
		return err
	}
	setTaken(reserved, false)
	s.findCommonUnit()
	if s.days != nil {
		if err := s.findKindOfDays(); err != nil {
			return err
		}
	}
	if err := s.findValues(); err != nil {
		return err
	}
	if err := s.findTariffs(); err != nil {
		return err
	}
	s.marks = g.free((*column).marksRows)
	setTaken(s.marks, true)
	s.statuses = append(s.statuses, s.marks...)
	s.hasOwnStarts = s.needsOpenings()
	return nil
}

func setTaken(columns []*column, taken bool) {
	for _, c := range columns {
		c.taken = taken
	}
}

func (s *sheet) findUnitAndStatus(g *grid) (err error) {
	if s.unit, err = g.take("unit-column", s.Options.UnitColumn); err != nil {
		return err
	}
	if s.unit == nil {
		s.unit = g.unitColumn()
	}
	if others := g.free((*column).mayHaveUnits); s.unit == nil && len(others) > 0 {
		s.unit = others[0]
	}
	if s.unit != nil {
		s.unit.taken = true
		s.hasMeasures = slices.ContainsFunc(s.unit.distinct(), isMeasure)
	}
	flagged, err := g.take("quality-column", s.Options.QualityColumn)
	if err != nil {
		return err
	}
	s.statuses = g.statusColumns()
	setTaken(s.statuses, true)
	if flagged != nil {
		flagged.title += " status" // every word in it needs a decision
		s.statuses = append(s.statuses, flagged)
	}
	return nil
}

func (s *sheet) noValues() error {
	const problem = "the sheet has no column with values: want Delivered (kWh), Register (kWh) or Connections"
	if numbers := s.free((*column).hasNumbers); len(numbers) > 0 {
		return doubt.Ask(problem, eachColumn("value-column", numbers)...)
	}
	if empty := s.free(func(c *column) bool { return c.documented }); len(empty) > 0 {
		s.problem(0, "the column %s is empty: fill it, with 0 if there was nothing", empty[0])
		return nil
	}
	s.problem(0, problem)
	return nil
}

func (s *sheet) valueColumns() []*column {
	columns := append([]*column{s.used, s.opening, s.closing, s.connections}, s.added...)
	for _, d := range s.days {
		columns = append(columns, d.column)
	}
	return slices.DeleteFunc(columns, func(c *column) bool { return c == nil })
}

// addRow adds the deliveries of one row, or its problem. The error is a question.
func (s *sheet) addRow(at int) error {
	row := s.Rows[at]
	name := s.meter.of(row)
	m, known := s.names.find(name)
	if !known && !isFilled(row, s.valueColumns()) {
		s.remarks = append(s.remarks, row)
		return nil
	}
	if name != "" && (!s.names.selects(name) || !s.isChosen(row)) {
		return nil
	}
	if name == "" {
		s.problem(row.Line, "the row has no meter, and is no total of the other rows: add its meter, or correct it")
		return nil
	}
	if !known {
		s.addUnknown(Unknown{Name: name, Line: row.Line, IsHouse: connections(s.connections.of(row)) == "1"})
		return nil
	}
	err := s.addDeliveries(at, m)
	_, isQuestion := errors.AsType[*doubt.Question](err)
	switch {
	case isQuestion:
		return fmt.Errorf("line %d: meter %s: %w", row.Line, m.Meter.Meter, err)
	case errors.Is(err, errNoUnit):
		return askUnit(fmt.Sprintf("line %d: meter %s: %v", row.Line, m.Meter.Meter, err))
	case err != nil:
		s.problem(row.Line, "meter %s: %v", m.Meter.Meter, err)
	}
	return nil
}

func (s *sheet) addDeliveries(at int, m Meter) error {
	row := s.Rows[at]
	month, witness, err := s.monthOf(row)
	if err != nil {
		return err
	}
	if s.days == nil {
		e, err := s.deliveryIn(at, m)
		if witness != nil && err != nil { // the row does not count
			e, err = exact{steps: new(big.Rat)}, nil
		}
		if err != nil {
			return err
		}
		return s.place(row, m, e, s.date.of(row), month, witness)
	}
	for _, d := range s.days {
		steps, err := s.stepsIn(d.column, at, m)
		if err == nil {
			err = s.multiply(s.factor, at, steps)
		}
		if err == nil && steps != nil {
			err = s.place(row, m, exact{Delivery: Delivery{IsCounter: s.daysAreCounters}, steps: steps}, d.day, month, witness)
		}
		if err != nil {
			return fmt.Errorf("column %s: %w", d.column, err)
		}
	}
	return nil
}

// counts reports whether all statuses of a row let it count.
func (s *sheet) counts(row table.Row) bool {
	return !slices.ContainsFunc(s.statuses, func(c *column) bool {
		return !s.status.counts(statusColumn{c.title, c.flag, slices.Contains(s.marks, c)}, c.of(row))
	})
}

// place adds a delivery to its meter, or to the rows of other months. day may be empty.
func (s *sheet) place(row table.Row, m Meter, e exact, day string, month claim.Month, w *witness) (err error) {
	e.Line = row.Line
	if day != "" {
		if e.Until, err = s.endOfDay(day, month); err != nil {
			return err
		}
		e.Until -= s.labelShift(e.IsCounter)
		e.From = e.Until - dayMs
	}
	id := m.Meter.Meter
	switch {
	case w != nil:
		e.Until = cmp.Or(e.Until, month.End())
		s.outside = append(s.outside, outsider{id, e, fmt.Sprintf("its month is %s, and --month is %s: submit each month in its own file. %s", month, s.Month, w.advice())})
	case day != "" && claim.MonthOf(e.Until) != s.Month:
		s.outside = append(s.outside, outsider{id, e, s.noDay(day).Error()})
	case e.steps.Cmp(cmp.Or(e.previous, new(big.Rat))) == 0 && (e.previous != nil || !e.IsCounter), s.counts(row):
		s.rows[id] = append(s.rows[id], e)
	case !e.IsCounter:
		e.steps = new(big.Rat)
		s.rows[id] = append(s.rows[id], e)
	}
	return nil
}

// labelShift returns the time by which a date lies behind the day of its value. A counter is read at the end of its date.
func (s *sheet) labelShift(isCounter bool) int64 {
	if isCounter && s.Options.Labels == intervals.LabelStart || !isCounter && s.Options.Labels == intervals.LabelEnd {
		return dayMs
	}
	return 0
}

// noteColumns names the columns that count, unless their titles are documented, and all that is not read.
func (s *sheet) noteColumns() {
	switch {
	case s.days != nil:
		s.note("Read: %s, in %s.", count(len(s.days), "column")+" of days", s.unitOf(s.days[0].column, s.Rows[0]))
	case s.used != nil && s.opening != nil && s.closing != nil:
		s.note("Read: the energy in %s, checked against the counters in %s and %s.", s.used, s.opening, s.closing)
	case s.used != nil && !s.used.documented:
		s.note("Read: the energy in %s.", s.used)
	case s.used == nil && s.closing != nil && s.opening != nil:
		s.note("Read: the counters in %s, less those in %s.", s.closing, s.opening)
	case s.used == nil && s.closing != nil && !registerTitle.Has(s.closing.title):
		s.note("Read: the counters in %s.", s.closing)
	}
	if len(s.added) > 0 {
		s.note("Added, as you chose: the columns %v.", s.added)
	}
	if s.factor != nil {
		s.note("Multiplied, as you chose: by the column %s.", s.factor)
	}
	var unread []string
	for _, c := range s.columns {
		if (c.ignored || !c.taken) && len(c.distinct()) > 0 {
			unread = append(unread, c.title)
		}
	}
	if len(unread) > 0 {
		s.note("Not read, and never sent: the columns %.40q.", unread)
	}
	if len(s.remarks) > 0 {
		s.note("Not read: %s without a known meter and without a value, first line %d.", count(len(s.remarks), "row"), s.remarks[0].Line)
	}
	if s.Hidden != "" {
		s.note("%s", s.Hidden)
	}
	if len(s.Unread) > 0 {
		s.note("Not read: the sheets %.40q, which lack the headers.", s.Unread)
	}
}
