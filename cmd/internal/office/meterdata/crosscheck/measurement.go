package crosscheck

import (
	"math"
	"math/bits"
	"slices"
	"sort"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// measurement has the values of a file for one meter, as a running sum in the units of its register.
type measurement struct {
	points   []intervals.Point // at least two
	doubts   []doubt           // in order of time
	capacity uint64
}

// doubt is a time without a measured value.
type doubt struct {
	from, to int64
	status   string // of the values; empty for a gap
}

func newMeasurement(series intervals.Series, meter api.Meter, counted []string) (measurement, error) {
	decimals, err := intake.Decimals(meter.Unit, meter.Decimals)
	if err != nil {
		return measurement{}, err
	}
	points, isRegister, err := series.Readings(decimals)
	if err == nil && !isRegister {
		points, err = series.Points(decimals)
	}
	if err != nil {
		return measurement{}, err
	}
	return measurement{points: points, doubts: doubtsIn(points, isRegister, counted), capacity: uint64(meter.Capacity)}, nil
}

// doubtsIn finds the gaps, and the values whose status is neither known as measured nor one of counted.
func doubtsIn(points []intervals.Point, isRegister bool, counted []string) (doubts []doubt) {
	known := map[string]bool{}
	isMeasured := func(status string) bool {
		if _, has := known[status]; !has {
			known[status] = status == "" || portalcsv.IsMeasured(status) || slices.Contains(counted, status)
		}
		return known[status]
	}
	for i, p := range points[1:] {
		before := points[i]
		if p.IntervalStart > before.MeasuredAt {
			doubts = append(doubts, doubt{from: before.MeasuredAt, to: p.IntervalStart})
		}
		switch {
		case !isMeasured(p.Quality):
			doubts = append(doubts, doubt{from: p.IntervalStart, to: p.MeasuredAt, status: p.Quality})
		case isRegister && !isMeasured(before.Quality): // the step from an estimated register is an estimate too
			doubts = append(doubts, doubt{from: p.IntervalStart, to: p.MeasuredAt, status: before.Quality})
		}
	}
	return doubts
}

func (m measurement) start() int64 { return m.points[0].MeasuredAt }
func (m measurement) end() int64   { return m.points[len(m.points)-1].MeasuredAt }

// omission returns the reason why the file has no measurement for all of a time, or nil if it has one.
func (m measurement) omission(from, to int64) *Omission {
	if from < m.start() || to > m.end() {
		return &Omission{Reason: OutsideFile, From: from, To: to}
	}
	later := m.doubtsAfter(from)
	if len(later) == 0 || later[0].from >= to {
		return nil
	}
	d := later[0]
	if d.status == "" {
		return &Omission{Reason: Gap, From: d.from, To: d.to}
	}
	return &Omission{Reason: Estimate, From: d.from, To: d.to, Status: d.status}
}

// unmeasured returns the most units that the meter can have counted in the gaps and estimates of a time.
func (m measurement) unmeasured(from, to int64) uint64 {
	var ms int64
	for _, d := range m.doubtsAfter(from) {
		if d.from >= to {
			break
		}
		ms += min(d.to, to) - max(d.from, from)
	}
	return min(oracle.MostUnits(m.capacity, ms, ms), math.MaxInt64) // it is added to other units
}

// doubtsAfter returns the doubts that end after a time.
func (m measurement) doubtsAfter(at int64) []doubt {
	return m.doubts[sort.Search(len(m.doubts), func(i int) bool { return m.doubts[i].to > at }):]
}

// position is the running sum at a time. Inside an interval it is known only within bounds.
type position struct{ least, byTime, most uint64 }

func (m measurement) at(at int64) position {
	next := sort.Search(len(m.points), func(i int) bool { return m.points[i].MeasuredAt > at })
	before := m.points[max(next-1, 0)]
	if next == 0 || next == len(m.points) || at <= m.points[next].IntervalStart {
		return position{before.Register, before.Register, before.Register}
	}
	after := m.points[next]
	units, length := after.Register-before.Register, after.MeasuredAt-after.IntervalStart
	elapsed := at - after.IntervalStart
	byTime := share(units, uint64(elapsed), uint64(length))
	least := units - min(units, oracle.MostUnits(m.capacity, length-elapsed, length))
	most := min(units, oracle.MostUnits(m.capacity, elapsed, length))
	return position{least: before.Register + min(least, byTime), byTime: before.Register + byTime, most: before.Register + max(most, byTime)}
}

// share returns n x part / whole, rounded down. The part must not exceed the whole.
func share(n, part, whole uint64) uint64 {
	high, low := bits.Mul64(n, part)
	result, _ := bits.Div64(high, low, whole)
	return result
}
