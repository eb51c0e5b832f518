package evidence

import (
	"maps"
	"math"
	"slices"
)

// hypothesis is one way in which a column may follow from another.
type hypothesis struct {
	relation Relation
	window   window
	factor   float64
}

// test compares the two columns, meter by meter. One comparison in ten may fail, since exports have wrong values.
func (h hypothesis) test(derived, energy Column) Finding {
	t := trial{hypothesis: h, derived: derived, energy: energy, found: Finding{Relation: h.relation}}
	for _, name := range slices.Sorted(maps.Keys(derived.Meters)) {
		s, used := derived.Meters[name], &cursor{Series: energy.Meters[name], step: energy.Step}
		switch {
		case used.Count == 0 && s.Count > 1:
			return Finding{} // Only this column has the meter.
		case h.relation == Counter || h.relation == Balance:
			t.follow(s, used)
		default:
			t.compare(s, used)
		}
		if t.isLost() {
			return Finding{}
		}
	}
	if !t.holds() {
		return Finding{}
	}
	return t.found
}

// trial is the state of one test.
type trial struct {
	hypothesis
	derived, energy Column

	found         Finding
	misses        int
	windows, rows int // that sums were compared with
}

// isLost reports whether it is pointless to go on.
func (t *trial) isLost() bool {
	const patience = 3
	return t.misses > t.found.Checks+patience || t.found.Breaks > 2*t.found.Checks+4*patience
}

func (t *trial) holds() bool {
	checks := t.found.Checks
	switch {
	case t.misses*9 > checks, t.found.Breaks > checks:
		return false
	case t.relation == PeriodSum:
		return checks > 0 && t.rows > t.windows
	}
	return checks > 0 || t.relation == Counter
}

// follow compares the changes of a counter or a balance with the energy. Small changes add up until they are large
// against the rounding.
func (t *trial) follow(s Series, used *cursor) {
	if s.Count == 0 {
		return
	}
	_, anchor := s.At(0)
	first := used.take(t.window(s, 0))
	before, since := anchor, amount{}
	for i := 1; i < s.Count && !t.isLost(); i++ {
		_, value := s.At(i)
		last := used.take(t.window(s, i))
		since.add(last)
		change := value - anchor
		if t.relation == Balance {
			change = -change
		}
		if i == 1 && t.relation == Counter && t.isExact(anchor, first) && t.isExact(change, since) {
			t.check(anchor, first) // The counter begins at zero.
		}
		switch {
		case !t.fits(change, since):
			t.fail(t.isBreak(before, value, last) || since.incomplete && change > since.energy)
		case t.isExact(change, since), t.weight(since) >= 2, i == s.Count-1:
			t.check(change, since)
		default:
			before = value
			continue
		}
		anchor, before, since = value, value, amount{}
	}
}

// isBreak reports whether a counter began again, or a balance was topped up or ran out.
func (t *trial) isBreak(before, value int64, last amount) bool {
	if t.relation == Balance {
		return value > before || value == 0
	}
	return t.fits(value, last) || value < before && value < last.energy
}

// compare compares each value with the energy in its window.
func (t *trial) compare(s Series, used *cursor) {
	var within amount
	end := int64(always)
	for i := 0; i < s.Count && !t.isLost(); i++ {
		_, value := s.At(i)
		from, to := t.window(s, i)
		isNew := to != end
		if isNew {
			within = used.take(from, to)
			within.energy = int64(float64(within.energy) * t.factor)
			end = to
			t.windows++
			t.rows += within.rows
		}
		switch {
		case !t.fits(value, within):
			isCut := t.relation == PeriodSum && within.incomplete && within.rows > 0 && value > within.energy
			if isNew {
				t.fail(isCut)
			} else if _, before := s.At(i - 1); !isCut || value != before { // A period has only one sum.
				t.fail(false)
			}
		case isNew:
			t.check(value, within)
		}
	}
}

func (t *trial) fail(excused bool) {
	if excused {
		t.found.Breaks++
	} else {
		t.misses++
	}
}

// check counts a comparison that fits, unless the energy is lost in the rounding.
func (t *trial) check(value int64, a amount) {
	bits := t.weight(a)
	if t.isExact(value, a) {
		t.found.Exact++
		bits = 1 + math.Log2(float64(a.energy)/float64(min(t.derived.Resolution, t.energy.Resolution)))
	}
	if bits >= 1 {
		t.found.Checks++
		t.found.Bits += bits
	}
}

func (t *trial) isExact(value int64, a amount) bool {
	const noise = 20 // of floating point
	return a.energy > noise && distance(value, a.energy) <= noise
}

func (t *trial) fits(value int64, a amount) bool { return distance(value, a.energy) <= t.tolerance(a) }

// weight returns the evidence of a fit within the tolerance, in bits.
func (t *trial) weight(a amount) float64 {
	return math.Log2(math.Abs(float64(a.energy)) / (2 * t.tolerance(a)))
}

// tolerance returns the difference that the rounding of both columns explains. A meter also reads its register and
// its intervals at slightly different times.
func (t *trial) tolerance(a amount) float64 {
	rounding := float64(t.energy.Resolution) * t.factor * min(float64(a.rows)/2, math.Sqrt(float64(a.rows)))
	energy := math.Abs(float64(a.energy))
	switch t.relation {
	case Counter, Balance:
		return float64(t.derived.Resolution) + rounding + energy/20
	case Copy:
		return float64(t.derived.Resolution)/2 + rounding
	default:
		return float64(t.derived.Resolution) + rounding + energy/200
	}
}

func distance(a, b int64) float64 { return math.Abs(float64(a) - float64(b)) }

// amount is the energy in a window.
type amount struct {
	energy     int64
	rows       int
	incomplete bool // the window has room for more rows
}

func (a *amount) add(other amount) {
	a.energy = Sum(a.energy, other.energy)
	a.rows += other.rows
	a.incomplete = a.incomplete || other.incomplete
}

// cursor reads the energy of one meter, window after window.
type cursor struct {
	Series
	step int64
	next int
}

func (c *cursor) take(from, to int64) (a amount) {
	for ; c.next < c.Count; c.next++ {
		at, value := c.At(c.next)
		if at >= to {
			break
		}
		if at >= from {
			a.energy = Sum(a.energy, value)
			a.rows++
		}
	}
	a.incomplete = c.step > 0 && int64(a.rows)*c.step+c.step/2 < to-from
	return a
}
