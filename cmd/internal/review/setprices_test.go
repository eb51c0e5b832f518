package review

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The deadline of set_prices is the last time at which the rules accept it.
func TestDeadlineOfPrices(t *testing.T) {
	s := stageAfter(t,
		"do admins set_market market=spot unit=MWh unit_price=8000 skew_ms=5m",
		"do admins set_oracle_weight market=spot oracle=olga weight=1",
		"do admins register_meters market=spot meters=[meter=m1 provider=sunny payer=city interval_ms=1h capacity=100]",
		"do admins set_prices market=spot from=2027-03-09 until=[2027-03-12] unit_prices=[8000] highest=100000",
		"epochs 1")
	deadline := func(from string) Deadline {
		e := s.unsigned("ann", "set_prices market=spot highest=90000 from="+from)
		return Lookup{Node: s.client, Genesis: s.genesis}.deadlineOf(t.Context(), must(command.Parse(e)))
	}
	if d := deadline("2027-03-10"); d.Cause != "" || d.Unknown {
		t.Errorf("a market without readings: %+v", d)
	}

	s.act("do sunny submit_reading market=spot meter=m1 register=1")
	if d := deadline("2027-03-11"); !d.At.Equal(time.Date(2027, 3, 10, 23, 55, 0, 0, time.UTC)) {
		t.Errorf("tomorrow: %+v", d)
	}
	if d := deadline("2027-03-12"); d.Cause != "" || d.Unknown {
		t.Errorf("the end of the series: %+v", d)
	}
	if early, last := deadline("+299s"), deadline("+300s"); !early.Passed() || last.Passed() {
		t.Errorf("within the skew: %+v; after it: %+v", early, last)
	}
	s.act("do admins set_prices market=spot highest=90000 from=+300s")
}

func TestPriceOfASuccessorBeforeTheSeries(t *testing.T) {
	euro := phrase.Money{Symbol: "EUR", Decimals: 2}
	flat := api.Market{MarketRow: api.MarketRow{Market: "energy", Unit: "kWh", UnitPrice: 25}}
	warning := func(price api.Uint64, lastRead int64) string {
		spot := api.Market{MarketRow: api.MarketRow{Market: "spot", Unit: "MWh", UnitPrice: price}, Series: &api.SeriesSummary{Start: 1000}}
		return PriceBeforeSeries(euro, api.Meter{Base: &api.Base{MeasuredAt: lastRead}}, flat, spot)
	}
	if got := warning(8000, 999); !strings.Contains(got, "(0.08 EUR per kWh), where market energy pays 0.25 EUR per kWh") {
		t.Errorf("a lower price: %q", got)
	}
	if same, started := warning(25_000, 999), warning(8000, 1000); same != "" || started != "" {
		t.Errorf("the same price: %q; after the start: %q", same, started)
	}
}
