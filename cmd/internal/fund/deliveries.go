package fund

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The columns of a company's sheet.
const (
	meterCell = iota
	dateCell
	monthCell
	unitCell
	previousCell
	deliveredCell
	registerCell
	connectionsCell
)

var energyUnits = []string{"Wh", "kWh", "MWh"}

// DeliveryColumns are the columns that [Submit] reads.
var DeliveryColumns = []table.Column{
	{Title: "meter", Also: []string{"meter id", "meter no", "meter no.", "meter number", "meter serial"}},
	{Title: "date", Also: []string{"day"}, Optional: true},
	{Title: "month", Optional: true},
	{Title: "unit", Optional: true},
	{Title: "previous register", Units: energyUnits, Optional: true},
	{Title: "delivered", Also: []string{"wh", "kwh", "mwh", "kwh delivered", "energy", "consumption", "usage", "quantity", "claimed"}, Units: energyUnits, Optional: true},
	{Title: "register", Also: []string{"reading", "meter reading", "end reading"}, Units: energyUnits, Optional: true},
	{Title: "connections", Also: []string{"connection", "connected"}, Optional: true},
}

// HasRegisters reports whether a sheet with [DeliveryColumns] has the column Register.
func (s Sheet) HasRegisters() bool { return s.Titles[registerCell] != "" }

// A delivery is one row of a company's sheet.
type delivery struct {
	line            int
	at              int64 // its end, unix ms
	units           uint64
	dated, register bool

	// A row with a register has the device's counter at its end, and may have that at its beginning. Its units follow from them.
	counter  uint64
	previous *uint64
}

// conflicts reports whether two rows of one meter cannot both count. Two devices can have rows for the same day.
func (d delivery) conflicts(other delivery) bool {
	if d.dated != other.dated || d.register != other.register {
		return true
	}
	twoDevices := d.previous != nil && other.previous != nil && d.counter != other.counter
	return d.at == other.at && !twoDevices
}

// totalUpTo returns the units of the rows that end by some time.
func totalUpTo(list []delivery, at int64) (units uint64) {
	for _, d := range list {
		if d.at <= at {
			units = plus(units, d.units)
		}
	}
	return units
}

func totalOf(list []delivery) uint64 { return totalUpTo(list, math.MaxInt64) }

// readDeliveries returns the rows of the sheet by meter, in order of time.
func (s *submission) readDeliveries(sheet Sheet) map[string][]delivery {
	if strings.Join(sheet.Titles[deliveredCell:], "") == "" {
		s.Problem(0, "the sheet has no column with values: want Delivered (kWh), Register (kWh) or Connections")
		return nil
	}
	all := map[string][]delivery{}
	for _, l := range sheet.Rows {
		id, _ := intervals.MeterID(l.Cells[meterCell]) // no meter has the id of a wrong name
		m, known := s.meters[id]
		if !known {
			s.Problem(l.Line, "%.70q is no meter of %s. %s", l.Cells[meterCell], s.name.Pair(), s.hint(l.Cells[meterCell]))
			continue
		}
		d, err := s.delivery(m, l)
		if err != nil {
			s.Problem(l.Line, "meter %s: %v", id, err)
		} else if i := slices.IndexFunc(all[id], d.conflicts); i >= 0 {
			s.Problem(l.Line, "meter %s: it is in line %d too", id, all[id][i].line)
		} else {
			all[id] = append(all[id], d)
		}
	}
	for _, rows := range all {
		slices.SortStableFunc(rows, func(a, b delivery) int { return cmp.Compare(a.at, b.at) })
	}
	return all
}

// hint returns the next step for an unknown meter.
func (s *submission) hint(name string) string {
	if damage := s.damageOf(name); damage != "" {
		return damage + " Format that column as text, and copy the ids again."
	}
	return "Correct it, or ask the admins to register it."
}

