package fund

import (
	"cmp"
	"errors"
	"fmt"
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
	{Title: "delivered", Also: []string{"wh", "kwh", "mwh", "kwh delivered", "energy", "consumption", "usage", "quantity", "claimed"}, Units: energyUnits, Optional: true},
	{Title: "register", Also: []string{"reading", "meter reading", "end reading"}, Units: energyUnits, Optional: true},
	{Title: "connections", Also: []string{"connection", "connected"}, Optional: true},
}

// A delivery is one row of a company's sheet.
type delivery struct {
	line            int
	at              int64 // its end, unix ms
	units           uint64
	dated, register bool
}

// apply returns the register of the meter after the delivery.
func (d delivery) apply(register uint64) uint64 {
	if d.register {
		return d.units
	}
	return register + d.units
}

// conflicts reports whether two rows of one meter cannot both count.
func (d delivery) conflicts(other delivery) bool {
	return d.at == other.at || d.dated != other.dated || d.register != other.register
}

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
		slices.SortFunc(rows, func(a, b delivery) int { return cmp.Compare(a.at, b.at) })
	}
	return all
}

// hint returns the next step for an unknown meter.
func (s *submission) hint(name string) string {
	const advice = "Format that column as text, and copy the ids again."
	if strings.Contains(strings.ToUpper(name), "E+") {
		return "A spreadsheet has rounded it. " + advice
	}
	const mostSearches = 100 // each reads all ids
	for _, id := range s.ids {
		if name == "" || len(s.Problems) >= mostSearches {
			break
		}
		if strings.TrimLeft(strings.TrimPrefix(id, "m-"), "0") == name {
			return "A spreadsheet may have dropped the zeros of " + id + ". " + advice
		}
	}
	return "Correct it, or ask the admins to register it."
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
	text, isEnergy := values[0], ShownUnit(m.Unit) == unit.KWh
	switch number, typed := words.SplitQuantity(text); {
	case l.Cells[connectionsCell] != "" && isEnergy:
		return d, errors.New("it counts energy, and a connection has a meter id of its own")
	case l.Cells[connectionsCell] != "":
		text = cmp.Or(map[string]string{"yes": "1", "x": "1", "no": "0"}[strings.ToLower(text)], text)
	case typed == "" && l.Cells[unitCell] != "":
		text += " " + l.Cells[unitCell]
	case typed == "" && isEnergy && strings.Trim(number, "0123456789.") == "":
		return d, fmt.Errorf("%s has no unit: write it into the title, as in Delivered (kWh)", text)
	}
	d.units, err = words.ParseQuantity(text, m.Unit, m.Decimals)
	return d, err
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
