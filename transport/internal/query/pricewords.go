package query

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// noticedPrices describes new steps of a price series.
func (s State) noticedPrices(p oracle.PricesChanged) api.Happening {
	if len(p.Until) == 0 {
		return api.Happening{Headline: "The admins set the price series", Detail: fmt.Sprintf("of market %s, which now ends on %s", p.Market, waiting.Date(p.From))}
	}
	headline := "The admins set prices"
	if len(p.Oracles) > 0 {
		headline = s.names(p.Oracles...) + " attested prices"
	}
	lowest, highest := slices.Min(p.UnitPrices), slices.Max(p.UnitPrices)
	prices := "at " + s.unitPrice(highest, p.Market)
	if lowest < highest {
		prices = "between " + s.Amount(Decimal(lowest)) + " and " + s.unitPrice(highest, p.Market)
	}
	return api.Happening{Headline: headline, Detail: fmt.Sprintf("of market %s from %s to %s: %s %s",
		p.Market, waiting.Date(p.From), waiting.Date(p.Until[len(p.Until)-1]), phrase.Count(uint64(len(p.Until)), "step"), prices)}
}

// noticedGap describes a reading that came too late for the mean of its prices.
func (s State) noticedGap(g oracle.Gap) api.Happening {
	return api.Happening{Headline: "Meter " + g.Meter + " had a gap", Detail: fmt.Sprintf("from %s to %s, so %s got the lowest price of that time, %s, instead of the mean of %s",
		waiting.Date(g.From), waiting.Date(g.Until), unit.Quantity(g.Units, g.Decimals, UnitOf(s, g.Market)), s.unitPrice(g.UnitPrice, g.Market), s.unitPrice(g.Mean, g.Market))}
}

func (s State) unitPrice(minor uint64, market string) string {
	return unit.Price(s.Money().Phrase(), minor, UnitOf(s, market))
}

// onAverage returns a clause with the price of a settlement if that is the mean of a series, and otherwise "".
func (s State) onAverage(b *fsm.SettlementReceipt) string {
	if b.Delta == 0 || !s.Oracle().Series(b.Market).Governs(b.ToMeasuredAt) {
		return ""
	}
	return ", at " + s.unitPrice(b.UnitPrice, b.Market) + " on average"
}
