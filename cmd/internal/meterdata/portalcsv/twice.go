package portalcsv

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// dropCopies leaves out columns that count energy which other columns have too: readings of the
// meter beside the usage, the total of a day beside the lifetime total, and the sum of tariffs.
func (c *collector) dropCopies(groups []*group) ([]*group, error) {
	if o := c.b.Options(); o.ValueColumn != "" || len(o.MeterColumns) > 0 {
		return groups, nil
	}
	for _, find := range []struct {
		reason string
		mayBe  func(g *group) bool // few columns may, so that a file with many is not compared pair by pair
		isCopy func(g, other *group) bool
	}{
		{"average power; the rows of energy count", func(g *group) bool { return g.unit.kind == powerUnit }, isPowerOf},
		{"readings of the energy that another column has", (*group).isRegister, isReadingOf},
		{"the part of another register that belongs to the day", func(g *group) bool { return g.isRegister() && g.daily }, isDailyOf},
		{"the sum of other columns", func(g *group) bool { return g.label.is(topicTotal) && isSumOf(g, groups) }, func(_, _ *group) bool { return true }},
		{"the energy that another column has, measured at another place", func(g *group) bool { return g.flow == production && !g.foreign && !g.isRegister() }, isMeasuredTwice},
	} {
		for i := 0; i < len(groups); i++ {
			g := groups[i]
			if !find.mayBe(g) || !slices.ContainsFunc(groups, func(other *group) bool { return other != g && find.isCopy(g, other) }) {
				continue
			}
			if err := c.b.Ignore(g.label.text, find.reason, g.figures.values); err != nil {
				return nil, err
			}
			groups = slices.Delete(groups, i, i+1)
			i--
		}
	}
	return groups, nil
}

func (g *group) isRegister() bool { return g.kind == intervals.RegisterValue }

// energy returns about how much a group counts, in millionths of a kWh.
func (g *group) energy() int64 {
	if g.kind != intervals.RegisterValue {
		return g.figures.positive
	}
	return g.figures.counted
}

// isPowerOf reports whether other rows of the same meters have the energy of this power.
func isPowerOf(g, other *group) bool {
	return other.unit.kind == energyUnit && other.column == g.column && !slices.ContainsFunc(g.streams, func(s *stream) bool {
		return !slices.ContainsFunc(other.streams, func(same *stream) bool { return same.id == s.id && same.direction == s.direction })
	})
}

// isReadingOf reports whether the steps of a register are the values of another column.
func isReadingOf(g, other *group) bool {
	return other.kind == intervals.IntervalEnergy && len(other.streams) == len(g.streams) && (stepsAre(g, other, 0) || stepsAre(g, other, 1))
}

// stepsAre reports whether nearly all steps of a register are the intervals that begin with them,
// or those that end with them.
func stepsAre(register, other *group, offset int) bool {
	same, all := 0, 0
	for i, s := range register.streams {
		values := other.streams[i].entries
		for j := 1; j < len(s.entries) && j < len(values); j++ {
			step, value := s.entries[j].number.Micros()-s.entries[j-1].number.Micros(), values[j-1+offset].number.Micros()
			if step == 0 && value == 0 {
				continue
			}
			all++
			// Registers in files often have only whole or tenth kWh.
			if isNear(step, value, 20) || min(step, value) >= 5*tenWh && max(step-value, value-step) <= 2*tenWh {
				same++
			}
		}
	}
	return all > 0 && same*10 >= all*9
}

// tenWh is the usual resolution of a register in a file, in millionths of a kWh.
const tenWh = 10_000

// isDailyOf reports whether a register of the day grows like another one of the same flow.
func isDailyOf(g, other *group) bool {
	return other.isRegister() && !other.daily && g.named == other.named && isNear(g.energy(), other.energy(), 50)
}

// isMeasuredTwice reports whether a column of production has almost the values of another one, as
// the yield of an inverter and that of its modules.
func isMeasuredTwice(g, other *group) bool {
	return other.kind == g.kind && g.named == other.named && !other.foreign && g.quantity != other.quantity && g.energy() <= other.energy() && valuesAreNear(g, other)
}

func valuesAreNear(g, other *group) bool {
	near := func(a, b entry) bool { return isNear(a.number.Micros(), b.number.Micros(), 10) }
	return slices.EqualFunc(g.streams, other.streams, func(a, b *stream) bool {
		return len(a.entries) <= len(b.entries) && slices.EqualFunc(a.entries, b.entries[:len(a.entries)], near)
	})
}

// isSumOf reports whether a column is the sum of the others with the same flow.
func isSumOf(g *group, groups []*group) bool {
	sum := int64(0)
	for _, other := range groups {
		if other != g && other.kind == g.kind && g.named == other.named {
			sum = saturated(sum, other.energy())
		}
	}
	return g.energy() > 0 && isNear(sum, g.energy(), 1000)
}

// isNear reports whether two numbers differ by no more than one part of many.
func isNear(a, b, parts int64) bool {
	difference := a - b
	return max(difference, -difference) <= max(a, b)/parts
}
