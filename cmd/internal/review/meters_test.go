package review

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

var (
	november = time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	december = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC).UnixMilli()

	testUnits = map[string]string{"energy": "kWh", "mwh": "MWh"}
)

// testMeters returns roofs of 5 kW: fresh has a start, used has credited a reading, and so on.
func testMeters() map[string]api.Meter {
	meters := map[string]api.Meter{}
	start, base := &api.Base{Register: 1_200_500, MeasuredAt: november}, &api.Base{Register: 1_500_250, MeasuredAt: december}
	for id, m := range map[string]api.Meter{
		"fresh": {Fresh: true, Base: start, Highest: 9_000_000}, "busy": {Fresh: true, Base: start, Pending: 2, Newest: base},
		"used": {Base: base}, "waits": {Base: base, Waiting: 750, WaitingGross: "19"},
	} {
		m.Meter, m.Market, m.Unit, m.Provider, m.Payer, m.Capacity, m.Decimals, m.IntervalMs, m.CountsFrom = id, "energy", "kWh", "p", "q", 5000, 3, 900_000, november
		meters[id] = m
	}
	return meters
}

func TestMeterComparison(t *testing.T) {
	k := MeterComparison{meters: testMeters(), Units: testUnits, money: phrase.Money{Symbol: "EUR", Decimals: 2}}
	k.agreed = AgreedSince{{"q", "p", "energy"}: 1}
	got := strings.Join(strings.Fields(k.Text([]fsm.MeterChange{
		{Meter: "waits", Until: &december},
		{Meter: "busy", Until: &november},
		{Meter: "used", Payer: new("r")},
		{Meter: "fresh", Market: new("mwh")}, // written by another program, which has converted nothing
		{Meter: "new", Market: new("mwh"), Decimals: new(uint8(3)), Capacity: new(uint64(5000)), Start: new(uint64(1)), Highest: new(uint64(1))},
	})+k.Rebase(&fsm.RebaseMeter{Meter: "waits", Register: 200, MeasuredAt: december})), " ")
	for _, want := range []string{
		"waits until none 2026-12-01 00:00:00 UTC",
		"fresh capacity 5.000 kWh per hour 5.000 MWh (5,000 kWh) per hour",
		"1 new meter in steps of 1 kWh, with a capacity of 5,000 kWh an hour; start 1 kWh; highest 1 kWh.",
		"CAUTION: meter waits has 0.75 kWh for 0.19 EUR that wait for room below a ceiling. They are never paid",
		"CAUTION: meter busy has 2 open readings, the newest measured 2026-12-01 00:00:00 UTC. Those after its end will be rejected.",
		"CAUTION: meter used has a reading that counts",
		"CAUTION: meter fresh leaves its agreement. q/p has none for market mwh",
		"CAUTION: meter fresh loses its base of 1,200.5 kWh.",
		"CAUTION: meter new starts at its highest register",
		"New device: paid from 0.200 on", "A rebase drops them",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in: %s", want, got)
		}
	}
}

func TestUnitsBeforeAnAgreementGetACaution(t *testing.T) {
	k := MeterComparison{agreed: AgreedSince{{"q", "p", "energy"}: december, {"q", "p", "free"}: december}}
	k.markets = map[string]api.Market{"energy": {MarketRow: api.MarketRow{UnitPrice: 1}}}
	row := func(payer, market string, from int64) fsm.MeterChange {
		return fsm.MeterChange{Payer: &payer, Provider: new("p"), Market: &market, CountsFrom: &from}
	}
	got := k.beforeAgreement([]fsm.MeterChange{
		row("q", "energy", november), row("q", "energy", december-1), row("q", "energy", december), row("q", "free", november), row("r", "energy", november),
	})
	if len(got) != 1 || !strings.Contains(got[0], "units of 2 meters count before agreement q/p begins, at 2026-12-01 00:00:00 UTC") {
		t.Errorf("%q", got)
	}
}
