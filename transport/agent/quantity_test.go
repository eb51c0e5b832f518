package agent

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func parsed(t *testing.T, members string) Policy {
	t.Helper()
	text := `{"references": {"r": {"file": "r.csv"}}, "rules": [{"market": "energy", "meter": "*", ` + members + `}]}`
	p, err := ParsePolicy([]byte(text))
	if err != nil || !valid(t, text) {
		t.Fatalf("%s: %v, or the schema rejects it", members, err)
	}
	return p
}

func TestQuantitiesFitEveryMeter(t *testing.T) {
	for _, tt := range []struct {
		rate, market string
		decimals     uint8
		steps        uint64
	}{
		{"6 kW", "kWh", 3, 6000},
		{"6 kW", "kWh", 4, 60_000},
		{"6kWp", "MWh", 6, 6000},
		{"0.006 MWh/h", "kWh", 1, 60},
		{"5500 W", "kWh", 0, 6},
		{"6000", "kWh", 4, 6000},
		{"2.5 m3 per hour", "m3", 2, 250},
	} {
		j := NewEvaluator(parsed(t, `"max_delta_per_hour": "`+tt.rate+`"`), nil)
		facts := FactsOf(api.MarketRow{Unit: tt.market}, api.Meter{Decimals: tt.decimals})
		for growth, want := range map[uint64]Vote{tt.steps + 1: Accept, tt.steps + 2: Reject} { // one step is room
			if v := j.Evaluate(readingAt(1+growth, hourMs, api.Base{Register: 1}, facts)); v.Vote != want {
				t.Errorf("%+v, %d steps: %+v", tt, growth, v)
			}
		}
	}
}

func TestEveryLimitKeepsItsUnit(t *testing.T) {
	written, err := json.Marshal(parsed(t, `"max_delta_per_hour": "0.5 kW", "max_register_step": "0.5 kWh",
		"min_register": "0.5 kWh", "max_register": "500 Wh", "site": {"latitude": 1, "longitude": 1},
		"night": {"from": "22:00", "to": "03:00", "utc_offset": "Z", "max_delta": "0.5 kWh"}, "dark": {"sun_below": 0, "max_delta": "0.5 kWh"},
		"stale_run": {"readings": 3, "max_delta": "0.5 kWh"}, "repeated_deltas": {"readings": 3, "tolerance": "0.5 kWh"},
		"outlier": {"steps": 3, "deviations": 1, "margin_per_hour": "500 W"}, "reference": {"series": "r", "tolerance": "0.5 kWh"}`))
	if err != nil {
		t.Fatal(err)
	}
	p, err := ParsePolicy(written)
	if err != nil {
		t.Fatal(err)
	}
	steps := func(decimals uint8) string {
		r, _ := p.Rules[0].inSteps("kWh", decimals)
		text, _ := json.Marshal(r)
		return string(text)
	}
	if strings.Count(steps(4), `"5000"`) != 10 || strings.Count(steps(1), `"5"`) != 10 {
		t.Errorf("%s\n%s", steps(4), steps(1))
	}
	p.Rules[0].Night.MaxDelta, p.Rules[0].Outlier = 7, nil
	if got := steps(4); strings.Count(got, `"5000"`) != 8 || !strings.Contains(got, `"max_delta":"7"`) {
		t.Errorf("after a program has changed two limits: %s", got)
	}
}

func TestWrongQuantities(t *testing.T) {
	for member, want := range map[string]string{
		`"max_delta_per_hour": "0.5"`:                "is neither whole steps",
		`"max_delta_per_hour": "1,5 kW"`:             "is neither whole steps",
		`"max_delta_per_hour": "-6 kW"`:              "is neither whole steps",
		`"max_register_step": "6 kW"`:                "is a power",
		`"max_register": "99999999999999999999 kWh"`: "more than a register can hold",

		`"reference": {"series": "r", "tolerance": "0", "scale_ppm": "1 kWh"}`: "scale_ppm",
	} {
		if _, err := ParsePolicy([]byte(ruled(member))); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 5") {
			t.Errorf("%s: %v", member, err)
		}
	}
	for _, rate := range []string{"6 kVA", "6 mW", "6 m3"} {
		p, market := parsed(t, `"max_delta_per_hour": "`+rate+`"`), api.MarketRow{Market: "energy", Unit: "kWh"}
		if err := p.CheckUnits([]api.Market{{MarketRow: market}}); err == nil || !strings.Contains(err.Error(), "rule 1: max_delta_per_hour") {
			t.Errorf("%s: %v", rate, err)
		}
		if v := NewEvaluator(p, nil).Decide(readingAt(1, hourMs, api.Base{}, FactsOf(market, api.Meter{}))); v.Vote != Abstain || v.Reason != WrongUnit {
			t.Errorf("%s: %+v", rate, v)
		}
	}
}

func TestStalenessMustAllowForLatePrices(t *testing.T) {
	for _, tt := range []struct {
		limit, market string
		series        *api.SeriesSummary
		want          string
	}{
		{"26h", "energy", &api.SeriesSummary{}, "rule 1 has a max_staleness of 26 h, but readings of market energy may wait 2 days"},
		{"48h", "energy", &api.SeriesSummary{}, ""},
		{"0s", "energy", &api.SeriesSummary{}, ""},
		{"26h", "energy", nil, ""},
		{"26h", "spot", &api.SeriesSummary{}, ""},
	} {
		market := api.Market{MarketRow: api.MarketRow{Market: tt.market, MaxReadingAgeMs: 2 * dayMs}, Series: tt.series}
		got := strings.Join(parsed(t, `"max_staleness": "`+tt.limit+`"`).SeriesWarnings([]api.Market{market}), "\n")
		if !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%+v: %q", tt, got)
		}
	}
}

func TestAgentWarnsOfLostMoney(t *testing.T) {
	w := watcherBy(parsed(t, `"max_delta_per_hour": "6000", "reference": {"series": "r", "tolerance": "0"}`))
	var logged strings.Builder
	w.log = slog.New(slog.NewTextHandler(&logged, nil))
	w.facts = map[string]*Facts{"fits": {Capacity: 6000, MarketUnit: "kWh", Decimals: 3}, "m": {Capacity: 50_000, MarketUnit: "kWh", Decimals: 4}}
	for _, meter := range []string{"fits", "m", "m"} {
		w.warnOfRate(meter)
	}
	w.vote([]api.Reading{reading(1, 1010, quarter), reading(2, 1020, 2*quarter)})
	for _, want := range []string{"allows 0.6 kWh an hour, below the capacity of meter m, 5 kWh an hour", "reference r cannot be read"} {
		if strings.Count(logged.String(), want) != 1 {
			t.Errorf("want %q once in %s", want, &logged)
		}
	}
}
