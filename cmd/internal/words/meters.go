package words

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// fewLines about meters need no summary.
const fewLines = 20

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
	for _, key := range order {
		rows, m := groups[key], key.row
		byID := func(a, b fsm.MeterRow) int {
			return cmp.Or(cmp.Compare(len(a.Meter), len(b.Meter)), cmp.Compare(a.Meter, b.Meter))
		}
		byCapacity := func(a, b fsm.MeterRow) int { return cmp.Compare(a.Capacity, b.Capacity) }
		capacity := func(r fsm.MeterRow) string {
			return phrase.Decimal(r.Capacity, r.Decimals) + " (" + name(r.Meter) + ")"
		}
		least, most := slices.MinFunc(rows, byCapacity), slices.MaxFunc(rows, byCapacity)
		capacities := capacity(least) + " to " + capacity(most)
		if least.Capacity == most.Capacity {
			capacities = phrase.Decimal(most.Capacity, m.Decimals)
		}
		line := fmt.Sprintf("  %s, %s: %s is paid by %s; at most %s units per hour, with %d decimals; read every %s",
			phrase.Count(uint64(len(rows)), "meter"), between(name(slices.MinFunc(rows, byID).Meter), name(slices.MaxFunc(rows, byID).Meter)), name(m.Provider), name(m.Payer),
			capacities, m.Decimals, phrase.Duration(m.IntervalMs))
		if len(markets) > 1 {
			line += "; market " + name(key.market)
		}
		if m.CountsFrom != 0 {
			line += "; units count from " + Time(m.CountsFrom) + " on"
		}
		lines = append(lines, line)
	}
	return append(lines, "--verbose lists every meter.")
}

func between(first, last string) string {
	if first == last {
		return first
	}
	return first + " to " + last
}
