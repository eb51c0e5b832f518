package portalcsv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// The words for the readings of a register at both ends of an interval.
var (
	openingWords = topicOf(`opening start- anfang- begin- previous prior old alt alter initial ancien anterior precedent- vorig-`)
	closingWords = topicOf(`closing end- ende final current new neu neuer latest actual nouveau attuale huidig-`)
)

// pairReadings finds a column with the reading at the start of each interval beside one with that
// at its end. The energy is their difference.
func (l *layout) pairReadings(list []valueColumn) []valueColumn {
	for _, opening := range slices.Clone(list) {
		if !l.columns[opening.index].label.is(openingWords) {
			continue
		}
		at := slices.IndexFunc(list, func(v valueColumn) bool {
			return v.opening == 0 && closes(l.columns[opening.index], l.columns[v.index])
		})
		if at >= 0 {
			list[at].opening = opening.index + 1
			list = l.drop(list, "the reading at the start, which was subtracted from that at the end", func(v valueColumn) bool { return v.index == opening.index })
		}
	}
	return list
}

// closes reports whether a column has the readings at the end of the intervals whose start another one has.
func closes(opening, closing *column) bool {
	if opening == closing || !closing.label.is(closingWords) || opening.low > closing.low || opening.high > closing.high {
		return false
	}
	return opening.label.without(openingWords) == closing.label.without(closingWords)
}

// without returns the words of a label except some.
func (l label) without(t topic) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(l.words), t.has), " ")
}

// sinceOpening subtracts the reading at the start of an interval from that at its end.
func (c *collector) sinceOpening(r record, v valueColumn, u unit, reading intervals.Decimal) (intervals.Decimal, error) {
	text := strings.TrimSpace(cellAt(r.cells, v.opening-1))
	opening, err := c.numberOf(text, u)
	if err != nil {
		return reading, fmt.Errorf("opening reading %.40q: %w", text, err)
	}
	energy, err := reading.Minus(opening)
	if err == nil && energy.Sign() < 0 {
		err = fmt.Errorf("the register falls from %s to %s: the energy between them is unknown", opening, reading)
	}
	return energy, err
}
