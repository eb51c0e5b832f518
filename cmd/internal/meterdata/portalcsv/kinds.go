package portalcsv

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// figures are the facts about the values of one column in order of time, for all its meters.
// Sums are in millionths of a kWh or W, and only serve to judge magnitudes.
type figures struct {
	values, rises, falls int
	restarts             int   // falls from one day to the next
	afterRestart         int64 // the highest value after such a fall
	growth, counted      int64 // last less first value, and the sum of all rises
	span                 int64 // ms from the first to the last value, over all meters
	biggestStep, lowest  int64
	negative, positive   int64 // sums of each sign
	deepest, highest     int64
	deepestByDay         int64 // from 9 to 16 o'clock, when an inverter does not rest
	highestByNight       int64 // from 23 to 3 o'clock, when no inverter produces
	idle                 int   // values of zero or less
}

func (f *figures) add(s *stream, zone *time.Location) {
	for i, e := range s.entries {
		value := e.number.Micros()
		f.values++
		if f.values == 1 {
			f.lowest = value
		}
		f.lowest = min(f.lowest, value)
		if value > 0 {
			f.positive, f.highest = saturated(f.positive, value), max(f.highest, value)
			if hour := time.UnixMilli(e.label()).In(zone).Hour(); hour >= 23 || hour < 3 {
				f.highestByNight = max(f.highestByNight, value)
			}
		} else {
			f.negative, f.deepest = saturated(f.negative, value), min(f.deepest, value)
			f.idle++
			if hour := time.UnixMilli(e.label()).In(zone).Hour(); value < 0 && hour >= 9 && hour < 16 {
				f.deepestByDay = min(f.deepestByDay, value)
			}
		}
		if i == 0 {
			continue
		}
		before := s.entries[i-1]
		step := value - before.number.Micros()
		f.biggestStep = max(f.biggestStep, step)
		switch {
		case step > 0:
			f.rises++
			f.counted = saturated(f.counted, step)
		case step < 0:
			f.falls++
			if time.UnixMilli(e.label()).In(zone).YearDay() != time.UnixMilli(before.label()).In(zone).YearDay() {
				f.restarts++
				f.afterRestart = max(f.afterRestart, value)
				f.counted = saturated(f.counted, value)
			}
		}
	}
	if n := len(s.entries); n > 0 {
		first, last := s.entries[0], s.entries[n-1]
		f.growth = saturated(f.growth, last.number.Micros()-first.number.Micros())
		f.span = saturated(f.span, last.label()-first.label())
	}
}

// saturated adds two numbers without an overflow.
func saturated(a, b int64) int64 {
	switch {
	case b > 0 && a > math.MaxInt64-b:
		return math.MaxInt64
	case b < 0 && a < math.MinInt64-b:
		return math.MinInt64
	}
	return a + b
}

// watts converts energy in millionths of a kWh to average power.
func watts(micros, ms int64) int64 {
	const perMicro = 3600 // W x ms
	if ms <= 0 {
		return 0
	}
	if micros > math.MaxInt64/perMicro {
		return micros / ms * perMicro
	}
	return micros * perMicro / ms
}

// verdict is the result of judging the figures of a column.
type verdict int

const (
	isInterval verdict = iota
	isRegister
	isDailyRegister // begins at zero every day
	isUnclear
)

// Average powers of homes and small plants, in W.
const (
	leastHome   = 30
	mostHome    = 50_000
	mostAverage = 5_000 // over many hours
	mostSite    = 1_000_000
)

func isHome(power int64) bool { return power >= leastHome && power <= mostHome }

// restartsDaily reports whether the values only fall at midnight, to the energy of the new day. A
// register that was exchanged at midnight shows far more than a day's energy before.
func (f figures) restartsDaily() bool {
	const mostBefore = 20 // times the energy that the file shows
	return f.falls == f.restarts && f.rises > 4*f.falls && f.values > 12*f.falls && f.afterRestart <= 2*f.biggestStep && f.highest/mostBefore <= f.counted
}

// judge decides whether the values are energy of intervals or the readings of a register. A register
// never falls, and its values are large compared with their steps. Where neither this, the name of
// the column nor the average power is clear, the user must decide.
func (f figures) judge(l label, asInterval int64, bothEnds, severalADay bool) verdict {
	named := (l.is(topicRegister) || l.has("meter", "reading")) && !bothEnds
	switch {
	case f.lowest < 0:
		return isInterval
	case f.falls == 0 && f.rises == 0 && (l.is(topicRegister) || asInterval > mostSite):
		return isRegister
	case f.falls == 0 && f.rises == 0:
		return f.judgeStill(asInterval, bothEnds)
	case f.falls == 0 && named:
		return isRegister
	case f.restartsDaily() && !bothEnds && severalADay && (f.falls > 0 || l.is(topicDaily)):
		return isDailyRegister
	case f.falls > 0 && (named && f.rises > 4*f.falls || asInterval > mostSite && f.rises > 20*f.falls):
		return isRegister // The meter was exchanged, or single values are wrong.
	case f.falls > 0 && f.rises >= manyRises && f.rises > 10*f.falls && !bothEnds:
		return isUnclear
	case f.falls > 0:
		return isInterval
	}
	return f.judgeRising(l, asInterval, bothEnds)
}

