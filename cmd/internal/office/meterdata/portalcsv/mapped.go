package portalcsv

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

// A confirmed mapping names the columns of energy, and has a form for each. The evidence of the values then decides
// nothing. It only raises a question if it contradicts a form.

// takeFormats completes the options by the mapping of a table, and then by the shipped format with its columns. It reports
// whether there is such a format.
func takeFormats(b *intervals.Builder, t *table) (isShipped bool, err error) {
	if find := b.Options().Find; find != nil {
		lines, err := find(t.header)
		if err != nil {
			return false, err
		}
		mapping, err := portals.ParseMapping(lines)
		if err != nil {
			return false, err
		}
		b.Answer(mapping)
	}
	f, isShipped := recognize(t.header)
	if isShipped {
		b.Answer(f.Recognized(b.Options()))
	}
	b.Summary().IDs = append(b.Summary().IDs, b.Options().IDs...)
	return isShipped, nil
}

// attachForms gives each column the form that was confirmed for it.
func attachForms(columns []*column, o intervals.Options) {
	for _, f := range o.Forms {
		if f.Column == 0 { // It was confirmed for a claim's sheet, whose sizes are those of a month.
			for _, c := range columns {
				c.form = &intervals.Form{Values: f.Values}
			}
		} else if f.Column > 0 && f.Column <= len(columns) {
			columns[f.Column-1].form = &f
		}
	}
}

// energyColumns returns the columns of --energy-column, in the order of the file.
func (l *layout) energyColumns(o intervals.Options) (list []valueColumn, err error) {
	var places []int
	for _, name := range o.EnergyColumns {
		at, err := l.find(name, "energy")
		if err != nil {
			return nil, err
		}
		if !l.isUsed(at) { // else a flag gives it another role
			places = append(places, at)
		}
	}
	slices.Sort(places)
	for _, at := range slices.Compact(places) {
		v := l.newValue(at)
		if f := l.columns[at].form; l.columns[at].isConfirmedEnergy() {
			v.direction = f.Direction
			v.opening = 1 + slices.IndexFunc(l.columns, func(c *column) bool { return c.number == f.Opening && !c.hidden })
		}
		list = append(list, v)
	}
	return list, nil
}

// ignoreOthers reports the columns of numbers beside those of --energy-column. It asks about one that had nothing to
// count when the mapping was confirmed.
func (l *layout) ignoreOthers(chosen []valueColumn, o intervals.Options) error {
	read := map[int]bool{}
	for _, v := range chosen {
		read[v.index], read[v.opening-1] = true, true
	}
	for i, c := range l.columns {
		if read[i] || l.isUsed(i) || !c.mayHaveEnergy() && !c.isFactor() || c.isIdle() {
			continue
		}
		if c.form == nil && len(o.Forms) > 0 {
			ignore := doubt.With("ignore-column", c.ref())
			if c.isFactor() {
				return doubt.Ask(factorProblem(c), ignore.Means("the values include it"))
			}
			problem := fmt.Sprintf("the column %q has values, and had none when the mapping was confirmed", c.name)
			return doubt.Ask(problem, doubt.With("energy-column", c.ref()), ignore)
		}
		l.ignored = append(l.ignored, ignoredColumn{i, "left out by the mapping or by --energy-column"})
	}
	return nil
}

func (c *column) isConfirmedEnergy() bool { return c.form != nil && c.form.Naming != "" }

// isIdle reports whether the numbers of a column could not change the energy in any role.
func (c *column) isIdle() bool { return c.filled == 0 || c.label.is(factors) && c.high == million }

// nameAsConfirmed gives the meters the names that they had in the confirmed file, if the same columns count.
func (l *layout) nameAsConfirmed(o intervals.Options) {
	confirmed := 0
	for _, f := range o.Forms {
		if f.Naming != "" {
			confirmed++
		}
	}
	isNew := func(v valueColumn) bool { return !l.columns[v.index].isConfirmedEnergy() }
	if confirmed != len(l.values) || slices.ContainsFunc(l.values, isNew) {
		return
	}
	for i := range l.values {
		v := &l.values[i]
		v.naming = l.columns[v.index].form.Naming
	}
}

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

// checkConfirmed returns a question if the values of a group are of another kind, or in another unit, than the confirmed ones.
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
	if size := g.size(g.kind); !o.HasFlag("unit") && !c.layout.statesUnit(c.layout.values[g.column]) && f.IsOutOfScale(size) {
		problem := fmt.Sprintf("the values of %q would be about %d W in %s, and were %d W when the mapping was confirmed", g.label.text, size, f.Unit, f.Usual)
		return doubt.Ask(problem, oneOf("unit", "kwh", "wh", "mwh", "kw", "w")...)
	}
	return nil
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
	const manySteps = 10
	own, meters := g.figures, len(g.streams)
	lastsForDays := own.Span+g.step*int64(meters) >= dayMs*int64(meters)
	keepsDirection := min(own.Rises, own.Falls)*manySteps <= max(own.Rises, own.Falls) && max(own.Rises, own.Falls) >= manySteps
	switch {
	case g.shape == evidence.Intervals && own.Falls > 0:
		return false
	case g.shape == evidence.DailyRegister && own.Falls > 0, keepsDirection && (lastsForDays || own.IsLevel()):
		return true
	}
	return f.IsExceededBy(g.power)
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
