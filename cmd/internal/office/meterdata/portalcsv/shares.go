package portalcsv

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/evidence"
)

// share is a column that is left out because its title names a part of another one.
type share struct {
	column int
	unit   unit
	sum    int64 // in millionths of a kWh
}

func (l *layout) findShares() (list []share) {
	for _, c := range l.ignored {
		if u := l.newValue(c.index).unit; c.reason == aPart && u.kind != powerUnit {
			list = append(list, share{column: c.index, unit: u})
		}
	}
	return list
}

// addShares adds up the parts in a row.
func (c *collector) addShares(r record) {
	for i := range c.shares {
		s := &c.shares[i]
		u := s.unit
		if u.kind == noUnit {
			u = c.layout.values[0].unit
		}
		if number, err := c.numberOf(cellAt(r.cells, s.column), u); err == nil {
			s.sum = evidence.Sum(s.sum, number.Abs().Micros())
		}
	}
}

// checkShares returns a question if a part exceeds all the energy that counts, so that its whole is not in the file.
func (c *collector) checkShares(groups []*group) error {
	var whole int64
	for _, g := range groups {
		whole = evidence.Sum(whole, evidence.Sum(g.signs.positive, -g.signs.negative))
	}
	at := slices.IndexFunc(c.shares, func(s share) bool { return s.sum > whole && !isRounded(whole, s.sum) })
	if at < 0 {
		return nil
	}
	part := c.layout.columns[c.shares[at].column]
	answers := []doubt.Answer{doubt.With("value-column", part.ref()), doubt.With("ignore-column", part.ref())}
	if len(groups) > 0 {
		answers = slices.Insert(answers, 1, doubt.With("energy-column", part.ref()).And("energy-column", c.columnOf(groups[0]).ref()).Means("both"))
	}
	return doubt.Ask(fmt.Sprintf("the title %q names a part of another column, but no column has so much energy", part.name), answers...)
}
