package explorer

import (
	"strconv"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

type marketsView struct {
	frame
	Markets  []api.Market
	Steady   map[string]steadiness // by market; all together without a name
	progress map[string]api.MarketSummary
}

func marketsPage(v *visit) any {
	out := marketsView{frame: v.frame("Markets", "Markets")}
	out.Markets = read(v, api.GetMarkets, stale()).Markets
	out.Steady = v.steadiness("")
	out.progress = v.progress()
	return out
}

// progress reads the counts of each market that the reader may see.
func (v *visit) progress() map[string]api.MarketSummary {
	out := map[string]api.MarketSummary{}
	if summary := part(v, api.GetEnergySummary, stale()); summary != nil {
		for _, m := range summary.Markets {
			out[m.Market] = m
		}
	}
	return out
}

// Progress returns the counts of a market, or nil if the reader may not see them.
func (m marketsView) Progress(market string) *api.MarketSummary {
	if s, known := m.progress[market]; known {
		return &s
	}
	return nil
}

// Price writes the price of one unit.
func (f frame) Price(m api.MarketRow) string {
	return f.Amount(decimal(m.UnitPrice)) + " per " + phrase.UnitName(m.Unit)
}

// Percent writes a number of hundredths of a percent.
func (f frame) Percent(bps uint32) string {
	return phrase.Percent(uint64(bps) * 100)
}

// Units writes register units of a meter in the unit of its market.
func (f frame) Units(n api.Uint64, decimals uint8, unit string) string {
	return phrase.Quantity(phrase.Decimal(uint64(n), decimals), unit)
}

func decimal[N ~int | ~uint64](n N) string { return strconv.FormatInt(int64(n), 10) }
