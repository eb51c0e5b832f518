package portalcsv

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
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
		mapping, err := portals.ParseMapping(portals.WithoutOverruled(lines, b.Options(), t.header))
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
		if f := l.columns[at].form; f != nil && f.Column > 0 && f.Values != intervals.NoEnergy {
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
		if read[i] || l.isUsed(i) {
			continue
		}
		if c.form != nil && c.form.IsPart {
			l.ignored = append(l.ignored, ignoredColumn{i, aPart})
		}
		if !c.mayHaveEnergy() && !c.isFactor() || c.isIdle() {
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

func (c *column) hasConfirmedUnit() bool { return c.form != nil && c.form.Unit != "" }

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
