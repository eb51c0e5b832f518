package intake

import (
	"cmp"
	"math"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// adding puts late units into the readings of a plan, one after the other.
type adding struct {
	*Plan
	within   Bounds
	capacity uint64
	highest  uint64 // the largest register
	maxGapMs int64
	step     int64 // a new reading follows the last one after a multiple of it
	next     int   // the first reading that has no late units yet
}

// Add puts displaced units into the plan's readings, and missing ones if that is asked for, as far as the meter's capacity
// leaves room. The rest goes into further readings, up to the present. It sets what it has added in each difference.
// It adds nothing once a price series has begun, because the units would get the price of another time.
func (p *Plan) Add(differences []Difference, missing bool, m api.Meter, within Bounds, maxGapMs int64) {
	if within.TimeSetsPrice() {
		return
	}
	if m.Until != 0 {
		within.Latest = min(within.Latest, m.Until)
	}
	a := adding{Plan: p, within: within, capacity: uint64(m.Capacity), highest: cmp.Or(uint64(m.Highest), math.MaxUint64), maxGapMs: maxGapMs, step: max(m.IntervalMs, p.step)}
	for i := range differences {
		d := &differences[i]
		for isWanted := d.Finding == Displaced || d.Finding == Missing && missing; isWanted && d.Added < d.Units; {
			isOnly := a.next == len(p.Readings)
			if isOnly && !a.appendReading(d.Units-d.Added) {
				return
			}
			d.Added += a.fill(late{interval{period{d.From, d.To}, d.Units - d.Added}, isOnly})
		}
	}
}

// room returns the units that a meter can count in the active times of a period. The rules tolerate a fifth more, but
// oracles need not.
func (a *adding) room(from, elapsedMs int64) uint64 {
	return oracle.MostUnits(a.capacity, a.idle.activeMs(period{from, from + elapsedMs}), a.maxGapMs) / 6 * 5
}

// before returns the reading before the next one.
func (a *adding) before() narrow.Mark {
	if a.next == 0 {
		return *a.Mark
	}
	r := a.Readings[a.next-1]
	return narrow.Mark{Register: r.Register, MeasuredAt: r.MeasuredAt}
}

// appendReading appends a reading without growth, just late enough to have room for some units. It reports whether there
// is a time for one.
func (a *adding) appendReading(units uint64) bool {
	last := a.before()
	elapsed := a.step * max(1, (a.within.Oldest-last.MeasuredAt+a.step-1)/a.step)
	for a.room(last.MeasuredAt, elapsed) < units && elapsed+a.step <= min(a.maxGapMs, a.within.Latest-last.MeasuredAt) {
		elapsed += a.step
	}
	if last.MeasuredAt+elapsed > a.within.Latest || a.room(last.MeasuredAt, elapsed) == 0 || last.Register >= a.highest {
		return false
	}
	a.Readings = append(a.Readings, Reading{Register: last.Register, MeasuredAt: last.MeasuredAt + elapsed})
	return true
}

// fill adds as many of the late units to the next reading as it has room for, and returns their number.
func (a *adding) fill(l late) uint64 {
	before, r := a.before(), &a.Readings[a.next]
	unused := minus(a.room(before.MeasuredAt, r.MeasuredAt-before.MeasuredAt), r.Register-before.Register)
	l.units = min(l.units, mostLate, unused, minus(a.highest, a.Readings[len(a.Readings)-1].Register))
	if l.units > 0 {
		r.Quality = l.String()
		for i := a.next; i < len(a.Readings); i++ {
			a.Readings[i].Register += l.units
		}
	}
	a.next++
	return l.units
}
