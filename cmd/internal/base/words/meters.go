package words

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/internal/unit"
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
		byMeter := func(a, b fsm.MeterRow) int { return byID(a.Meter, b.Meter) }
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
			phrase.Count(uint64(len(rows)), "meter"), Between(name(slices.MinFunc(rows, byMeter).Meter), name(slices.MaxFunc(rows, byMeter).Meter)), name(m.Provider), name(m.Payer),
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

// Between writes a range, or its only value.
func Between(first, last string) string {
	if first == last {
		return first
	}
	return first + " to " + last
}

func byID(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// MeterTerms returns all terms of a meter whose market counts in a unit, which may be unknown. Those that a
// change leaves out have no value.
func MeterTerms(ch fsm.MeterChange, counted string) []fsm.Field {
	quantity := func(n uint64) string {
		if ch.Decimals == nil {
			return phrase.Number(n) + " register units"
		}
		return unit.Fixed(n, *ch.Decimals, counted)
	}
	return MeterTermsWith(ch, quantity, phrase.Duration)
}

// MeterTerms is the function of that name, with the quantities and durations for people if they read it.
func (d Describer) MeterTerms(ch fsm.MeterChange, counted string) []fsm.Field {
	if !d.Terminal || ch.Decimals == nil {
		return MeterTerms(ch, counted)
	}
	return MeterTermsWith(ch, func(n uint64) string { return unit.Quantity(n, *ch.Decimals, counted) }, span.Exact)
}

// MeterTermsWith is [MeterTerms] with the given formatters.
func MeterTermsWith(ch fsm.MeterChange, quantity func(uint64) string, duration func(ms int64) string) []fsm.Field {
	return []fsm.Field{
		meterTerm("market", ch.Market, name), meterTerm("provider", ch.Provider, name), meterTerm("payer", ch.Payer, name),
		meterTerm("decimals", ch.Decimals, func(n uint8) string { return fmt.Sprint(n) }),
		meterTerm("capacity", ch.Capacity, func(n uint64) string { return quantity(n) + " per hour" }), meterTerm("interval", ch.IntervalMs, duration),
		meterTerm("counts from", ch.CountsFrom, Time), meterTerm("start", ch.Start, quantity),
		meterTerm("until", ch.Until, orNone(Time)), meterTerm("highest", ch.Highest, orNone(quantity)),
	}
}

func meterTerm[T any](title string, value *T, write func(T) string) fsm.Field {
	if value == nil {
		return fsm.Field{Name: title}
	}
	return fsm.Field{Name: title, Value: write(*value)}
}

func orNone[T int64 | uint64](write func(T) string) func(T) string {
	return func(n T) string {
		if n == 0 {
			return "none"
		}
		return write(n)
	}
}

// setMeters describes changes of meters. In a long list, those that differ only in quantities and times share a line.
func (d Describer) setMeters(rows []fsm.MeterChange) []string {
	lines := []string{fmt.Sprintf("Sets terms of %s, and registers unknown ids. Other terms stay:", phrase.Count(uint64(len(rows)), "meter"))}
	summarized, fromGenesis := len(rows) > fewLines && !d.Verbose, false
	for _, group := range GroupBy(rows, func(ch fsm.MeterChange) string {
		if !summarized {
			return ch.Meter
		}
		return MeterShape(ch)
	}) {
		counted := d.unitOf(group[0].Market)
		lines = append(lines, "  "+rangeOfTerms(group, counted))
		fromGenesis = fromGenesis || counted != "" && d.Units == nil
	}
	if fromGenesis {
		lines = append(lines, "These are the units in the genesis.")
	}
	if slices.ContainsFunc(rows, func(ch fsm.MeterChange) bool { return ch.Until != nil && *ch.Until != 0 }) {
		lines = append(lines, "Readings that are measured after a meter's until are refused.")
	}
	if summarized {
		lines = append(lines, "--verbose lists every meter.")
	}
	return lines
}

// unitOf returns the unit of a market as a node has stated it, or else as the genesis does. It is "" if it is unknown.
func (d Describer) unitOf(market *string) string {
	if market == nil {
		return ""
	}
	if d.Units == nil && d.Genesis != nil {
		if at := slices.IndexFunc(d.Genesis.Markets, func(m genesis.Market) bool { return m.Market == *market }); at >= 0 {
			return d.Genesis.Markets[at].Unit
		}
	}
	return d.Units[*market]
}

// MeterShape is equal for changes that have the same market, parties and decimals, and state the same other terms.
func MeterShape(ch fsm.MeterChange) string {
	return fmt.Sprint(MeterTerms(ch, "")[:4], ch.Capacity == nil, ch.IntervalMs == nil, ch.CountsFrom == nil, ch.Start == nil, ch.Until == nil, ch.Highest == nil)
}

// MeterBounds returns the least and the greatest value of each term in changes of one shape.
func MeterBounds(group []fsm.MeterChange) (least, most fsm.MeterChange) {
	least, most = group[0], group[0]
	for _, ch := range group[1:] {
		least.Meter, most.Meter = slices.MinFunc([]string{least.Meter, ch.Meter}, byID), slices.MaxFunc([]string{most.Meter, ch.Meter}, byID)
		widen(&least.Capacity, &most.Capacity, ch.Capacity)
		widen(&least.IntervalMs, &most.IntervalMs, ch.IntervalMs)
		widen(&least.CountsFrom, &most.CountsFrom, ch.CountsFrom)
		widen(&least.Start, &most.Start, ch.Start)
		widen(&least.Until, &most.Until, ch.Until)
		widen(&least.Highest, &most.Highest, ch.Highest)
	}
	return least, most
}

// rangeOfTerms names changes of one shape, with the least and the greatest value of each term.
func rangeOfTerms(group []fsm.MeterChange, counted string) string {
	least, most := MeterBounds(group)
	var terms []string
	greatest := MeterTerms(most, counted)
	for i, term := range MeterTerms(least, counted) {
		if term.Value != "" {
			terms = append(terms, term.Name+" "+Between(term.Value, greatest[i].Value))
		}
	}
	line := Between(name(least.Meter), name(most.Meter)) + ": " + cmp.Or(strings.Join(terms, "; "), "no change")
	if len(group) > 1 {
		return phrase.Count(uint64(len(group)), "meter") + ", " + line
	}
	return line
}

func widen[T cmp.Ordered](least, most **T, value *T) {
	if value != nil {
		*least, *most = new(min(**least, *value)), new(max(**most, *value))
	}
}
