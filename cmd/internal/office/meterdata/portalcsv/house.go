package portalcsv

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// selfUse are parts of names for energy that was used where it was produced. It never passed a
// meter at the grid, and production includes it.
var selfUse = []string{"self consum", "selfconsum", "self use", "eigenverbrauch", "eigenversorgung", "direkt verbraucht", "direktverbrauch", "autocons", "zelfverbruik"}

// nameDelivery decides who delivers: the grid if another column has exported energy, and the
// customer if another column has imported energy.
func (l *layout) nameDelivery(list []valueColumn) {
	imported, exported := has(list, intervals.Import), has(list, intervals.Export)
	for i, c := range list {
		if c.direction != "" || imported == exported || !l.columns[c.index].label.is(topicDelivery) {
			continue
		}
		list[i].direction = intervals.Import
		if imported {
			list[i].direction = intervals.Export
		}
	}
}

func has(list []valueColumn, d intervals.Direction) bool {
	return slices.ContainsFunc(list, func(c valueColumn) bool { return c.direction == d })
}

// nameExport makes production the energy into the grid if the file has a net value beside it,
// but no column of exported energy.
func (l *layout) nameExport(list []valueColumn) {
	at := slices.IndexFunc(list, func(c valueColumn) bool { return l.flow(c) == production })
	if at >= 0 && has(list, intervals.Net) && !has(list, intervals.Export) {
		list[at].direction = intervals.Export
	}
}

// fromGrid are parts of names for energy that came from the grid.
var fromGrid = []string{"import", "bezug", "bezogen", purchases, "netz", "prelev", "soutir", "grid"}

const purchases = "purchas"

// dropHouse leaves out the consumption of the house if the energy from the grid has a column of
// its own. It contains produced energy too. Purchases are those of prepaid credit, unless the house has another source.
func (l *layout) dropHouse(list []valueColumn) []valueColumn {
	isGrid := func(v valueColumn) bool {
		return v.direction == intervals.Import && l.columns[v.index].label.mentions(fromGrid...)
	}
	grid := slices.IndexFunc(list, isGrid)
	if grid < 0 {
		return list
	}
	if l.columns[list[grid].index].label.mentions(purchases) && !slices.ContainsFunc(l.columns, (*column).showsOwnSource) {
		return list
	}
	return l.drop(list, "the consumption of the house; the energy from the grid has a column of its own", func(v valueColumn) bool {
		house := l.columns[v.index]
		isHouse := v.direction == intervals.Import && !isGrid(v) && !house.label.isForeign()
		return isHouse && !l.columns[list[grid].index].mayTopUp(house)
	})
}

// showsOwnSource reports whether a title names energy that a house produces, stores or feeds in.
func (c *column) showsOwnSource() bool {
	l := c.label
	return l.is(topicProduction) || l.direction() == intervals.Export || l.mentions(selfUse...) || l.asideReason() == battery
}

// mayTopUp reports whether a column has rare values above all of the use, as purchases of prepaid credit are.
func (c *column) mayTopUp(use *column) bool { return c.high > use.high && 2*c.filled < use.filled }
