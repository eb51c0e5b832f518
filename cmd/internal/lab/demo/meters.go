package demo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/households"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// meter is a meter with the readings that it will send.
type meter struct {
	preset        genesis.MarketPreset // of its market
	id            string
	provider      string
	payer         string
	capacity      uint64 // steps of the register per hour, which are watts for energy
	points        []intervals.Point
	implausible   *households.ImplausibleReading // sent instead of the true reading at implausibleAt
	implausibleAt int

	// Only meters with a past have these times, in unix ms: the meter sends nothing from silent on, and
	// was replaced at swapped by one whose register began at 0. 0 means never.
	silent, swapped int64
}

func (m *meter) market() string { return m.preset.Market.Market }

// latitudeMilli is where the generated homes are: 48 degrees north, with times in UTC.
const latitudeMilli = 48_000

// Hours in which no PV plant can feed in there, at any time of the year. They are the night of the example policy.
const (
	nightFrom = 22
	nightTo   = 3
)

// allMeters returns the meters of all markets.
func (c Config) allMeters(now time.Time) ([]*meter, error) {
	if c.Days > 0 {
		return c.metersWithPast(now)
	}
	meters, err := c.meters(now)
	return append(c.loadMeters(now, func(time.Duration) int { return c.rounds() }), meters...), err
}

// meters takes the readings of the market energy from the input file or generates them.
func (c Config) meters(now time.Time) ([]*meter, error) {
	if c.Input != nil {
		return c.fileMeters(now)
	}
	out, series, err := c.energyMeters(now.UTC().Truncate(interval).Add(-time.Duration(c.rounds())*interval), c.rounds())
	addImplausible(out, series)
	return out, err
}

// energyMeters generates households and PV plants with so many intervals. It returns their meters and their data.
func (c Config) energyMeters(start time.Time, count int) (out []*meter, series []households.Series, err error) {
	series, err = households.Generate(c.Seed, households.Config{
		Households: c.Households, PV: c.PV, Start: start, Interval: interval, Count: count, LatitudeMilli: latitudeMilli,
	})
	for _, s := range series {
		m := newMeter(energy, s.Meter, gridCoop, cityUtility, s.CapacityW)
		m.points = s.Points
		if s.Kind == households.PV {
			m.provider, m.payer = sunCoop, greenFund
		}
		out = append(out, m)
	}
	return out, series, err
}

// implausibleAfter is the largest number of true readings before an implausible one, if every
// reading is possible. In a long run, people need not wait for it.
const implausibleAfter = 25

// addImplausible replaces one reading of a PV plant, and lets the counter of a household jump.
func addImplausible(meters []*meter, all []households.Series) {
	lied := map[households.Kind]bool{}
	for i, s := range all {
		n := len(s.Points)
		for k := 0; k < n && !lied[s.Kind]; k++ {
			at := (min(n/3, implausibleAfter) + k) % n // the first possible one after these, else before
			lie, ok := s.Overload(at)
			if s.Kind == households.PV {
				lie, ok = s.FeedInAtNight(at)
				ok = ok && inNight(lie.Point.MeasuredAt)
			}
			if ok {
				lied[s.Kind] = true
				meters[i].replaceReading(lie)
				if s.Kind != households.PV {
					meters[i].keepJump()
				}
			}
		}
	}
}

// clockError is the error of a meter's clock for which the agents allow.
const clockError = 5 * time.Minute

// inNight reports whether the interval that ends at this time lies in the night for certain.
func inNight(at int64) bool {
	end := time.UnixMilli(at).UTC().Add(clockError)
	start := end.Add(-interval - 2*clockError)
	dark := func(t time.Time) bool { return t.Hour() >= nightFrom || t.Hour() < nightTo }
	return dark(start) && dark(end.Add(-time.Millisecond))
}

func (m *meter) replaceReading(lie households.ImplausibleReading) {
	for i, p := range m.points {
		if p.MeasuredAt == lie.Point.MeasuredAt {
			m.implausible, m.implausibleAt = &lie, i
		}
	}
}

// keepJump raises all readings after the implausible one, as a faulty counter does. The oracles
// exclude the jump when the next reading confirms it.
func (m *meter) keepJump() {
	m.points = slices.Clone(m.points)
	for i := m.implausibleAt + 1; i < len(m.points); i++ {
		m.points[i].Register += m.implausible.Point.Register - m.implausible.TrueRegister
	}
}

// fileMeters takes the newest readings of each meter of the input. Their times are
// shifted so that the newest of all is now.
func (c Config) fileMeters(now time.Time) ([]*meter, error) {
	c.Input.ShiftTime(now.UnixMilli() - c.Input.Summary.To)
	points, err := c.Input.Points(intervals.DefaultDecimals)
	if err != nil {
		return nil, fmt.Errorf("reading the input: %w", err)
	}
	known := map[string]intervals.MeterSummary{}
	for _, m := range c.Input.Summary.Meters {
		known[m.ID] = m
	}
	byID := map[string]*meter{}
	var out []*meter
	for _, p := range points {
		if p.MeasuredAt < now.Add(-maxAge).UnixMilli() {
			continue
		}
		m := byID[p.Meter]
		if m == nil {
			m = newMeter(energy, p.Meter, gridCoop, cityUtility, max(2*known[p.Meter].PeakW, 1_000))
			if known[p.Meter].Direction == intervals.Export || strings.Contains(p.Meter, "pv") || strings.Contains(p.Meter, "solar") {
				m.provider, m.payer = sunCoop, greenFund
			}
			byID[p.Meter] = m
			out = append(out, m)
		}
		m.points = append(m.points, p)
	}
	for i, m := range out {
		m.points = m.points[max(0, len(m.points)-c.rounds()-1):]
		if i == 0 && len(m.points) > 4 {
			lie, _ := households.Series{CapacityW: m.capacity, Points: m.points}.Overload(len(m.points) / 2) // it has this interval
			m.replaceReading(lie)
			m.keepJump()
		}
	}
	return out, nil
}
