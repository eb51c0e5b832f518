package explorer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/meterstart"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// A Fact is what a node says about a value that a form asks for.
type Fact struct {
	Value string // to propose
	Note  string // such as the present value
	Unit  string // in which people enter it, for the label
	// Suffix gives a number that unit, since the subcommand may read a bare one in another.
	Suffix string
}

// facts is [Visitor.Known]. It only saves typing, so a failed read is no gap.
func (v *visit) facts(f frame, kind, name string) map[string]Fact {
	switch kind {
	case api.KindMeter:
		if found, _ := try(v, api.GetMeters, stale("meter", name)); len(found.Meters) == 1 {
			return f.knownOfMeter(found.Meters[0], v.sinceBase(found.Meters[0]))
		}
	case oracle.KindMarket:
		list, _ := try(v, api.GetMarkets, stale())
		if m, exists := marketIn(list, name); exists {
			return map[string]Fact{"unit-price": f.knownPrice(m)}
		}
	}
	return nil
}

// typedUnit is [frame.ShownUnit] as a subcommand reads it.
func typedUnit(of string) string {
	if shownPower(of) > 0 {
		return unit.KWh
	}
	return of
}

func (f frame) knownPrice(m api.Market) Fact {
	price := Fact{Note: "It is " + f.Price(m.UnitPrice, m.Unit) + " now.", Unit: f.money.Symbol + " per " + f.ShownUnit(m.Unit)}
	price.Suffix = "/" + typedUnit(m.Unit)
	if f.HasBegun(m) {
		price.Note = "This market has a price series, which this price does not change."
	}
	return price
}

// knownOfMeter takes the readings since the meter's base, the oldest first.
func (f frame) knownOfMeter(m api.Meter, readings []meterstart.Reading) map[string]Fact {
	register := Fact{Unit: f.ShownUnit(m.Unit), Suffix: " " + typedUnit(m.Unit)}
	// propose returns the value and the time of the first of some readings.
	propose := func(list []meterstart.Reading, note string) (value, at Fact) {
		if value = register; len(list) > 0 {
			value.Value = unit.Shift(unit.Plain(list[0].Register, m.Decimals), shownPower(m.Unit))
			at.Value = time.UnixMilli(list[0].MeasuredAt).UTC().Format(time.RFC3339Nano)
			note = "This is from its first reading: compare it with the device. " + note
		}
		value.Note = strings.TrimSpace(note)
		return value, at
	}
	var start, oldDevice string
	var ofNewDevice []meterstart.Reading
	if m.Base != nil {
		base := f.counter(m.Base.Register, m.Decimals, m.Unit) + ", at " + waiting.Date(m.Base.MeasuredAt) + "."
		start, oldDevice = "The meter starts at "+base, "The old device is counted up to "+base
		ofNewDevice = meterstart.OfNewDevice(uint64(m.Capacity), uint64(m.Base.Register), readings)
	}
	out := map[string]Fact{
		"capacity": {Note: "It is " + f.Units(m.Capacity, m.Decimals, m.Unit) + " an hour now.", Unit: register.Unit + " an hour", Suffix: register.Suffix},
		"interval": {Note: "It is " + span.Exact(m.IntervalMs) + " now."},
	}
	out["start"], out["counts-from"] = propose(readings, start)
	first, at := propose(ofNewDevice, "")
	at.Note = oldDevice // beside the value, people would take it for the one to enter
	out["register"], out["measured-at"] = first, at
	if m.Until != 0 {
		out["until"] = Fact{Note: "It counts until " + waiting.Date(m.Until) + "."}
	}
	return out
}

// sinceBase reads the rejected and expired readings after the base of a meter, the oldest first. It returns none
// unless it has all: a later one in place of the first would forfeit the units between them.
func (v *visit) sinceBase(m api.Meter) (list []meterstart.Reading) {
	const mostReads = 50
	base, before := cmp.Or(m.Base, new(api.Base)), ""
	settlements := map[api.Uint64]bool{}
	for range mostReads {
		page, err := try(v, api.GetMeterReadings.Of(m.Meter), stale("before", before, "limit", "200"))
		if err != nil {
			return nil
		}
		before = page.Next
		for _, r := range page.Readings {
			switch {
			case r.Paid != nil:
				settlements[r.Paid.Settlement] = true
			case r.Register != nil && r.MeasuredAt > base.MeasuredAt:
				list = append(list, meterstart.Reading{Register: uint64(*r.Register), MeasuredAt: r.MeasuredAt})
			}
		}
		if before == "" || len(settlements) > 1 { // the last batch can be settled after later readings were rejected
			slices.SortFunc(list, func(a, b meterstart.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
			return list
		}
	}
	return nil
}
