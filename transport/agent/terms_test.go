package agent

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func readingAt(register uint64, at int64, base api.Base, facts Facts) Reading {
	c := Reading{Market: "energy", Meter: "m", Register: Register{register, at}, Facts: facts}
	c.setBase(&base)
	return c
}

// A meter has stopped at 13,000, of which 3,000 wait. Its provider repeats the register until there is room.
func TestRepeatedRegisterClaimsWaitingUnits(t *testing.T) {
	grid := &Series{rows: map[string][]Register{"m": {{0, 0}, {900_000, 20 * quarter}}}}
	for name, rule := range map[string]Rule{
		"rate":      {MaxDeltaPerHour: limitOf(4000)},
		"stale run": {StaleRun: &StaleRun{Readings: 2}},
		"outlier":   {Outlier: &Outlier{Steps: 6, Deviations: 3, Low: true}},
		"reference": {Reference: &Reference{Series: "grid", MaxGap: Duration(1 << 50), Missing: Reject}},
	} {
		rule.Market, rule.Meter = "energy", "*"
		j := NewEvaluator(Policy{Rules: []Rule{rule}}, map[string]*Series{"grid": grid})
		for step := range int64(7) {
			j.Record(Reading{Market: "energy", Meter: "m", Register: Register{uint64(10_000 + 500*step), step * quarter}}, Verdict{Vote: Accept})
		}
		for step := int64(7); step < 12; step++ {
			v := j.Decide(readingAt(13_000, step*quarter, api.Base{Register: 10_000, Refunded: 3_000, MeasuredAt: (step - 1) * quarter}, Facts{Capacity: 4000}))
			if v.Vote != Accept || v.Excluded != 0 {
				t.Errorf("%s, reading %d: %+v", name, step, v)
			}
		}
	}
}

func TestRaisedCapacityExcludesNothing(t *testing.T) {
	for capacity, excluded := range map[uint64]uint64{1000: 4000, 10_000: 0} {
		j, base := evaluatorFor(Rule{}), api.Base{Register: 1}
		if v := j.Decide(readingAt(2001, quarter, base, Facts{Capacity: 1000})); v.Reason != AboveRate {
			t.Fatalf("%+v", v)
		}
		if v := j.Decide(readingAt(4001, 2*quarter, base, Facts{Capacity: capacity})); v.Vote != Accept || v.Excluded != excluded {
			t.Errorf("capacity %d: %+v, want %d excluded", capacity, v, excluded)
		}
	}
}

// A roof of 5 kW with an interval of an hour is read once a month.
func TestMonthsAfterAStartCount(t *testing.T) {
	const start, month = 1000 * dayMs, 30 * dayMs
	m := api.Meter{Capacity: 5000, Decimals: 6, IntervalMs: hourMs, CountsFrom: start, Base: &api.Base{MeasuredAt: start}}
	market := api.MarketRow{Unit: "MWh", MaxGapMs: 366 * dayMs}
	j := evaluatorFor(Rule{})
	for m.Fresh = true; m.Base.MeasuredAt < start+3*month; m.Fresh = false {
		next := api.Base{Register: m.Base.Register + 600_001, MeasuredAt: m.Base.MeasuredAt + month}
		if v := j.Decide(readingAt(uint64(next.Register), next.MeasuredAt, *m.Base, FactsOf(market, m))); v.Vote != Accept || v.Excluded != 0 {
			t.Errorf("register %d: %+v", next.Register, v)
		}
		m.Base = &next
	}
}

// The room for a coarse register is a kWh in every unit of the market.
func TestRoomIsNoMWh(t *testing.T) {
	for unit, decimals := range map[string]uint8{"kWh": 3, "MWh": 6, "GWh": 9} {
		facts := FactsOf(api.MarketRow{Unit: unit}, api.Meter{Decimals: decimals})
		for register, want := range map[uint64]Vote{1000: Accept, 1_000_000: Reject} {
			if v := evaluatorFor(Rule{MaxDeltaPerHour: limitOf(100)}).Decide(readingAt(register, quarter, api.Base{}, facts)); v.Vote != want {
				t.Errorf("%d Wh in a market of %s: %+v", register, unit, v)
			}
		}
	}
}

func TestFindingExcludesNewUnits(t *testing.T) {
	for _, finding := range Findings() {
		j, base := evaluatorFor(Rule{Exclude: finding, StaleRun: &StaleRun{Readings: 2}}), api.Base{Register: 1000, Excluded: 50}
		for i, want := range [][2]uint64{{1200, 250}, {1200, 250}, {1200, 250}, {9000, 8050}} {
			v := j.Decide(readingAt(want[0], int64(i+1)*quarter, base, Facts{Capacity: 1000}))
			if v.Vote != Accept || !v.Stated || v.Excluded != want[1] || v.Cause != finding {
				t.Errorf("%s, register %d: %+v", finding, want[0], v)
			}
		}
	}
	_, err := ParsePolicy([]byte(`{"rules": [{"market": "energy", "meter": "*", "exclude": "rate"}]}`))
	if err == nil || !strings.Contains(err.Error(), "expected one of not_found, ") {
		t.Error(err)
	}
}
