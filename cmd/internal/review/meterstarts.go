package review

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/meterstart"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// warnOfStarts names the first start that is far below the first reading of its meter, or can be, and counts the others.
func (r *reviewer) warnOfStarts(ctx context.Context, k MeterComparison, rows []fsm.MeterChange) error {
	meters := r.startedMeters(k, rows)
	first, err := r.firstReadings(ctx, k, meters)
	var texts []string
	for _, m := range meters {
		if text := k.lowStart(m, first[m.Meter]); text != "" {
			texts = append(texts, text)
		}
	}
	if len(texts) > 1 {
		texts[0] += " In all, check the starts of " + phrase.Count(uint64(len(texts)), "meter") + "."
	}
	if len(texts) > 0 {
		r.add(Warning, "%s", texts[0])
	}
	return err
}

// startedMeters returns the meters that get a start, with their new terms and that start as their base. It omits successors,
// which start at a reading, and the meters of claims, whose units people verify.
func (r *reviewer) startedMeters(k MeterComparison, rows []fsm.MeterChange) (list []api.Meter) {
	for i, ch := range rows {
		m, known := k.meters[ch.Meter]
		if known {
			ch = WithoutEqual(ch, m)
		}
		market := k.markets[*cmp.Or(ch.Market, &m.Market)]
		isClaimed := r.Words.Genesis != nil && claim.IsMonthlyExpiry(r.Words.Genesis, uint64(market.ExpiryBlocks))
		isSuccessor := i > 0 && handsOver(rows[i-1], k.meters[rows[i-1].Meter])
		if ch.Start == nil || isClaimed || isSuccessor || IsFixed(m) {
			continue
		}
		from := cmp.Or(*cmp.Or(ch.CountsFrom, &m.CountsFrom), k.reader.Now.UnixMilli())
		list = append(list, api.Meter{
			Meter: ch.Meter, Market: market.Market, Unit: market.Unit, Decimals: *cmp.Or(ch.Decimals, &m.Decimals),
			Provider: *cmp.Or(ch.Provider, &m.Provider), Payer: *cmp.Or(ch.Payer, &m.Payer),
			Capacity: *cmp.Or((*api.Uint64)(ch.Capacity), &m.Capacity), Highest: *cmp.Or((*api.Uint64)(ch.Highest), &m.Highest),
			IntervalMs: *cmp.Or(ch.IntervalMs, &m.IntervalMs), Base: &api.Base{Register: api.Uint64(*ch.Start), MeasuredAt: from},
		})
	}
	return list
}

