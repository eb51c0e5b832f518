package explorer

import (
	"cmp"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// pricesFacts describes a change of a series, and lists its steps.
func (f frame) pricesFacts(p oracle.PricesChanged, of string) ([]fact, []stepRow) {
	end := oracle.Series{}.With(p.Prices).PricedUntil()
	facts := []fact{f.fact("market", p.Market), {Name: "From", Time: f.Time(p.From)}, {Name: "Priced until", Time: f.Time(end)}}
	if len(p.Oracles) > 0 {
		facts = append(facts, fact{Name: "Attested by", Value: phrase.List(p.Oracles, "and")})
	}
	return facts, f.stepRows(p.From, p.Steps(), cmp.Or(of, "unit"))
}

// gapFacts describes a reading that got the lowest of its prices.
func (f frame) gapFacts(g oracle.Gap, of string) []fact {
	price := func(minor uint64) string { return f.Price(api.Uint64(minor), cmp.Or(of, "unit")) }
	return []fact{
		f.fact("market", g.Market), f.fact("meter", g.Meter), f.fact(api.KindProvider, g.Provider), f.fact(api.KindPayer, g.Payer),
		{Name: "From", Time: f.Time(g.From)},
		{Name: "Until", Time: f.Time(g.Until)},
		{Name: "Counted", Value: f.Units(api.Uint64(g.Units), g.Decimals, of)},
		{Name: "Paid at", Value: price(g.UnitPrice) + ", the lowest price of that time"},
		{Name: "On average", Value: price(g.Mean)},
	}
}
