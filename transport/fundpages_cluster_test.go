//go:build system

package transport_test

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The market energy is for claims, and heat is for gateways. The pages follow as each part comes into use.
func TestSystemPagesFollowWhatAFundUses(t *testing.T) {
	c := startWith(t, func(c *transport.Config) { c.Limits.ChecksPerSecond, c.Limits.ChecksBurst = 1e6, 1e6 }, func(g *genesis.Genesis) {
		heat := g.Markets[0]
		heat.Market = "heat"
		g.Markets = append(g.Markets, heat)
		g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: "heat", Oracle: "oracle-a", Weight: 1})
		g.Markets[0].ExpiryBlocks = uint64(7*24*time.Hour.Milliseconds()) / uint64(g.BlockMs)
		g.Markets[0].DisputeWindowBlocks, g.Markets[0].FeeBps = 1, 0
	})
	v := views{&story{threeNodes: c, web: insecure(t)}, t, map[string]browser{}, new(uint64)}
	v.raiseRules()
	v.page("ada", "/", "There is no agreement yet.", "Other pages: Markets · Treasury", "not: free to spend", "not: Payers hold")

	meter := fsm.MeterRow{Meter: meterA, Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1}
	v.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{meter}})
	v.Threshold(agreementOf("city", "sunny", 2_000))
	v.attest(t)
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 8_000, base.Add(time.Hour))
	v.page("city", "/", "Still owed 800 BLOCK 800 BLOCK wait for a deposit")
	v.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 5_000}, Reference: "tranche"})
	v.Until("the release", func() bool { return v.settlement("1").Status == "released" })
	v.correct(1, fsm.CorrectionRow{Meter: meterA, Settlement: 1, Units: 3_000, Amount: fsm.Amount{Lo: 300}})
	const money = "Left for further claims 4,500 BLOCK Still owed 500 BLOCK 500 BLOCK released Paid 0 BLOCK 300 BLOCK recovered by corrections Left below the ceiling 1,500 BLOCK"
	v.page("ada", "/", money, "5 kWh 800 BLOCK 300 BLOCK corrected")
	v.page("windy", "/", "There is no claim yet.", "not: 500 BLOCK")

	v.Threshold(&fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: fsm.Amount{Lo: 7}, Reference: "gift"})
	v.page("ada", "/", money, "free to spend 7 BLOCK", "Other pages: Markets")
	if uses := readAs[api.Reader](t, v.story, "windy", "/v1/reader").Uses; uses != (api.Uses{Claims: true}) {
		t.Errorf("a provider reads %+v", uses)
	}

	meter.Meter, meter.Provider = meterB, "windy"
	v.Threshold(&fsm.RegisterMeters{Market: "heat", Meters: []fsm.MeterRow{meter}})
	v.accepted(t, "windy", "m/"+meterB, &fsm.SubmitReading{
		Market: "heat", Meter: meterB, MeasuredAt: base.UnixMilli(), Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	v.page("ada", "/", money, "Energy in 7 days", "Payers hold", "not: Other pages")
	v.page("windy", "/", "This month", "not: Money from the fund")
}
