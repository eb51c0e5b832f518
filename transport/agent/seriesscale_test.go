package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// comparedRoof is a roof that delivers 1,237 Wh in each hour of two days' daylight, beside a true reference.
type comparedRoof struct {
	unit           string // that the policy states
	seriesDecimals int    // the series counts 10^-n kWh
	meterDecimals  uint8
	falseWh        uint64 // that the meter adds at noon of the second day
}

// replay returns the verdict on the last reading, and the explanations of all by their reasons.
func (r comparedRoof) replay(t *testing.T) (last Verdict, explained map[Reason]string) {
	t.Helper()
	text, registers, wh := "meter,measured_at,register\n", []uint64{}, uint64(1_200_000)
	for h := range int64(49) {
		if h%24 >= 7 && h%24 <= 18 {
			wh += 1237
		}
		value := unit.Shift(decimal(wh), r.seriesDecimals-3)
		if r.unit == "" {
			value, _, _ = strings.Cut(value, ".")
		}
		text += fmt.Sprintf("m,%d,%s\n", h*hourMs, value)
		steps := wh
		if h >= 36 {
			steps += r.falseWh
		}
		for range r.meterDecimals - 3 {
			steps *= 10
		}
		registers = append(registers, steps)
	}
	p := parsed(t, `"reference": {"series": "r", "tolerance": "20 Wh"}`)
	p.References["r"] = Source{Unit: r.unit}
	series, err := p.References["r"].parse([]byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	e, explained := NewEvaluator(p, map[string]*Series{"r": series}), map[Reason]string{}
	facts := FactsOf(api.MarketRow{Unit: "kWh"}, api.Meter{Decimals: r.meterDecimals})
	for h, register := range registers {
		last = e.Decide(Reading{Market: "energy", Meter: "m", Register: Register{register, int64(h) * hourMs}, Facts: facts})
		explained[last.Reason] = last.Explanation
	}
	return last, explained
}

func TestReferenceInScaleExcludesOnlyFalseEnergy(t *testing.T) {
	for roof, want := range map[comparedRoof]uint64{
		{unit: "Wh", seriesDecimals: 3, meterDecimals: 4}:                  0,
		{unit: "kWh", meterDecimals: 3}:                                    0,
		{unit: "MWh", seriesDecimals: -3, meterDecimals: 5}:                0,
		{unit: "kWh", meterDecimals: 4, falseWh: 500}:                      5000,
		{unit: "Wh", seriesDecimals: 3, meterDecimals: 3, falseWh: 90_000}: 90_000,
		{seriesDecimals: 3, meterDecimals: 3, falseWh: 500}:                500,
		{seriesDecimals: 3, meterDecimals: 3, falseWh: 90_000}:             90_000, // a jump is no other scale
	} {
		if v, explained := roof.replay(t); v.Vote != Accept || v.Excluded != want || explained[OffScale] != "" {
			t.Errorf("%+v: %+v, %q", roof, v, explained[OffScale])
		}
	}
}

func TestReferenceFarFromTheScaleNeverExcludes(t *testing.T) {
	for roof, want := range map[comparedRoof]Vote{
		{seriesDecimals: 3, meterDecimals: 4}:               Reject,
		{seriesDecimals: 3, meterDecimals: 6, falseWh: 500}: Reject,
		{seriesDecimals: 0, meterDecimals: 3}:               Reject,
		{seriesDecimals: 4, meterDecimals: 3}:               Accept,
	} {
		if v, explained := roof.replay(t); v.Vote != want || v.Excluded != 0 || !strings.Contains(explained[OffScale], "set its unit") {
			t.Errorf("%+v: %+v, %q", roof, v, explained[OffScale])
		}
	}
}

func TestWrongUnitsOfAReference(t *testing.T) {
	for source, want := range map[string]string{
		`"file": "r.csv", "unit": "kW"`:     "is a rate",
		`"file": "r.csv", "unit": "0.1 Wh"`: "has a number",
		`"meters": "pv-*", "unit": "Wh"`:    "remove unit",
	} {
		text := `{"references": {"r": {` + source + `}}, "rules": [{"market": "energy", "meter": "*"}]}`
		if _, err := ParsePolicy([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", source, err)
		}
	}
	if v, _ := (comparedRoof{unit: "m3", meterDecimals: 3}).replay(t); v.Vote != Abstain || v.Reason != WrongUnit {
		t.Errorf("cubic metres for a market of energy: %+v", v)
	}
}
