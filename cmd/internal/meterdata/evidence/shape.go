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
	FlatRate                   // intervals, unless the file has registers too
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
	Edges     bool // the rows have the start and the end of an interval
	NamedEdge bool // the title of the time names one of them
	NoUnit    bool // the values may be in another unit than kWh

	Step  int64 // the usual distance between two values, in ms; 0 if it is unknown
	Power int64 // the median of the average powers in W, if the values are intervals
}

// Average powers in W.
const (
	LeastHome = 30
	MostHome  = 50_000
	MostSite  = 1_000_000 // of any meter that the user has not confirmed

	busyHome = 5_000 // over many hours
)

// Numbers of rises without a fall. Chance gives someRises in one of 24 short files, and never manyRises.
const (
	someRises = 3
	manyRises = 10
)

// SmallValue is the highest flat rate. A register passes it on its first days.
const SmallValue = 5 * KWh / 2

// Judge returns the shape of a column.
func (f Figures) Judge(h Hints) Shape {
	switch {
	case f.Lowest < 0:
		return Intervals
	case f.Falls == 0 && h.Register && (!h.Edges || f.Creeps()):
		return Register
	case f.isDailyRegister(h):
		return DailyRegister
	case f.Falls > 0:
		return f.judgeFalling(h)
	case f.IsZero():
		return FlatRate
	case f.excludesIntervals(h):
		return Register
	case f.agreesWithTitles(h):
		return Intervals
	case f.isFlatRate():
		return FlatRate
	}
	return Unclear
}

// isFlatRate reports whether the values are small and round, and repeat or are only two.
func (f Figures) isFlatRate() bool {
	return f.odd == 0 && f.Highest <= SmallValue && (f.Rises == 0 || f.Rises == 1 && f.repeats == 0)
}

// Restarts reports whether the values only fall when a day or a month begins, as those of a register of that period do.
// A register that was exchanged at midnight shows far more than the file's energy before.
func (f Figures) Restarts(step int64) bool {
	const timesBefore = 20
	restarts := 0
	if isPartOfDay(step) {
		restarts = f.newDays
	} else if step < (14 * 24 * time.Hour).Milliseconds() {
		restarts = f.newMonths
	}
	return f.Falls > 0 && f.Falls == restarts && f.Highest/timesBefore <= f.Counted && f.afterNewDay <= 2*f.biggestRise
}

func isPartOfDay(step int64) bool { return step < (12 * time.Hour).Milliseconds() }

// isDailyRegister reports whether the values rise all day long, and begin again each night.
func (f Figures) isDailyRegister(h Hints) bool {
	if h.Edges || !isPartOfDay(h.Step) {
		return false
	}
	if f.Falls == 0 {
		return h.Daily && f.Rises > 0
	}
	return f.Restarts(h.Step) && f.Rises > 4*f.Falls && f.Values > 12*f.Falls
}

// excludesIntervals reports whether values that never fall are too large and too steady for intervals.
func (f Figures) excludesIntervals(h Hints) bool {
	asRegister := Watts(f.Counted, f.Span)
	tinySteps := asRegister < h.Power/100
	switch {
	case h.Power > MostSite && tinySteps:
		return f.Rises > 0 || !h.NoUnit
	case !f.Creeps():
		return false
	case h.Power > MostHome && tinySteps:
		return f.Rises >= someRises
	case h.Usage || h.Edges:
		return false
	}
	return f.Rises >= manyRises && h.Power > busyHome && asRegister >= LeastHome
}

// agreesWithTitles reports whether the titles name intervals, and values that never fall do not contradict them.
func (f Figures) agreesWithTitles(h Hints) bool {
	switch {
	case h.Register, !h.Usage && !h.Edges && !h.NamedEdge:
		return false
	case f.Rises+f.repeats == 0: // Each meter has one value.
		return true
	case f.Creeps() && f.Highest <= SmallValue:
		return true
	case f.Rises == 0:
		return f.odd == 0 && h.Usage && h.Power <= busyHome
	case f.Creeps():
		return false
	case h.Usage:
		return f.Rises < manyRises
	}
	return f.Rises <= someRises
}

// judgeFalling judges values that fall at least once.
func (f Figures) judgeFalling(h Hints) Shape {
	switch {
	case h.Register && f.Rises > 4*f.Falls && !h.Edges, h.Power > MostSite && f.Rises > 20*f.Falls:
		return Register // The meter was exchanged, or single values are wrong.
	case f.mayBeBalance(h):
		return Falling
	case h.Register && f.Falls == 1, f.Rises >= manyRises && f.Rises > 10*f.Falls && (!h.Edges || f.Creeps()):
		return Unclear
	case h.Usage:
		return Intervals
	case f.Restarts(h.Step) && f.Rises >= 2*f.Falls, f.mayBeExchanged() && !h.Edges:
		return Unclear
	}
	return Intervals
}

// mayBeExchanged reports whether the values behave like those of a register, but for deep falls.
func (f Figures) mayBeExchanged() bool {
	steady := f.creeps + f.oddRepeats
	return f.drops == f.Falls && steady >= f.Falls && f.Highest > SmallValue
}

// mayBeBalance reports whether the values fall in small steps, and rarely rise.
func (f Figures) mayBeBalance(h Hints) bool {
	const someFalls = 5
	if h.Balance {
		return f.Falls >= f.Rises
	}
	return !h.Usage && f.Falls >= someFalls && f.Falls > 4*f.Rises && f.slides*4 >= f.Falls*3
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
