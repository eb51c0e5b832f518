package importer

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// understood describes how the file was read. People compare its sums with another source.
type understood struct {
	Format string `json:"format"`
	intervals.Understood
	Units []string `json:"units,omitempty"`
	Kinds []string `json:"kinds,omitempty"`
	Zone  string   `json:"time_zone"`
	Day   string   `json:"day"`
	Flows []flow   `json:"flows"`

	Columns []intervals.Column `json:"columns,omitempty"`

	zone     *time.Location
	interval time.Duration
}

// flow is the energy of all meters in one direction.
type flow struct {
	Direction string `json:"direction,omitempty"`
	Sum       string `json:"sum_kwh"`
	DaySum    string `json:"day_sum_kwh"`
}

// directions are in the order of the sums.
var directions = []intervals.Direction{intervals.Import, intervals.Export, intervals.Net, ""}

// understand describes the selected meters of a file.
func understand(file intervals.File, named []NamedSeries) understood {
	s := file.Summary
	u := understood{Format: s.Format, Understood: s.Understood, Zone: s.Zone.String(), Day: s.Day.Date, Columns: s.Columns, zone: s.Zone, interval: s.Interval}
	for _, direction := range directions {
		sum, day, found := new(big.Rat), new(big.Rat), false
		for _, n := range named {
			if n.Series.Direction == direction {
				sum.Add(sum, n.Series.KWh())
				day.Add(day, n.Series.KWhBetween(s.Day.From, s.Day.To))
				found = true
			}
		}
		if found {
			u.Flows = append(u.Flows, flow{string(direction), intervals.FormatExact(sum), intervals.FormatExact(day)})
		}
	}
	selected := map[string]bool{}
	for _, n := range named {
		selected[n.Series.ID] = true
	}
	for _, m := range s.Meters {
		if !selected[m.ID] {
			continue
		}
		if m.Unit != "" && !slices.Contains(u.Units, string(m.Unit)) {
			u.Units = append(u.Units, string(m.Unit))
		}
		if m.Kind != "" && !slices.Contains(u.Kinds, string(m.Kind)) {
			u.Kinds = append(u.Kinds, string(m.Kind))
		}
	}
	return u
}

// Describe states in three lines how the selected meters of a file were read.
func Describe(file intervals.File, named []NamedSeries) string {
	i := newImported(file, named)
	return i.Read.text(len(i.Meters), i.From, i.To)
}

var kindWords = map[string]string{
	string(intervals.IntervalEnergy): "energy of each interval", string(intervals.AveragePower): "average power of each interval",
	string(intervals.RegisterValue): "readings of a register",
}

// text describes the reading of the file in three lines.
func (u understood) text(meters int, from, to int64) string {
	var kinds []string
	for _, kind := range u.Kinds {
		kinds = append(kinds, kindWords[kind])
	}
	what := cmp.Or(strings.Join(kinds, " and "), "energy of each interval")
	if len(u.Units) > 0 {
		what += " in " + strings.Join(u.Units, " and ")
	}
	line := fmt.Sprintf("Read: %s, %s, every %s.\n", phrase.Count(uint64(meters), "meter"), what, phrase.Duration(u.interval.Milliseconds()))
	at := func(ms int64) string { return time.UnixMilli(ms).In(u.zone).Format("2006-01-02 15:04") }
	line += fmt.Sprintf("Time: %s to %s in %s", at(from), at(to), u.Zone)
	if u.Dates != "" {
		line += ", dates " + string(u.Dates)
	}
	if u.Labels == intervals.LabelEnd {
		line += ", labels at the end of intervals"
	}
	var sums, days []string
	for _, f := range u.Flows {
		sums = append(sums, strings.TrimSpace(f.Sum+" kWh "+f.Direction))
		days = append(days, strings.TrimSpace(f.DaySum+" kWh "+f.Direction))
	}
	return line + fmt.Sprintf(".\nSum: %s; on %s: %s. Compare this day with your portal.\n", strings.Join(sums, ", "), u.Day, strings.Join(days, ", "))
}
