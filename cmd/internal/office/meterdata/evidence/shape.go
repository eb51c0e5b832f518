package evidence

import "time"

// Shape is the meaning that the values of one column prove.
type Shape int

// The shapes.
const (
	Unclear       Shape = iota // intervals or a register
	Intervals                  // energy of each interval
	Register                   // readings of a running total
	DailyRegister              // a register that begins at zero every day
	FlatRate                   // zeros, or a sample that was typed by hand: intervals, unless the file has registers too
	Falling                    // intervals, or a balance
)

// IsRegister reports whether the shape is that of a register.
func (s Shape) IsRegister() bool { return s == Register || s == DailyRegister }

// Hints are the facts about a column beside its values.
type Hints struct {
	Register  bool // its title names a register
	Usage     bool // its title names the use of energy
	Daily     bool // its title names a day
	Balance   bool // its title names a balance
	Energy    bool // its title names energy or its flow
	Foreign   bool // its title has an unknown word, which may change the meaning of the others
	Edges     bool // the rows have the start and the end of an interval
	NamedEdge bool // the title of the time names one of them
	EndLabels bool // the options say that each time ends an interval
	NoUnit    bool // the values may be in another unit than kWh

	Step  int64 // the usual distance between two values, in ms; 0 if it is unknown
	Power int64 // the median of the average powers in W, if the values are intervals
}

// NamesOnlyEnergy reports whether the title rules out a balance.
func (h Hints) NamesOnlyEnergy() bool { return h.Energy && !h.Foreign }

// Average powers in W.
const (
	LeastHome = 30
	MostHome  = 50_000
	MostSite  = 1_000_000 // of any meter that the user has not confirmed

	usualHome = 2_500 // over many hours
	busyHome  = 5_000
)

// Numbers of steps in one direction. Chance gives someSteps in one of 24 short files, and never manySteps.
const (
	someSteps = 3
	manySteps = 10
)

// SmallValue is a height that a register passes on its first days.
const SmallValue = 5 * KWh / 2

// Judge returns the shape of a column. It tests each reading alone: one that is possible is the result, and two or
// none are a question.
func (f Figures) Judge(h Hints) Shape {
	intervals, register := f.canBeIntervals(h), f.canBeRegister(h)
	switch {
	case f.canBeBalance(h):
		return Falling
	case register && !intervals && f.isDailyRegister(h):
		return DailyRegister
	case register && !intervals:
		return Register
	case f.IsZero():
		return FlatRate
	case intervals && !register:
		return Intervals
	case f.isSample(h):
		return FlatRate
	}
	return Unclear
}

// canBeIntervals reports whether titles and numbers allow the energy of intervals.
func (f Figures) canBeIntervals(h Hints) bool {
	switch {
	case f.isDailyRegister(h):
		return false
	case h.Register && h.Edges && !f.Creeps(): // The titles contradict each other.
		return true
	case h.Register:
		return f.fluctuates()
	}
	return !f.isTooLarge(h)
}

// canBeRegister reports whether titles and numbers allow the readings of a register.
func (f Figures) canBeRegister(h Hints) bool {
	isHigh := f.Highest > SmallValue
	switch {
	case f.Falls == 0 && f.Lowest >= 0:
		return !f.isNamedUse(h)
	case f.isDailyRegister(h), f.course.rises > someSteps && f.course.rises > manySteps*f.course.falls:
		return true
	case h.Register:
		return f.Rises > 4*f.Falls || f.course.climbs() || f.course.hardlyMoves()
	case h.Usage || h.Edges: // These titles outweigh a few small steps, and the steady load of a home.
		keepsRising := f.course.small >= someSteps || !h.Usage && f.fallsOnlyInOutages()
		return isHigh && (f.course.creepsUp() && keepsRising || f.course.hardlyMoves() && h.Power > usualHome)
	case f.Restarts(h.Step) && f.Rises >= 2*f.Falls:
		return true
	}
	return isHigh && (f.course.climbs() || f.course.hardlyMoves())
}

// fallsOnlyInOutages reports whether the values fall, and return to their height each time.
func (f Figures) fallsOnlyInOutages() bool { return f.outages > 0 && f.Falls == f.outages }

