package claimfile

import (
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// longDay is the length of a day on which the clocks go back.
const longDay = dayMs + 3_600_000

// A stretch is a row of values that end on the same day, and all count.
type stretch struct {
	from, until int64 // the midnights around their days
	first, last int   // the points before the first value and after the last one
}

// A series is a channel with its points in the steps of its meter.
type series struct {
	channel
	points    []intervals.Point
	isCounter bool // the points are the readings of the device
	stretches []stretch
	hasSkips  bool // a status has left out a value
}

// addChannels adds the sum of a meter's channels, with a delivery for each day.
func (e *export) addChannels(channels []channel) error {
	m := channels[0].meter
	decimals, err := intake.Decimals(m.Unit, m.Decimals)
	if err != nil {
		e.problem(0, "meter %s: %v", m.Meter.Meter, err)
		return nil
	}
	perKWh, _ := new(big.Rat).SetString(unit.Shift("1", decimals)) // it is a number
	days := map[int64]*exact{}
	for _, c := range channels {
		s, err := e.seriesOf(c, decimals)
		if err != nil {
			return fmt.Errorf("adding up the values: %w", err)
		}
		if len(s.stretches) == 0 {
			continue
		}
		e.inside++
		if s.isCounter && !s.hasSkips && len(channels) == 1 {
			e.addCounters(s)
			return nil
		}
		for _, st := range s.stretches {
			if days[st.until] == nil {
				days[st.until] = &exact{Delivery: Delivery{From: st.from, Until: st.until}, steps: new(big.Rat)}
			}
			day, energy := days[st.until], s.energy(st.first, st.last)
			day.From = min(day.From, st.from)
			day.steps.Add(day.steps, energy.Mul(energy, perKWh))
		}
	}
	var rows []exact
	for _, until := range slices.Sorted(maps.Keys(days)) {
		rows = append(rows, *days[until])
	}
	e.addMeter(m, rows)
	return nil
}

// energy returns the exact kWh between two points.
func (s series) energy(first, last int) *big.Rat {
	if first >= last {
		return new(big.Rat)
	}
	return s.KWhBetween(s.points[first+1].IntervalStart, s.points[last].IntervalStart+1)
}

// seriesOf sorts the values of a channel into days. It adds up those outside the month, and the time without values.
func (e *export) seriesOf(c channel, decimals int) (s series, err error) {
	s.channel = c
	if s.points, s.isCounter, err = c.Readings(decimals); err == nil && !s.isCounter {
		s.points, err = c.Points(decimals)
	}
	if err != nil {
		return s, err
	}
	begins, ends := e.daysOf(c.meter)
	before, through := 0, 0 // the last points before the month, and in it
	var covered int64
	for i := 1; i < len(s.points); i++ {
		p := s.points[i]
		from, until := e.place(p, s.isCounter)
		if until <= begins {
			before = i
		}
		if until <= ends {
			through = i
		}
		if until <= begins || until > ends {
			continue
		}
		covered += e.onCalendar(p.MeasuredAt) - e.onCalendar(p.IntervalStart)
		if hasEnergy := p.Register > s.points[i-1].Register; hasEnergy && !e.status.counts(e.statusColumn, p.Quality) {
			s.hasSkips = true
			s.extend(stretch{until - dayMs, until, i, i})
			continue
		}
		s.extend(stretch{max(from, begins), until, i - 1, i})
	}
	e.countOutside(s, 0, before)
	e.countOutside(s, through, len(s.points)-1)
	if missing := ends - begins - covered; !s.isCounter && missing > 0 && len(s.stretches) > 0 {
		e.gaps = append(e.gaps, c.meter.Meter.Meter)
		e.missing += missing
	}
	return s, nil
}

func (s *series) extend(next stretch) {
	if n := len(s.stretches); n > 0 && s.stretches[n-1].until == next.until && s.stretches[n-1].last == next.first {
		s.stretches[n-1].last = next.last
		return
	}
	s.stretches = append(s.stretches, next)
}

// daysOf returns the midnights around the days of the month on which a meter counts.
func (r Request) daysOf(m Meter) (begins, ends int64) {
	begins, ends = max(r.begins(), startOfDay(m.CountsFrom)), r.Month.End()
	if m.Until != 0 {
		ends = min(ends, startOfDay(m.Until-1)+dayMs)
	}
	return begins, ends
}

func startOfDay(at int64) int64 { return at - at%dayMs }

// place returns the midnights around the days of a value. A value belongs to the day that has its middle. One for
// several days belongs to the month that has its middle, or for a counter to the day of its later reading.
func (e *export) place(p intervals.Point, isCounter bool) (from, until int64) {
	start, end := e.onCalendar(p.IntervalStart), e.onCalendar(p.MeasuredAt)
	middle := e.onCalendar((p.IntervalStart + p.MeasuredAt) / 2)
	if end-start <= longDay {
		return startOfDay(middle), startOfDay(middle) + dayMs
	}
	from, until = startOfDay(start), startOfDay(end-1)+dayMs
	switch {
	case isCounter:
	case middle < e.begins():
		until = min(until, e.begins())
	case middle < e.Month.End():
		until = min(until, e.Month.End())
	}
	return from, until
}

// countOutside adds the energy between two points to that of other months. A counter needs a reading beyond each
// end of the month, so its file may have one more day there.
func (e *export) countOutside(s series, first, last int) {
	isEdge := s.isCounter && last > first && len(s.stretches) > 0
	if isEdge && s.points[last].MeasuredAt-s.points[first].MeasuredAt <= longDay {
		return
	}
	e.outside.Add(&e.outside, s.energy(first, last))
}

// addCounters adds the reading at the end of each day. The planner compares them with the cluster's register.
func (e *export) addCounters(s series) {
	var list []Delivery
	for _, st := range s.stretches {
		list = append(list, Delivery{From: st.from, Until: st.until, Units: s.points[st.last].Register, IsCounter: true})
	}
	first, last := s.points[s.stretches[0].first], s.points[s.stretches[len(s.stretches)-1].last]
	c := run{
		meter: s.meter, first: first.Register, last: last.Register, step: s.Shortest(),
		from: e.onCalendar(first.MeasuredAt), until: e.onCalendar(last.MeasuredAt),
	}
	if e.startsInFile(c) {
		list[0].Previous, list[0].IsFirstReading = &c.first, true
	}
	e.file.Deliveries[s.meter.Meter.Meter] = list
}
