package portalcsv

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// selfUse are parts of names for energy that was used where it was produced. It never passed a
// meter at the grid, and production includes it.
var selfUse = []string{"self consum", "selfconsum", "self use", "eigenverbrauch", "eigenversorgung", "direkt verbraucht", "direktverbrauch", "autocons", "zelfverbruik"}

func (l label) isSelfUse() bool {
	text := strings.Join(l.words, " ")
	return slices.ContainsFunc(selfUse, func(part string) bool { return strings.Contains(text, part) })
}

// nameDelivery decides who delivers: the grid if another column has exported energy, and the
// customer if another column has imported energy.
func (l *layout) nameDelivery(list []candidate) {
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

func has(list []candidate, d intervals.Direction) bool {
	return slices.ContainsFunc(list, func(c candidate) bool { return c.direction == d })
}

// nameExport makes production the energy into the grid if the file has a net value beside it,
// but no column of exported energy.
func (l *layout) nameExport(list []candidate) {
	at := slices.IndexFunc(list, func(c candidate) bool { return l.flow(c.valueColumn) == production })
	if at >= 0 && has(list, intervals.Net) && !has(list, intervals.Export) {
		list[at].direction = intervals.Export
	}
}

// fromGrid are parts of names for energy that came from the grid.
var fromGrid = []string{"import", "bezug", "bezogen", "purchas", "netz", "prelev", "soutir", "grid"}

// dropHouse leaves out the consumption of the house if the energy from the grid has a column of
// its own. It contains produced energy too.
func (l *layout) dropHouse(list []candidate) []candidate {
	isGrid := func(c candidate) bool {
		text := strings.Join(l.columns[c.index].label.words, " ")
		return c.direction == intervals.Import && slices.ContainsFunc(fromGrid, func(part string) bool { return strings.Contains(text, part) })
	}
	if !slices.ContainsFunc(list, isGrid) {
		return list
	}
	return slices.DeleteFunc(list, func(c candidate) bool {
		house := c.direction == intervals.Import && !isGrid(c) && !l.columns[c.index].label.isForeign()
		if house {
			l.ignored = append(l.ignored, ignoredColumn{c.index, "the consumption of the house; the energy from the grid has a column of its own"})
		}
		return house
	})
}
