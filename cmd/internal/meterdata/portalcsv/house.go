package portalcsv

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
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
var fromGrid = []string{"import", "bezug", "bezogen", "purchas", "netz", "prelev", "soutir", "grid"}

// dropHouse leaves out the consumption of the house if the energy from the grid has a column of
// its own. It contains produced energy too.
func (l *layout) dropHouse(list []valueColumn) []valueColumn {
	isGrid := func(v valueColumn) bool {
		return v.direction == intervals.Import && l.columns[v.index].label.mentions(fromGrid...)
	}
	if !slices.ContainsFunc(list, isGrid) {
		return list
	}
	return l.drop(list, "the consumption of the house; the energy from the grid has a column of its own", func(v valueColumn) bool {
		return v.direction == intervals.Import && !isGrid(v) && !l.columns[v.index].label.isForeign()
	})
}