// canBeBalance reports whether titles and numbers allow a prepaid credit.
func (f Figures) canBeBalance(h Hints) bool {
	mostlyFalls := f.Falls > someSteps && f.Falls > 4*f.Rises
	switch {
	case f.Falls == 0, f.Lowest < 0 && !f.course.sinks():
		return false
	case h.Balance:
		return f.Falls >= f.Rises || !f.fluctuates()
	case h.NamesOnlyEnergy(): // The values of a solar roof fall all afternoon.
		return false
	case h.Usage:
		return mostlyFalls && f.Falls >= manySteps && f.course.sinks()
	case h.Edges:
		return mostlyFalls && f.course.sinks()
	case h.Energy && !f.course.sinks():
		return false
	}
	return mostlyFalls || f.Highest > SmallValue && f.course.sinks()
}

// fluctuates reports whether the values fall again and again.
func (f Figures) fluctuates() bool { return f.Falls >= someSteps && f.Rises < 2*f.Falls }

// isNamedUse reports whether the titles name intervals, and values that never fall are plausible as such.
func (f Figures) isNamedUse(h Hints) bool {
	isNamed := h.Usage || h.Edges || h.EndLabels
	switch {
	case h.Register, h.Daily && f.isDailyRegister(h), !isNamed && !h.NamedEdge:
		return false
	case f.Rises+f.repeats == 0: // Each meter has one value.
		return h.Usage || h.Edges || h.NamedEdge
	case f.Rises == 0:
		return isNamed && f.Highest <= SmallValue || h.Usage && f.odd == 0 && h.Power <= usualHome
	case !h.Usage && !h.Edges && !h.NamedEdge:
		return false
	case f.Creeps():
		return f.Highest <= SmallValue
	}
	return f.Rises <= someSteps || h.Usage && f.odd == 0 && f.Highest <= 2*SmallValue && f.Rises < manySteps
}

// isSample reports whether the values are those that people type to try the program: one or two different small, round
// values, or a 1 without a unit in each row. Scripts for earlier releases have such files.
func (f Figures) isSample(h Hints) bool {
	if h.Register || f.odd > 0 || f.Falls > 0 || f.Highest > SmallValue {
		return false
	}
	return f.repeats == 0 && f.Rises <= 1 || h.NoUnit && f.Lowest == KWh && f.Highest == KWh
}

// isTooLarge reports whether the values are too large and too steady for intervals.
func (f Figures) isTooLarge(h Hints) bool {
	asRegister := Watts(f.Counted, f.Span)
	tinySteps := asRegister < h.Power/tinyPart
	switch {
	case f.Falls > 0:
		return h.Power > MostSite && f.Rises > 2*manySteps*f.Falls
	case h.Power > MostSite && tinySteps:
		return f.Rises > 0 || !h.NoUnit
	case !f.Creeps():
		return false
	case h.Power > MostHome && tinySteps:
		return f.Rises >= someSteps
	case h.Usage || h.Edges:
		return false
	}
	return f.Rises >= manySteps && h.Power > busyHome && asRegister >= LeastHome
}

// Restarts reports whether the values only fall when a day or a month begins, as those of a register of that period do.
// A register that was exchanged at midnight shows far more than the file's energy before. One that was offline returns
// to its height.
func (f Figures) Restarts(step int64) bool {
	const timesBefore = 20
	restarts := 0
	if isPartOfDay(step) {
		restarts = f.newDays
	} else if step < (14 * 24 * time.Hour).Milliseconds() {
		restarts = f.newMonths
	}
	if f.Falls != restarts || f.Falls <= 2*f.outages {
		return false
	}
	return f.Highest/timesBefore <= f.Counted && f.afterNewDay <= 2*f.biggestRise
}

func isPartOfDay(step int64) bool { return step < (12 * time.Hour).Milliseconds() }

// isDailyRegister reports whether the values rise all day long, and begin again each night.
func (f Figures) isDailyRegister(h Hints) bool {
	if h.Edges || !isPartOfDay(h.Step) || f.Lowest < 0 {
		return false
	}
	if f.Falls == 0 {
		return h.Daily && !h.Register && f.Rises > 0
	}
	return f.Restarts(h.Step) && f.Rises > 4*f.Falls && f.Values > 12*f.Falls
}

// RisesByChance reports whether chance explains the rises of one of many columns of intervals.
func (f Figures) RisesByChance(columns int) bool {
	const rarity = 24
	orders := 1 // in which the values can stand
	for n := 2; n <= f.Rises+1-f.Falls; n++ {
		if orders *= n; orders > rarity*columns {
			return false
		}
	}
	return true
}
