package claimfile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// A dayValue is a number of a sheet, as package evidence takes it.
type dayValue struct{ at, value int64 }

// findKindOfDays decides whether the columns of days have counters.
func (s *sheet) findKindOfDays() (err error) {
	s.chooseOrder(words.Each(s.days, func(d dayColumn) string { return d.day }), s.Options.Dates)
	kind := s.Options.Values
	if kind == "" {
		kind, err = s.kindOfDays(s.days)
	}
	s.daysAreCounters = kind == intervals.RegisterValue
	return err
}

// kindOfDays applies the importer's rule to the columns of days, or to one column beside the dates. It returns "" if
// no meter has two values.
func (s *sheet) kindOfDays(days []dayColumn) (intervals.Kind, error) {
	byMeter, belowStart := s.dayValues(days)
	var f evidence.Figures
	var all []int64
	for _, list := range byMeter {
		slices.SortStableFunc(list, func(a, b dayValue) int { return cmp.Compare(a.at, b.at) })
		f.Add(seriesOf(list), time.UTC)
		all = append(all, words.Each(list, func(v dayValue) int64 { return v.value })...)
	}
	if f.Values == len(byMeter) {
		return "", nil
	}
	slices.Sort(all)
	c := days[0].column
	// The title kWh is short for Delivered. It settles a few days, such as those before and after a change of the price.
	const few = 4
	isShort := f.Values <= few*len(byMeter)
	isDelivered := c.documented && isUnit(c.title) && isShort
	isTitled := deliveredTitle.Has(c.title) // only many rises speak against this title, and they never overrule it
	oftenRises := f.Rises >= few && f.Rises > few*f.Falls
	if isTitled && (isShort || !oftenRises) || isDelivered && haveFewLeaps(byMeter) {
		return intervals.IntervalEnergy, nil
	}
	hints := evidence.Hints{
		Register: c.kind == closing, Usage: c.kind == usedEnergy || isDelivered, Energy: c.kind != closing && c.isDelivered(),
		Step: dayMs, Power: evidence.Watts(all[len(all)/2], dayMs),
	}
	switch shape := f.Judge(hints); {
	case shape.IsRegister() && !isTitled:
		return intervals.RegisterValue, nil
	case shape == evidence.FlatRate && !f.IsZero():
		s.note("warning: the small, round values are read as the energy of each day. If they are counters, pass --values register.")
		return intervals.IntervalEnergy, nil
	case shape == evidence.Intervals, shape == evidence.FlatRate, shape == evidence.Unclear && belowStart:
		return intervals.IntervalEnergy, nil
	}
	subject := "the days"
	if len(days) == 1 {
		subject = "the column " + c.String()
	}
	return "", doubt.Ask(fmt.Sprintf("the values of %s hardly ever change their direction, as those of a counter", subject),
		doubt.With("values", string(intervals.IntervalEnergy)).Means("the energy of each day"),
		doubt.With("values", string(intervals.RegisterValue)).Means("the counter at its end"))
}

func seriesOf(list []dayValue) evidence.Series {
	return evidence.Series{Count: len(list), At: func(i int) (int64, int64) { return list[i].at, list[i].value }}
}

// haveFewLeaps reports whether chance explains the rises of all meters, and none creeps or stands still as a counter does.
func haveFewLeaps(byMeter map[string][]dayValue) bool {
	const beyondChance = 8
	rises := 0
	for _, list := range byMeter {
		var f evidence.Figures
		f.Add(seriesOf(list), time.UTC)
		if f.Values > 1 && f.Falls == 0 && f.Creeps() {
			return false
		}
		rises += f.Rises
	}
	return rises < beyondChance
}

// dayValues returns the values of each meter. belowStart reports that all are too low for counters, since the
// cluster has counted more.
func (s *sheet) dayValues(days []dayColumn) (byMeter map[string][]dayValue, belowStart bool) {
	byMeter, belowStart = map[string][]dayValue{}, true
	for i, at := range s.sample {
		row := s.Rows[at]
		for _, d := range days {
			end, err := s.endOfDay(cmp.Or(d.day, s.date.of(row)), s.Month)
			if err != nil || math.IsNaN(d.at(i)) {
				continue
			}
			const largest = 1e18
			power, _ := unit.Power(cmp.Or(s.unitOf(d.column, row), unit.KWh), unit.KWh)
			value := math.Round(min(math.Abs(d.at(i))*math.Pow10(power)*evidence.KWh, largest))
			byMeter[s.meter.of(row)] = append(byMeter[s.meter.of(row)], dayValue{end, int64(value)})
			belowStart = belowStart && d.at(i) < s.startAt(i, d.column)
		}
	}
	return byMeter, belowStart
}
