package portalcsv

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// size returns the usual power of a group in W, if its values are of a kind. It is 0 only without any energy.
func (g *group) size(kind intervals.Kind) int64 {
	f := g.figures
	switch {
	case f.IsZero(), kind == intervals.RegisterValue && f.Counted == 0:
		return 0
	case kind == intervals.AveragePower:
		return max(1, f.Highest/million, -f.Lowest/million)
	case kind == intervals.RegisterValue:
		return max(1, evidence.Watts(f.Counted, f.Span))
	}
	return max(1, g.power)
}

// confirmedKind returns the kind that the mapping has for a group, or "".
func (c *collector) confirmedKind(g *group) intervals.Kind {
	if f := c.columnOf(g).form; f != nil && (f.Values == intervals.IntervalEnergy || f.Values == intervals.RegisterValue) {
		return f.Values
	}
	return ""
}

// isUnlikeConfirmed reports whether the values of a group are so unlike the confirmed ones that its title proves nothing.
func (c *collector) isUnlikeConfirmed(g *group) bool {
	f := c.columnOf(g).form
	return f != nil && (f.IsExceededBy(g.power) || g.figures.HardlyMoves())
}

// checkConfirmed returns a question if the values of a group have another kind, direction or unit than the confirmed ones.
func (c *collector) checkConfirmed(g *group) error {
	f, o := c.columnOf(g).form, c.b.Options()
	if f == nil || f.Values == intervals.NoEnergy || g.figures.IsZero() {
		return nil
	}
	if !o.HasFlag("values") && c.layout.values[g.column].opening == 0 {
		if g.kind == intervals.IntervalEnergy && g.contradictsIntervals(*f) {
			return askAgain(g, "the energy of each interval", "a register or a balance")
		}
		if g.kind == intervals.RegisterValue && g.contradictsRegister(*f) {
			return askAgain(g, "a register", "intervals")
		}
		if g.kind == intervals.IntervalEnergy {
			if err := c.checkMeters(g); err != nil {
				return err
			}
		}
	}
	if f.Rows != "" && !o.HasFlag("meter") {
		if err := c.layout.checkConfirmedRows(*f); err != nil {
			return err
		}
	}
	if o.HasFlag("unit") || c.layout.statesUnit(c.layout.values[g.column]) {
		return nil
	}
	return g.checkConfirmedUnit(*f)
}

// checkConfirmedUnit returns a question if the unit of the mapping is doubtful for values that state none.
func (g *group) checkConfirmedUnit(f intervals.Form) error {
	answers := oneOf("unit", "kwh", "wh", "mwh", "kw", "w")
	if g.unit.kind == noUnit && cmp.Or(f.Unit, intervals.KWh) != intervals.KWh {
		return doubt.Ask(fmt.Sprintf("the confirmed file stated %s for %q, and this one states no unit", f.Unit, g.label.text), answers...)
	}
	if size := g.size(g.kind); f.IsOutOfScale(size) {
		problem := fmt.Sprintf("the values of %q would be about %d W in %s, and were %d W when the mapping was confirmed", g.label.text, size, f.Unit, f.Usual)
		return doubt.Ask(problem, answers...)
	}
	return nil
}

// checkConfirmedRows returns a question if all rows have the other direction. Their meters would get the same IDs.
func (l *layout) checkConfirmedRows(f intervals.Form) error {
	found := l.rowsDirection()
	if found == "" || found == f.Rows {
		return nil
	}
	problem := fmt.Sprintf("the mapping is for rows of %s, and these are rows of %s", f.Rows, found)
	return doubt.Ask(problem, doubt.Like("--meter NAME=ID for the meter of this direction"), doubt.With("meter", "*").Means("the IDs are right"))
}

// rowsDirection returns the direction that the types of all rows state, or "".
func (l *layout) rowsDirection() intervals.Direction {
	for _, c := range l.columns {
		if c.texts == 0 || len(c.values) != 1 || !c.label.is(topicCategory) {
			continue
		}
		for text := range c.values {
			if direction := newLabel(text).direction(); direction != "" {
				return direction
			}
		}
	}
	return ""
}

func askAgain(g *group, confirmed, found string) error {
	problem := fmt.Sprintf("the mapping has %s in %q, but its values look like those of %s", confirmed, g.label.text, found)
	return doubt.Ask(problem, oneOf("values", "interval", "register")...)
}

// statesUnit reports whether the title of a column, its rows or the lines above have its unit.
func (l *layout) statesUnit(v valueColumn) bool {
	isAbove := v.assumed && v.unit.kind != noUnit
	return isAbove || v.hasOwnUnit || v.unitAt != none || l.columns[v.index].affix == "?"
}

// contradictsIntervals reports whether values keep one direction for days or in small steps, or are much higher than the confirmed
// ones without falling as intervals do.
func (g *group) contradictsIntervals(f intervals.Form) bool {
	own, meters := g.figures, len(g.streams)
	lastsForDays := own.Span+g.step*int64(meters) >= dayMs*int64(meters)
	keepsDirection := min(own.Rises, own.Falls)*manySteps <= max(own.Rises, own.Falls) && max(own.Rises, own.Falls) >= manySteps
	switch {
	case g.shape == evidence.Intervals && own.Falls > 0:
		return false
	case g.shape == evidence.DailyRegister && own.Falls > 0, keepsDirection && (lastsForDays || own.IsLevel()):
		return true
	case lastsForDays && g.goesOneWay(f):
		return true
	}
	return f.IsExceededBy(g.power)
}

// goesOneWay reports whether values never turn, and either have too many steps for chance or rise by the confirmed size.
func (g *group) goesOneWay(f intervals.Form) bool {
	const rareSteps = 6 // seven random values are in order once in 2,520 times
	rises, falls := g.figures.Rises, g.figures.Falls
	switch {
	case rises > 0 && falls > 0:
		return false
	case rises+falls >= rareSteps:
		return true
	}
	return rises > 1 && f.Distance(g.size(intervals.RegisterValue)) < f.Distance(g.power)
}

// contradictsRegister reports whether values fall as intervals do, or have the confirmed size only as intervals.
func (g *group) contradictsRegister(f intervals.Form) bool {
	falls := g.figures.Falls > 0
	switch {
	case g.shape.IsRegister():
		return false
	case falls && g.shape != evidence.Unclear:
		return true
	}
	return f.Resembles(g.power) && (falls || !f.Resembles(g.size(intervals.RegisterValue)))
}

// confirmedNegative returns the meaning that the mapping has for values below zero, or "". It asks if they are too
// many for it.
func (c *collector) confirmedNegative(g *group) (intervals.Negative, error) {
	o, f := c.b.Options(), c.columnOf(g).form
	if f == nil || o.HasFlag("negative") {
		return o.Negative, nil
	}
	meaning := cmp.Or(o.Negative, f.Negative)
	isTurned := meaning == "" && f.Usual > 0 && g.signs.positive == 0 && g.size(g.kind) > mostOwnUse
	isMuch := meaning == intervals.NegativeZero && -g.signs.negative > g.signs.positive/ownUseShare && g.deepestPower() > mostOwnUse
	if g.figures.Lowest < 0 && (isTurned || isMuch) {
		problem := fmt.Sprintf("the column %q has more energy below zero than its mapping expects", g.label.text)
		return "", doubt.Ask(problem, doubt.With("negative", "export").Means("energy in the other direction"), doubt.With("negative", "zero"))
	}
	return meaning, nil
}
