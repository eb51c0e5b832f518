package words

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// shownGroups of meters are in a summary.
const shownGroups = 20

// meterGroup is meters that differ only in their ids and capacities.
type meterGroup struct {
	market string
	row    fsm.MeterRow
}

// summarizeMeters describes the meters of many commands, with one line for those that have the same terms.
func summarizeMeters(list []*fsm.RegisterMeters) []string {
	groups, markets, all := map[meterGroup][]fsm.MeterRow{}, map[string]bool{}, 0
	var order []meterGroup
	for _, b := range list {
		for _, m := range b.Meters {
			key := meterGroup{b.Market, m}
			if key.row.Meter, key.row.Capacity = "", 0; groups[key] == nil {
				order = append(order, key)
			}
			groups[key], markets[name(b.Market)], all = append(groups[key], m), true, all+1
		}
	}
	lines := []string{fmt.Sprintf("Registers %s of market %s:", phrase.Count(uint64(all), "meter"), strings.Join(slices.Sorted(maps.Keys(markets)), " and "))}
	for _, key := range order[:min(len(order), shownGroups)] {
		rows, m := groups[key], key.row
		first, last, least, most := rows[0].Meter, rows[0].Meter, rows[0].Capacity, rows[0].Capacity
		for _, r := range rows {
			first, last, least, most = min(first, r.Meter), max(last, r.Meter), min(least, r.Capacity), max(most, r.Capacity)
		}
		line := fmt.Sprintf("  %s, %s: %s is paid by %s; at most %s units per hour, with %d decimals; read every %s",
			phrase.Count(uint64(len(rows)), "meter"), between(name(first), name(last)), name(m.Provider), name(m.Payer),
			between(phrase.Decimal(least, m.Decimals), phrase.Decimal(most, m.Decimals)), m.Decimals, phrase.Duration(m.IntervalMs))
		if len(markets) > 1 {
			line += "; market " + name(key.market)
		}
		if m.CountsFrom != 0 {
			line += "; units count from " + Time(m.CountsFrom) + " on"
		}
		lines, all = append(lines, line), all-len(rows)
	}
	if all > 0 {
		lines = append(lines, fmt.Sprintf("  NOT shown: %s with other parties or terms.", phrase.Count(uint64(all), "meter")))
	}
	return append(lines, "--verbose lists every meter.")
}

func between(first, last string) string {
	if first == last {
		return first
	}
	return first + " to " + last
}
