package review

import (
	"cmp"
	"context"
	"fmt"
	"math"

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
