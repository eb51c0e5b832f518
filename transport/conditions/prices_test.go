package conditions

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// newPricedVillage returns a village whose series starts after some quarters of an hour, and has no steps.
func newPricedVillage(t *testing.T, quarters int64) *village {
	v := newVillage(t, func(m *genesis.Market) { m.UnitPrice = 9_000 })
	for _, rules := range []uint32{3, 4} {
		v.do("ann", fsm.TypeRaiseRules, fsm.RaiseRules{ThresholdHeader: headerFor(v.View()), Rules: rules, Release: "v4"})
		v.tick(3)
	}
	steps := fsm.PriceSteps{Market: "energy", From: v.now + quarters*quarterMs}
	v.do("ann", fsm.TypeSetPrices, fsm.SetPrices{ThresholdHeader: headerFor(v.View()), PriceSteps: steps, Highest: 100_000})
	return v
}

// votePrices votes on steps of some quarters of an hour that follow the series.
func (v *village) votePrices(who string, quarters int64, prices ...uint64) {
	steps := fsm.PriceSteps{Market: "energy", From: v.View().Oracle().Series("energy").PricedUntil(), UnitPrices: prices}
	for i := range prices {
		steps.Until = append(steps.Until, steps.From+int64(i+1)*quarters*quarterMs)
	}
	v.do(who, fsm.TypeAttestPrices, fsm.AttestPrices{Header: v.header("0"), PriceSteps: steps})
}

// expectOfMarket is expect for a condition of the market, as a reader with a key gets it.
func (v *village) expectOfMarket(name string, words ...string) {
	v.t.Helper()
	text := ""
	for _, f := range v.watcher.Check().Found {
		if f.Name == name {
			text += f.Severity + " " + f.WithKey + " " + f.Condition("").Command
			v.contains(f.Sentence, []string{"energy", "not: olga", "not: otto"})
		}
	}
	if len(words) == 0 && text != "" {
		v.t.Errorf("%s is raised: %s", name, text)
	}
	v.contains(text, words)
}

func TestLatePricesAreNamedAndBlameNoMeter(t *testing.T) {
	v := newPricedVillage(t, 26)
	v.decide(accept, 100)
	v.expectOfMarket("prices_ending")
	v.decide(accept, 200, 300)
	v.expectOfMarket("prices_ending", "warning", "the start of its series", "olga, omar and otto have not voted", "prices show --market energy")
	v.votePrices("olga", 1, 8_000)
	v.votePrices("omar", 1, 8_000)
	v.votePrices("olga", 1, 7_000)
	v.vote(v.send("shed", 100), accept, "olga", "omar")
	v.expectOfMarket("prices_ending", "end at", "omar and otto have not voted")
	v.tick(22)
	v.decide(accept, 400) // at the end of the series
	v.expectOfMarket("prices_ended")

	v.tick(8)
	v.expectOfMarket("prices_ending")
	v.expectOfMarket("prices_ended", "critical", "ended at", "omar and otto have not voted", "wait in their gateways")
	v.expect(api.MeterSilent, "Meter shed", "not: Meter roof")

	v.votePrices("olga", 96, 7_000)
	v.votePrices("omar", 96, 7_000)
	v.expectOfMarket("prices_ended")
	v.expectOfMarket("prices_ending")
	v.expect(api.MeterSilent, "not: Meter roof") // its gateway needs a moment
	v.tick(1)
	v.expect(api.MeterSilent, "Meter roof")
}

func TestDifferingPricesAreNamed(t *testing.T) {
	v := newPricedVillage(t, 4)
	v.votePrices("olga", 1, 8_000, 4_050)
	v.expectOfMarket("prices_differ")
	v.votePrices("omar", 2, 8_000)
	v.expectOfMarket("prices_differ", "olga states 4,050", "omar states 8,000", "not: otto", waiting.Date(v.now+5*quarterMs))
	v.votePrices("otto", 1, 4_050)
	v.expectOfMarket("prices_differ")
}

func TestGapsOutlastARestartAndEnd(t *testing.T) {
	v := newPricedVillage(t, 1)
	v.votePrices("olga", 4, 8_000, 0, 8_000, 2_000)
	v.votePrices("omar", 4, 8_000, 0, 8_000, 2_000)
	v.decide(accept, 0)
	v.expect("meter_has_gaps")
	v.tick(7)
	v.decide(accept, 2_000)
	v.expect("meter_has_gaps", "Meter roof", "2.000 kWh", "8,000 BLOCK less", "a gap from")
	v.tick(7)
	v.decide(accept, 3_000)
	for range 2 {
		v.expect("meter_has_gaps", "3.000 kWh", "11,000 BLOCK less", "2 gaps", waiting.Date(v.now))
		v.watcher = NewWatcher(v.sight)
	}
	v.tick(90)
	v.expect("meter_has_gaps", "1.000 kWh", "3,000 BLOCK less")
	v.tick(6)
	v.expect("meter_has_gaps")
}
