package evidence

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Relation is the way in which one column follows from the energy in another.
type Relation int

// The relations.
const (
	Unrelated Relation = iota
	Counter            // rises by the energy; it may begin again at zero
	Balance            // falls by the energy; it may be topped up
	PeriodSum          // has the energy of a longer period
	Copy               // has the same values
	Multiple           // has the values times a factor, such as a price
)

// Column has the values of one column.
type Column struct {
	Meters     map[string]Series
	Step       int64 // the usual distance between two values, in ms; 0 if it is unknown
	Resolution int64 // the step to which the values may be rounded
}

// NewColumn returns a column. The unit is the value of a whole number in the file.
func NewColumn(meters map[string]Series, step, unit int64) Column {
	const finest = KWh / 10_000 // Noise of floating point lies below it.
	resolution := max(unit, finest)
	for _, s := range meters {
		for i := 0; i < s.Count && resolution > finest; i++ {
			_, value := s.At(i)
			for resolution > finest && value%resolution != 0 {
				resolution /= 10
			}
		}
	}
	return Column{Meters: meters, Step: step, Resolution: resolution}
}

// Increases returns the energy between the readings of a register, at the time of the later one.
func (c Column) Increases() Column {
	meters := make(map[string]Series, len(c.Meters))
	for name, s := range c.Meters {
		meters[name] = Series{Count: max(s.Count-1, 0), At: func(i int) (ms, value int64) {
			_, before := s.At(i)
			ms, value = s.At(i + 1)
			if value < before {
				return ms, value // The register began again.
			}
			return ms, value - before
		}}
	}
	c.Meters = meters
	return c
}

// Add returns the sum of some columns, for each meter and time.
func Add(columns ...Column) Column {
	sum := Column{Meters: map[string]Series{}, Step: columns[0].Step}
	sums := map[string]map[int64]int64{}
	for _, c := range columns {
		sum.Resolution = max(sum.Resolution, c.Resolution)
		for name, s := range c.Meters {
			if sums[name] == nil {
				sums[name] = map[int64]int64{}
			}
			for i := range s.Count {
				at, value := s.At(i)
				sums[name][at] = Sum(sums[name][at], value)
			}
		}
	}
	for name, byTime := range sums {
		times := slices.Sorted(maps.Keys(byTime))
		sum.Meters[name] = Series{Count: len(times), At: func(i int) (ms, value int64) { return times[i], byTime[times[i]] }}
	}
	return sum
}

// AreTopUps reports whether a column has the amounts by which a balance rises, beside the energy by which it falls.
func AreTopUps(amounts, balance, energy Column, zone *time.Location) bool {
	bought := Column{Meters: map[string]Series{}, Resolution: energy.Resolution} // A top-up is not rounded.
	for name, s := range amounts.Meters {
		bought.Meters[name] = Series{Count: s.Count, At: func(i int) (ms, value int64) {
			ms, value = s.At(i)
			return ms, -value
		}}
	}
	without := Relate(balance, energy, zone)
	with := Relate(balance, Add(energy, bought), zone)
	return with.Relation == Balance && with.Checks > without.Checks && with.Breaks*2 < without.Breaks
}

// Finding is a relation that the values do not contradict, with the evidence for it.
type Finding struct {
	Relation Relation
	Checks   int     // comparisons that fit
	Exact    int     // those of them that fit to the last digit
	Breaks   int     // restarts, top-ups, and comparisons across missing rows
	Bits     float64 // chance gives these fits once in 2^Bits times
}

// Proven reports whether chance does not explain a finding, which is the best of some pairs of columns.
func (f Finding) Proven(pairs int) bool {
	const enough = 12
	return f.Checks > 1 && f.Bits >= enough+math.Log2(float64(max(pairs, 1)))
}

// Plausible reports whether a finding is more than a loose fit of a few values.
func (f Finding) Plausible() bool {
	const some = 8
	return f.Exact > 0 || f.Bits >= some
}

