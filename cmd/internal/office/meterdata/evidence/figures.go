package evidence

import (
	"math"
	"time"
)

// Series gives access to the values of one meter in one column, in order of time.
type Series struct {
	Count int
	At    func(i int) (ms, value int64)
}

// KWh is a kilowatt-hour in the unit of the values.
const KWh = 1_000_000

// Figures are the facts about the values of one column, for all its meters.
type Figures struct {
	Values, Rises, Falls int
	Lowest, Highest      int64
	Counted              int64 // the energy if the values are readings: all rises, and the first value after a restart
	Span                 int64 // ms from the first to the last value, over all meters

	creeps      int // rises by a small part of the value
	repeats     int // of a value other than zero
	odd         int // values that are not round
	outages     int // returns from zero to the height before it
	newDays     int // falls from one day to the next
	newMonths   int // those of them from one month to the next
	afterNewDay int64
	biggestRise int64
	course      course
}

// isRound reports whether a value is a multiple of 50 Wh, or less than the step of a usual register.
func isRound(value int64) bool { return value%(KWh/20) == 0 || value < KWh/1000 }

// Add counts the values of one meter. The zone has the days of the file.
func (f *Figures) Add(s Series, zone *time.Location) {
	var start, then, before, aboveZero int64
	for i := range s.Count {
		now, value := s.At(i)
		f.addValue(value)
		switch {
		case i == 0:
			start = now
		case value > before:
			f.addRise(before, value)
		case value < before:
			f.Falls++
			f.addRestart(time.UnixMilli(then).In(zone), time.UnixMilli(now).In(zone), value)
		case value != 0:
			f.repeats++
		}
		if value > 0 {
			if aboveZero > 0 {
				f.course.add(aboveZero, value)
			}
			if before <= 0 && aboveZero > SmallValue && isSmallStep(aboveZero, value) {
				f.outages++
			}
			aboveZero = value
		}
		then, before = now, value
	}
	f.Span = Sum(f.Span, then-start)
}

func (f *Figures) addValue(value int64) {
	if f.Values == 0 {
		f.Lowest = value
	}
	f.Values++
	f.Lowest = min(f.Lowest, value)
	f.Highest = max(f.Highest, value)
	if !isRound(value) {
		f.odd++
	}
}

func (f *Figures) addRise(before, value int64) {
	rise := Sum(value, -before)
	f.Rises++
	f.Counted = Sum(f.Counted, rise)
	f.biggestRise = max(f.biggestRise, rise)
	if rise <= before/smallPart {
		f.creeps++
	}
}

func (f *Figures) addRestart(then, now time.Time, value int64) {
	if then.YearDay() == now.YearDay() {
		return
	}
	f.newDays++
	f.afterNewDay = max(f.afterNewDay, value)
	f.Counted = Sum(f.Counted, value)
	if then.Month() != now.Month() {
		f.newMonths++
	}
}

// IsZero reports whether all values are zero. Every reading of them gives the same energy.
func (f Figures) IsZero() bool { return f.Lowest == 0 && f.Highest == 0 }

// Varies reports whether a value differs from the one before it.
func (f Figures) Varies() bool { return f.Rises+f.Falls > 0 }

// Creeps reports whether the values are large against their rises, or have none. A few new meters may be among them.
func (f Figures) Creeps() bool { return f.creeps*5 >= f.Rises*4 }

// HardlyMoves reports whether the steps are too small for a real use.
func (f Figures) HardlyMoves() bool { return f.course.hardlyMoves() }

// IsLevel reports whether the values stay near one height, as those of a balance or a voltage do.
func (f Figures) IsLevel() bool { return f.Lowest > 0 && f.Highest-f.Lowest <= f.Lowest }

// MostlyRepeats reports whether most values are the same as the one before, as the sum of a day is in each of its rows.
func (f Figures) MostlyRepeats() bool { return f.repeats*2 > f.Values }

// Sum adds two numbers without an overflow.
func Sum(a, b int64) int64 {
	switch {
	case b > 0 && a > math.MaxInt64-b:
		return math.MaxInt64
	case b < 0 && a < math.MinInt64-b:
		return math.MinInt64
	}
	return a + b
}

// Watts converts energy to average power.
func Watts(energy, ms int64) int64 {
	const perUnit = 3600 // W x ms
	if ms <= 0 {
		return 0
	}
	if energy > math.MaxInt64/perUnit {
		return energy / ms * perUnit
	}
	return energy * perUnit / ms
}
