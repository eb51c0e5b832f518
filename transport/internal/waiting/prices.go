package waiting

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

// The sections of the runbook about price series, and the time for which a gap is reported.
const (
	LatePricesRunbook = "prices.md#prices-are-late"
	GapsRunbook       = "prices.md#a-meter-is-paid-for-gaps"

	RecentGapsMs = 24 * 3_600_000
)

// PricesEnd returns a clause about the end of a market's series.
func PricesEnd(v *fsm.View, market string) string {
	series := v.Oracle().Series(market)
	end := Date(series.PricedUntil())
	switch {
	case len(series.Steps) == 0:
		return fmt.Sprintf("market %s has no prices for the time after %s, the start of its series", market, end)
	case series.Awaits(v.Now()):
		return fmt.Sprintf("the prices of market %s ended at %s", market, end)
	}
	return fmt.Sprintf("the prices of market %s end at %s", market, end)
}

// WithoutPriceVote returns the oracles that have stated no price for the time after a market's series.
func WithoutPriceVote(v *fsm.View, market string) (oracles []string) {
	series := v.Oracle().Series(market)
	newest, _ := v.Oracle().Electorate(market, 0)
	for _, m := range newest.Members {
		if len(series.VoteOf(m.Oracle)) == 0 {
			oracles = append(oracles, m.Oracle)
		}
	}
	return oracles
}

// PriceVotes returns a clause about the votes that the next prices of a market lack.
func PriceVotes(v *fsm.View, market string) string {
	if missing := WithoutPriceVote(v, market); len(missing) > 0 {
		return fmt.Sprintf("%s %s not voted on the next prices", phrase.List(missing, "and"), phrase.Verb(uint64(len(missing)), "has", "have"))
	}
	return "too few oracles agree on the next prices"
}

// AwaitsPrices reports whether the next reading of a meter is due, and would be refused because its time has no price.
func AwaitsPrices(v *fsm.View, m oracle.Meter) bool {
	isDue := v.Now() >= max(m.BaseMeasuredAt+m.IntervalMs, m.CountsFrom)
	return isDue && v.Oracle().Series(m.Market).Awaits(v.Now()) && !IsRetired(m, v.Now()) && !IsComplete(m)
}

// GapsText returns a clause about some gaps of a meter: their units, and the money that they lost.
func GapsText(v *fsm.View, m oracle.Meter, gaps []oracle.Gap) string {
	var units uint64
	var lost oracle.Amount
	last := gaps[0]
	for _, g := range gaps {
		units, lost = units+g.Units, lost.Add(oracle.Amount{Lo: g.Units}.Mul64(g.Mean-g.UnitPrice))
		if g.Until > last.Until {
			last = g
		}
	}
	for range m.Decimals {
		lost = lost.Div64(10)
	}
	which := "a gap"
	if len(gaps) > 1 {
		which = phrase.Count(uint64(len(gaps)), "gap") + ", the last one"
	}
	return fmt.Sprintf("%s got the lowest price of their time, %s less than at the mean, because the readings had %s from %s to %s",
		Units(v, m, units), v.Money().Phrase().Amount(lost.String()), which, Date(last.From), Date(last.Until))
}