// damageOf describes how a spreadsheet may have changed the id of a meter, or returns "".
func (s *submission) damageOf(name string) string {
	if strings.Contains(strings.ToUpper(name), "E+") {
		return "A spreadsheet has rounded it."
	}
	if s.byDigits == nil {
		s.byDigits = map[string]string{}
		for _, id := range slices.Backward(s.ids) {
			s.byDigits[strings.TrimLeft(strings.TrimPrefix(id, "m-"), "0")] = id
		}
	}
	if id, found := s.byDigits[name]; found && name != "" {
		return "A spreadsheet may have dropped the zeros of " + id + "."
	}
	return ""
}

func (s *submission) delivery(m api.Meter, l table.Row) (d delivery, err error) {
	d = delivery{line: l.Line, at: s.endOf(m), dated: l.Cells[dateCell] != "", register: l.Cells[registerCell] != ""}
	if d.dated {
		if d.at, err = s.endOfDay(m, l.Cells[dateCell]); err != nil {
			return d, err
		}
	}
	if month, named := monthIn(l.Cells[monthCell], s.name.Month); named && month != s.name.Month {
		return d, fmt.Errorf("its month is %s, and --month is %s: give each month in its own file", month, s.name.Month)
	}
	values := table.Row{Cells: l.Cells[deliveredCell:]}.Filled()
	if len(values) != 1 {
		return d, fmt.Errorf("it has %d values: fill one of the columns Delivered, Register and Connections, with 0 if there was nothing", len(values))
	}
	if d.units, err = unitsIn(m, l, values[0]); err != nil || !d.register {
		return d, err
	}
	d.counter, d.units = d.units, 0
	if text := l.Cells[previousCell]; text != "" {
		previous, err := unitsIn(m, l, text)
		if err != nil {
			return d, fmt.Errorf("column Previous register: %w", err)
		}
		d.previous = &previous
	}
	return d, nil
}

// connectedMarks are the words that stand for a number of connections.
var connectedMarks = map[string]string{"yes": "1", "x": "1", "no": "0"}

// unitsIn reads a value of a row as register units.
func unitsIn(m api.Meter, l table.Row, text string) (uint64, error) {
	isEnergy := ShownUnit(m.Unit) == unit.KWh
	switch number, typed := words.SplitQuantity(text); {
	case l.Cells[connectionsCell] != "" && isEnergy:
		return 0, errors.New("it counts energy, and a connection has a meter id of its own")
	case l.Cells[connectionsCell] != "":
		text = cmp.Or(connectedMarks[strings.ToLower(text)], text)
	case typed == "" && l.Cells[unitCell] != "":
		text += " " + l.Cells[unitCell]
	case typed == "" && isEnergy && strings.Trim(number, "0123456789.") == "":
		return 0, fmt.Errorf("%s has no unit: write it into the title, as in Delivered (kWh)", text)
	}
	return words.ParseQuantity(text, m.Unit, m.Decimals)
}

// endOfDay returns the end of a day in the month. The month decides whether the day comes first.
func (s *submission) endOfDay(m api.Meter, cell string) (int64, error) {
	for _, monthFirst := range []bool{false, true} {
		day, valid := table.ParseDay(cell, monthFirst)
		if end := day.Add(24 * time.Hour).UnixMilli(); valid && claim.MonthOf(end) == s.name.Month {
			if end <= m.CountsFrom || day.UnixMilli() >= s.endOf(m) {
				return 0, fmt.Errorf("it does not count on %s: it was registered for a later time, or retired before", day.Format(time.DateOnly))
			}
			return min(end, s.endOf(m)), nil
		}
	}
	return 0, fmt.Errorf("%.40q is no day in %s: check --month, or write it like %[2]s-15", cell, s.name.Month)
}

// monthIn reads a cell that names a month or a day in it. If it can be read in two ways, the expected month wins.
func monthIn(cell string, expected claim.Month) (month claim.Month, named bool) {
	add := func(day time.Time, valid bool) {
		if valid && month != expected {
			month, named = claim.MonthOf(day.UnixMilli()+1), true
		}
	}
	for _, layout := range []string{"2006-1", "2006/1", "1/2006", "1.2006", "January 2006", "Jan 2006", "Jan-2006", "Jan-06"} {
		day, err := time.Parse(layout, cell)
		add(day, err == nil)
	}
	add(table.ParseDay(cell, true))
	add(table.ParseDay(cell, false))
	return month, named
}
