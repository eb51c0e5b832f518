package portalcsv

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Negative values up to these bounds are noise, or an inverter's own use at night.
const (
	mostOwnUse  = 100 // W
	noise       = 5   // W
	ownUseShare = 20  // of the positive energy, at most 1/20
	leastIdle   = 4   // at least 1/4 of the values are not positive, as at night
)

// signs are the facts about the values of a column on both sides of zero, in millionths of a kWh or W.
type signs struct {
	negative, positive int64 // sums
	deepest            int64
	deepestByDay       int64 // from 9 to 16 o'clock, when an inverter does not rest
	highestByNight     int64 // from 23 to 3 o'clock, when no inverter produces
	idle               int   // values of zero or less
}

func (f *signs) add(s *stream, zone *time.Location) {
	for _, e := range s.entries {
		value := e.number.Micros()
		if value > 0 {
			f.positive = evidence.Sum(f.positive, value)
		} else {
			f.negative = evidence.Sum(f.negative, value)
			f.deepest = min(f.deepest, value)
			f.idle++
		}
		if value <= f.highestByNight && value >= f.deepestByDay {
			continue
		}
		switch hour := time.UnixMilli(e.label()).In(zone).Hour(); {
		case hour >= 23 || hour < 3:
			f.highestByNight = max(f.highestByNight, value)
		case hour >= 9 && hour < 16:
			f.deepestByDay = min(f.deepestByDay, value)
		}
	}
}

// negativeOf decides the meaning of values below zero.
func (c *collector) negativeOf(g *group, d intervals.Direction) (intervals.Negative, error) {
	v, o, f := c.layout.values[g.column], c.b.Options(), g.signs
	l := c.layout.columns[v.index].label
	if given, err := c.confirmedNegative(g); g.figures.Lowest >= 0 || given != "" || err != nil {
		return given, err
	}
	if g.isRegister() && f.positive > 0 { // see withoutWrongSigns
		return "", nil
	}
	deepest := g.deepestPower()
	imported, exported := c.hasOther(v, intervals.Import), c.hasOther(v, intervals.Export)
	small := deepest <= mostOwnUse && -f.negative <= f.positive/ownUseShare
	produces := l.is(topicProduction)
	otherDirection := doubt.With("negative", "export").Means("energy in the other direction")
	switch {
	case f.positive == 0 && d == intervals.Export && !imported && o.ExportColumn == "":
		return "", doubt.Ask(
			fmt.Sprintf("all values of %q are below zero: energy into the grid with a minus sign, or energy from it", l.text),
			doubt.With("export-column", c.layout.columns[v.index].ref()), otherDirection)
	case f.positive == 0 && (!produces || deepest > mostOwnUse):
		return intervals.NegativeExport, nil
	case small && (produces || exported || d == "" && g.powerOf(-f.deepestByDay) <= noise && g.powerOf(f.highestByNight) <= mostOwnUse && (deepest <= noise || f.idle >= g.figures.Values/leastIdle)):
		return intervals.NegativeZero, nil
	case produces || exported || d == intervals.Export && imported:
		return "", doubt.Ask(fmt.Sprintf("the column %q has values below zero", c.layout.names[v.index]),
			doubt.With("negative", "zero"), otherDirection)
	}
	return intervals.NegativeExport, nil
}

// powerOf returns the average power of a value in W.
func (g *group) powerOf(value int64) int64 {
	if g.kind == intervals.AveragePower {
		return value / million
	}
	return evidence.Watts(value, g.step)
}

func (g *group) deepestPower() int64 { return g.powerOf(-g.signs.deepest) }

// hasOther reports whether another column has the energy of a direction.
func (c *collector) hasOther(v valueColumn, d intervals.Direction) bool {
	return c.layout.directions[d] > 1 || c.layout.directions[d] == 1 && v.direction != d
}

// signsOf returns the directions of values above and below zero. Those below zero have the other
// direction. If all are below zero and the other direction has a column of its own, the sign means
// nothing.
func (c *collector) signsOf(s *stream, hasPositive bool) (above, below intervals.Direction) {
	v, d := c.layout.values[s.column], c.directionOf(s)
	produces := d == "" && c.layout.columns[v.index].label.is(topicProduction)
	above, below = intervals.Import, intervals.Export
	if d == intervals.Export || produces {
		above, below = d, intervals.Import
	}
	isCounted := c.hasOther(v, below) || d == intervals.Export && c.b.Options().ExportColumn != ""
	if !hasPositive && (produces || isCounted && d != "" && d != intervals.Net) {
		below = above
	}
	return above, below
}