// firstReadings returns the earliest reading since the start for those meters that have sent one: a baseline, or one
// that was rejected.
func (r *reviewer) firstReadings(ctx context.Context, k MeterComparison, meters []api.Meter) (map[string]*api.Base, error) {
	first := map[string]*api.Base{}
	for _, group := range words.GroupBy(meters, func(m api.Meter) string { return m.Market }) {
		periods := map[string]narrow.Period{}
		for _, m := range group {
			old, known := k.meters[m.Meter]
			if !known || old.Market != m.Market || old.Decimals != m.Decimals { // its registers are in other steps
				continue
			}
			periods[m.Meter] = narrow.Period{From: m.Base.MeasuredAt, To: math.MaxInt64}
			if old.Base != nil && StartOf(old) == nil && old.Base.MeasuredAt >= m.Base.MeasuredAt {
				first[m.Meter] = old.Base
			}
		}
		err := narrow.EachRejected(ctx, r.Node, group[0].Market, periods, func(one api.Reading) {
			if earliest := first[one.Meter]; one.Register != nil && (earliest == nil || one.MeasuredAt < earliest.MeasuredAt) {
				first[one.Meter] = &api.Base{Register: *one.Register, MeasuredAt: one.MeasuredAt}
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return first, nil
}

// lowStart describes a start that is far below the first reading, or returns "". Without a reading, it is one so old
// that the rules would pay such a difference immediately.
func (k MeterComparison) lowStart(m api.Meter, first *api.Base) string {
	start, market := *m.Base, k.markets[m.Market]
	elapsed := k.reader.Now.UnixMilli() - start.MeasuredAt
	units := api.Uint64(oracle.MostUnits(uint64(m.Capacity), elapsed, market.MaxGapMs))
	if first != nil {
		elapsed, units = first.MeasuredAt-start.MeasuredAt, first.Register-min(first.Register, start.Register)
	}
	if m.Highest > 0 {
		units = min(units, m.Highest-min(m.Highest, start.Register))
	}
	if uint64(units) <= meterstart.UsualRise(uint64(m.Capacity), m.IntervalMs, elapsed) {
		return ""
	}
	text := fmt.Sprintf("meter %s starts at %s, at %s", m.Meter, QuantityOf(m, start.Register), words.Time(start.MeasuredAt))
	if first != nil {
		text += fmt.Sprintf(", far below the %s that it showed at %s. The difference can be paid.", QuantityOf(m, first.Register), words.Time(first.MeasuredAt))
	} else {
		text += fmt.Sprintf(", so its first reading is paid for all that it shows above that, up to %s.", QuantityOf(m, units))
	}
	if !k.isAgreed(m) && market.Series == nil { // those have their own prices
		text += k.atStake(m, units, uint64(market.UnitPrice))
	}
	return text + " Sign only if the device showed this start then. A new meter needs none: its first reading sets it."
}

// warnOfFirstValue compares the first value of a new device with its first rejected reading.
func (r *reviewer) warnOfFirstValue(ctx context.Context, k MeterComparison, b *fsm.RebaseMeter, price uint64) error {
	m, entered := k.meters[b.Meter], api.Uint64(b.Register)
	first, err := r.firstOfNewDevice(ctx, m, b.MeasuredAt)
	if first == nil {
		return err
	}
	shown := api.Uint64(first.Register)
	var units api.Uint64
	var effect string
	switch usual := oracle.MostUnits(uint64(m.Capacity), m.IntervalMs, math.MaxInt64); {
	case entered > shown:
		units, effect = entered-shown, "that it counts up to this value are NEVER PAID"
	case uint64(shown-entered) > usual:
		units, effect = shown-entered, "below that reading are PAID TOO, as soon as they fit the capacity"
	default:
		return nil
	}
	r.add(Warning, "the new device of meter %s showed %s at %s, but its first value is given as %s. The %s %s.%s Sign only if the new device showed this value.",
		m.Meter, QuantityOf(m, shown), words.Time(first.MeasuredAt), QuantityOf(m, entered), QuantityOf(m, units), effect, k.atMarketsPrice(m, units, price))
	return nil
}

// firstOfNewDevice returns the first rejected reading of a meter's new device, or nil. If that device counts above the
// old one, only the time of the exchange tells their readings apart.
func (r *reviewer) firstOfNewDevice(ctx context.Context, m api.Meter, exchanged int64) (*meterstart.Reading, error) {
	if m.Base == nil {
		return nil, nil
	}
	var readings []meterstart.Reading
	periods := map[string]narrow.Period{m.Meter: {From: m.Base.MeasuredAt + 1, To: math.MaxInt64}}
	err := narrow.EachRejected(ctx, r.Node, m.Market, periods, func(one api.Reading) {
		if one.Register != nil {
			readings = append(readings, meterstart.Reading{Register: uint64(*one.Register), MeasuredAt: one.MeasuredAt})
		}
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(readings, func(a, b meterstart.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	if own := meterstart.OfNewDevice(uint64(m.Capacity), uint64(m.Base.Register), readings); len(own) > 0 {
		return &own[0], nil
	}
	if i := slices.IndexFunc(readings, func(one meterstart.Reading) bool { return one.MeasuredAt >= exchanged }); i >= 0 {
		return &readings[i], nil
	}
	return nil, nil
}
