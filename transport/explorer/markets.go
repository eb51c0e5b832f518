package explorer

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

type marketsView struct {
	Frame    frame
	Markets  []api.Market
	Steady   map[string]steadiness // by market; all together without a name
	progress map[string]api.MarketSummary
}

func marketsPage(v *visit) any {
	out := marketsView{Frame: v.frame("Markets", "Markets")}
	out.Markets = read(v, api.GetMarkets, stale()).Markets
	out.Steady = v.steadiness("")
	out.progress = v.progress()
	return out
}

// progress reads the counts of each market that the reader may see.
func (v *visit) progress() map[string]api.MarketSummary {
	out := map[string]api.MarketSummary{}
	for _, m := range allowed(v, api.GetEnergySummary, stale()).Markets {
		out[m.Market] = m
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

// Price writes the price of one unit of a market, and beside that of a MWh the price of a kWh.
func (f frame) Price(minor api.Uint64, of string) string {
	return f.Amount(decimalText(minor)) + " per " + phrase.UnitName(of) + unit.Beside(unit.PerKWh(f.money, uint64(minor), of))
}

// Measured writes a quantity of a market with as many digits as people compare, and beside MWh the kWh.
func (f frame) Measured(units, of string) string {
	if of == unit.Connection { // they are counted, not measured
		return unit.ForPeople(unit.Shift(strings.ReplaceAll(units, ",", ""), 0), of)
	}
	text := phrase.Quantity(units, of)
	if power, energy := unit.Power(unit.KWh, of); energy && power < 0 && !strings.HasSuffix(text, unit.KWh) {
		text += unit.Beside(phrase.Quantity(unit.Shift(strings.ReplaceAll(units, ",", ""), -power), unit.KWh))
	}
	return text
}

// Percent writes a number of hundredths of a percent.
func (f frame) Percent(bps uint32) string {
	return phrase.Percent(uint64(bps) * 100)
}

// Units writes register units of a meter in the unit of its market.
func (f frame) Units(n api.Uint64, decimals uint8, of string) string {
	return unit.Quantity(uint64(n), decimals, of)
}

// counter writes a meter's register with all decimal places, so that it can be compared with the device's display.
func (f frame) counter(n api.Uint64, decimals uint8, counted string) string {
	if unit.InKWh("0", counted) != "" { // pages convert it to kWh
		return f.Units(n, decimals, counted)
	}
	return unit.Fixed(uint64(n), decimals, counted)
}

func decimalText[N ~int | ~uint64](n N) string { return strconv.FormatInt(int64(n), 10) }

// steadiness shows whether the figures of a market, or of all markets, are steady from week to week.
type steadiness struct{ api.GovernorSeries }

// steadyStates are the words for the states of a series.
var steadyStates = map[string]state{"steady": {"steady", "ok"}, "unsteady": {"not steady", "wait"}}

// Class and Word are for the template "state".
func (s steadiness) Class() string { return cmp.Or(steadyStates[s.State].Class, "soft") }
func (s steadiness) Word() string  { return cmp.Or(steadyStates[s.State].Word, "not known yet") }

// steadiness reads the judgements of one market, or of all, by name. The one of all together has no name.
func (v *visit) steadiness(market string) map[string]steadiness {
	out := map[string]steadiness{}
	g, _ := late(v, "whether the figures are steady", api.GetGovernor, stale("market", market))
	if g.Economy != nil {
		out[""] = steadiness{*g.Economy}
	}
	for _, m := range g.Markets {
		out[m.Market] = steadiness{m.GovernorSeries}
	}
	return out
}