// Relate returns the relation in which a column most probably stands to the energy of intervals in another. If
// nothing can be compared, it returns a [Counter] without checks. The zone has the days of the file.
func Relate(derived, energy Column, zone *time.Location) Finding {
	var best Finding
	for _, h := range hypotheses(derived, energy, zone) {
		found := h.test(derived, energy)
		if found.Relation != Unrelated && (best.Relation == Unrelated || found.Bits > best.Bits) {
			best = found
		}
	}
	if best.Checks > 0 {
		return best
	}
	if found := relateByFactor(derived, energy); found.Relation != Unrelated {
		return found
	}
	return best
}

// relateByFactor tests whether a column is a multiple of another. The factor takes the evidence of one check.
func relateByFactor(derived, energy Column) Finding {
	factor := ratio(derived, energy)
	if factor <= 0 {
		return Finding{}
	}
	found := hypothesis{relation: Multiple, window: sameRow, factor: factor}.test(derived, energy)
	if found.Checks < 3 {
		return Finding{}
	}
	found.Bits -= found.Bits / float64(found.Checks)
	return found
}

// ratio returns the ratio of the first values of two columns that have the same rows, or 0.
func ratio(derived, energy Column) float64 {
	const sample = 50
	var above, below int64
	for name, s := range derived.Meters {
		other := energy.Meters[name]
		if other.Count != s.Count {
			return 0
		}
		for i := range min(s.Count, sample) {
			_, value := s.At(i)
			_, used := other.At(i)
			above = Sum(above, value)
			below = Sum(below, used)
		}
	}
	if below == 0 {
		return 0
	}
	return float64(above) / float64(below)
}

// hypotheses lists each relation with the times that a value can cover.
func hypotheses(derived, energy Column, zone *time.Location) []hypothesis {
	running := []window{sinceLast.closed(), sinceLast}
	periods := []window{calendar(zone, dayOf, 0), calendar(zone, dayOf, 1), calendar(zone, monthOf, 0), calendar(zone, monthOf, 1), wholeFile}
	if derived.Step != energy.Step { // The first row of a day may have the value of its end.
		running = append(running, untilNext, untilNext.closed())
		periods = append(periods, running...)
	}
	var list []hypothesis
	for _, w := range running {
		list = append(list, hypothesis{Counter, w, 1}, hypothesis{Balance, w, 1})
	}
	for _, w := range periods {
		list = append(list, hypothesis{PeriodSum, w, 1})
	}
	return append(list, hypothesis{Copy, sameRow, 1})
}

// window returns the times of the energy that belongs to one value of a series: from one until before the other.
type window func(s Series, i int) (from, to int64)

// The open ends of windows.
const (
	always  = math.MinInt64 / 4
	forever = math.MaxInt64 / 4
)

func sameRow(s Series, i int) (from, to int64) {
	from, _ = s.At(i)
	return from, from + 1
}

func wholeFile(Series, int) (from, to int64) { return always, forever }

var sinceLast window = func(s Series, i int) (from, to int64) {
	from = always
	if i > 0 {
		from, _ = s.At(i - 1)
	}
	to, _ = s.At(i)
	return from, to
}

var untilNext window = func(s Series, i int) (from, to int64) {
	to = forever
	if i+1 < s.Count {
		to, _ = s.At(i + 1)
	}
	from, _ = s.At(i)
	return from, to
}

// closed returns the window that has the energy at its end, and not that at its start.
func (w window) closed() window {
	return func(s Series, i int) (from, to int64) {
		from, to = w(s, i)
		return from + 1, to + 1
	}
}

// calendar returns the window of the period around each value. With a delay of 1 ms, midnight ends the period.
func calendar(zone *time.Location, period func(time.Time) (from, to time.Time), delay int64) window {
	return func(s Series, i int) (int64, int64) {
		at, _ := s.At(i)
		from, to := period(time.UnixMilli(at - delay).In(zone))
		return from.UnixMilli() + delay, to.UnixMilli() + delay
	}
}

func dayOf(at time.Time) (from, to time.Time) {
	from = time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, at.Location())
	return from, from.AddDate(0, 0, 1)
}

func monthOf(at time.Time) (from, to time.Time) {
	from = time.Date(at.Year(), at.Month(), 1, 0, 0, 0, 0, at.Location())
	return from, from.AddDate(0, 1, 0)
}