// judgeRising judges values that never fall, in a column whose name is not that of a register.
func (f figures) judgeRising(l label, asInterval int64, bothEnds bool) verdict {
	asRegister := watts(f.growth, f.span)
	large := f.lowest >= 10*f.biggestStep
	steady := isHome(asInterval) && !isHome(asRegister) // the use of a home that hardly changes
	switch {
	case f.rises > 2 && f.lowest/surelyLarge >= f.biggestStep && steady:
		return isUnclear // A home that uses nothing, or the same energy every time.
	case f.rises > 2 && f.lowest/surelyLarge >= f.biggestStep, asInterval > mostSite && asRegister < asInterval/100:
		return isRegister
	case large && f.rises > 2 && asInterval > mostHome && asRegister < asInterval/100:
		return isRegister
	case large && f.rises >= manyRises && asInterval > mostAverage && isHome(asRegister) && !bothEnds:
		return isRegister
	case bothEnds, steady, f.rises < fewRises && !large, l.is(topicUsage) && !large && f.rises < manyRises:
		return f.judgeStill(asInterval, bothEnds)
	}
	return isUnclear
}

// judgeStill judges values that never fall, and would pass for energy of intervals. Many that hardly move may be a
// register that stands still: if they move in a few steps, or are too large for a flat rate.
func (f figures) judgeStill(asInterval int64, bothEnds bool) verdict {
	const tenth = million / 10 // of a kWh
	large := asInterval > mostHome || asInterval > mostAverage && f.lowest%tenth != 0
	if f.values >= 2*manyRises && f.rises < f.values/2 && !bothEnds && (large || f.rises > 0 && f.lowest > 0) {
		return isUnclear
	}
	return isInterval
}

// surelyLarge is the ratio of values to steps that no series of intervals has.
const surelyLarge = 1000

// manyRises without a fall are no accident, but fewRises can be one.
const (
	manyRises = 10
	fewRises  = 6
)

// decideKind decides the kind of a group's values, or returns a question.
func (c *collector) decideKind(g *group) error {
	v, o, f := c.layout.values[g.column], c.b.Options(), g.figures
	l := c.layout.columns[v.index]
	g.restarts, g.large = false, false
	switch {
	case g.unit.kind == powerUnit:
		g.kind = intervals.AveragePower
		return nil
	case o.Values != "":
		median, _ := g.usualPowers()
		g.kind, g.large = o.Values, o.Values == intervals.RegisterValue || median > mostSite/10
		g.restarts = o.Values == intervals.RegisterValue && f.falls > 0 && g.step < dayMs/2 && f.restartsDaily()
		return nil
	}
	bothEnds := c.layout.hasEnds() || v.length > 0
	g.kind = intervals.IntervalEnergy
	power, high := g.usualPowers()
	if v.opening > 0 {
		return g.checkUnit(l.name, high)
	}
	switch found := f.judge(l.label, power, bothEnds, g.step < dayMs/2); found {
	case isRegister, isDailyRegister:
		g.kind, g.restarts = intervals.RegisterValue, found == isDailyRegister
		return g.checkUnit(l.name, watts(f.counted, f.span))
	case isUnclear:
		return askKind("never fall", l.name)
	default:
	}
	if power > mostSite {
		return doubt.Ask(fmt.Sprintf("the values of %q would be an average power of %d kW", l.name, power/1000),
			doubt.With("values", "register"), doubt.With("unit", "wh"), doubt.With("values", "interval"))
	}
	return g.checkUnit(l.name, high)
}

func askKind(fact, column string) error {
	return doubt.Ask(fmt.Sprintf("the values of %q %s: they may be energy of intervals, or the readings of a register", column, fact),
		oneOf("values", "interval", "register")...)
}

// checkUnit returns a question if the file names no unit, and the power would be too much for a home
// if the values were in kWh.
func (g *group) checkUnit(column string, power int64) error {
	if g.unit.kind != noUnit || power <= 2*mostHome {
		return nil
	}
	return doubt.Ask(fmt.Sprintf("the file names no unit, and the values of %q would be %d kW if they were in kWh", column, power/1000),
		oneOf("unit", "wh", "w", "kwh")...)
}

// usualPowers returns the median of the average powers without values of zero, and one that few
// values exceed. Single absurd values do not change them.
func (g *group) usualPowers() (median, high int64) {
	var powers []int64
	for _, s := range g.streams {
		for i, e := range s.entries {
			if e.number.Sign() != 0 && i < maxMedian {
				powers = append(powers, watts(e.number.Abs().Micros(), g.step))
			}
		}
	}
	if len(powers) == 0 {
		return 0, 0
	}
	slices.Sort(powers)
	return powers[len(powers)/2], powers[len(powers)*9/10]
}

// maxMedian is the number of values of a meter that decide its usual power.
const maxMedian = 1000
