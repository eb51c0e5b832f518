package importer

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/oracle"
)

// priceGaps are the readings of a plan that get the lowest price of their time.
type priceGaps struct {
	periods      []narrow.Period
	units        uint64
	paid, atMean value
}

func (g *priceGaps) add(before narrow.Mark, r intake.Reading, tariff oracle.Tariff) {
	if price := tariff.Price(before.MeasuredAt, r.MeasuredAt); price.IsGap() && r.Register > before.Register {
		grown := r.Register - before.Register
		g.periods, g.units = append(g.periods, narrow.Period{From: before.MeasuredAt, To: r.MeasuredAt}), g.units+grown
		g.paid.add(grown, price.UnitPrice)
		g.atMean.add(grown, price.Mean)
	}
}

// costTenthOf reports whether the gaps lose more than a tenth of a value.
func (g *priceGaps) costTenthOf(all *value) bool {
	lost := new(big.Int).Sub(&g.atMean.sum, &g.paid.sum)
	return lost.Mul(lost, big.NewInt(10)).Cmp(&all.sum) > 0
}

// checkGaps ends a plan before its first gap if they are costly, since a gap is not paid later. A small loss gets only a
// warning, because readings that wait can become too old. So does a gap that no other file can fill.
func (p *prices) checkGaps(m *importedMeter, plan *intake.Plan, accepted bool) {
	var tooOld, coarse priceGaps
	var all value
	tariff := p.tariff(m.meter)
	for before, r := range plan.Steps() {
		if plan.TooOld > 0 && plan.Mark != nil && before.MeasuredAt == plan.Mark.MeasuredAt {
			tooOld.add(before, r, tariff)
		} else {
			coarse.add(before, r, tariff)
			all.add(r.Register-min(before.Register, r.Register), tariff.Price(before.MeasuredAt, r.MeasuredAt).Mean)
		}
	}
	if tooOld.units > 0 {
		m.Warnings = append(m.Warnings, p.gapsText(m, &tooOld)+"Intervals that are too old for the market have no reading of their own: import files sooner")
	}
	if coarse.units == 0 {
		return
	}
	text := p.gapsText(m, &coarse) + "Import finer values, if you can get them"
	if m.meter.IntervalMs > oracle.MaxMeanMs {
		text += ". The admins can shorten the meter's interval: " + advice.Command("meter set").With("meter", m.Meter).With("interval", "15m").With("post").String()
	}
	if accepted || !coarse.costTenthOf(&all) || p.amount(&coarse.paid, m.meter) == p.amount(&coarse.atMean, m.meter) {
		m.Warnings = append(m.Warnings, text)
		return
	}
	first, maxAge := coarse.periods[0], p.market.MaxReadingAgeMs
	n := slices.IndexFunc(plan.Readings, func(r intake.Reading) bool { return r.MeasuredAt == first.To })
	m.LeftOut = append(m.LeftOut, text, fmt.Sprintf("meter %s: not sent: %s from that gap on, because a gap is not paid later. "+
		"Import finer values, or accept that loss with --accept-gaps. Finer values start to become too old at %s, and these readings at %s",
		m.Meter, phrase.Count(uint64(len(plan.Readings)-n), "reading"), words.Time(first.From+maxAge), words.Time(first.To+maxAge)))
	plan.Readings, m.ToSend = plan.Readings[:n], new(n)
}

func (p *prices) gapsText(m *importedMeter, g *priceGaps) string {
	return fmt.Sprintf("meter %s: %s in %s get the lowest price of a gap, because more than %s pass between two readings, first from %s to %s. "+
		"That pays %s instead of %s at the mean price. ", m.Meter, m.quantity(g.units), phrase.Count(uint64(len(g.periods)), "reading"),
		phrase.Duration(oracle.MaxMeanMs), words.Time(g.periods[0].From), words.Time(g.periods[0].To), p.amount(&g.paid, m.meter), p.amount(&g.atMean, m.meter))
}
