package agent

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A new meter whose first register is 0, dated 300 days ago, claims 3,900 kWh with the second one.
func TestOnlyTheLongestGapCounts(t *testing.T) {
	for facts, excluded := range map[Facts]uint64{{Capacity: 5000, MaxGapMs: 7 * dayMs}: 3_900_000 - 7*24*6000, {Capacity: 5000}: 0, {MaxGapMs: dayMs}: 0} {
		if v := evaluatorFor(Rule{}).Decide(readingAt(3_900_000, 300*dayMs, api.Base{}, facts)); v.Vote != Accept || v.Excluded != excluded {
			t.Errorf("%+v: %+v, want %d excluded", facts, v, excluded)
		}
	}
}

func limitOf(n uint64) *api.Uint64 { return (*api.Uint64)(&n) }

// The example in doc.go.
func TestExcludedUnits(t *testing.T) {
	j := evaluatorFor(Rule{MaxDeltaPerHour: limitOf(4000)})
	start := at(t, "2026-06-10T10:00:00Z")
	decide := func(step int64, register uint64) Verdict {
		return j.Decide(Reading{Market: "energy", Meter: "m", Register: Register{register, start + step*quarter}})
	}
	for step := int64(-7); step <= 0; step++ {
		decide(step, uint64(10_000+100*step))
	}
	for i, want := range []struct {
		register, excluded, jump uint64
		vote                     Vote
		reason                   Reason
	}{
		{28_100, 0, 0, Reject, AboveRate},
		{28_200, 18_100, 18_100, Accept, Excluded},
		{28_300, 18_100, 0, Accept, Plausible},
		{10_400, 200, 0, Reject, Decrease},
		{10_500, 300, 0, Accept, Plausible},
	} {
		v := decide(int64(i)+1, want.register)
		if v.Vote != want.vote || v.Reason != want.reason || v.Excluded != want.excluded || v.Jump != want.jump || v.Stated != (v.Vote == Accept) {
			t.Errorf("register %d: %+v", want.register, v)
		}
	}
}

// A policy with the night of another time zone must not take real energy away.
func TestAWrongNightExcludesNothing(t *testing.T) {
	site := Site{34.1, -117.4}
	night := &Night{From: 22 * 60, To: 3 * 60}
	for name, want := range map[string]bool{"by day": false, "at night": true} {
		j := evaluatorFor(Rule{Night: night})
		start, register, excluded := at(t, "2026-06-10T00:00:00Z"), 1e6, false
		for step := range int64(4 * 96) {
			now := start + step*quarter
			switch {
			case name == "by day": // 22:00 to 03:00 UTC is the afternoon in California
				register += max(0, float64(site.elevation(now))/10)
			case step%96 > 24 && step%96 < 72, step > 3*96+88: // each day, and the last night
				register += 500
			}
			v := j.Decide(Reading{Market: "energy", Meter: "m", Register: Register{uint64(register), now}})
			excluded = excluded || v.Excluded > 0
		}
		if excluded != want {
			t.Errorf("%s: excluded %t", name, excluded)
		}
	}
}

// A dispute has lowered the base by 3,000 units. The next register may have them or not. The units
// count neither as growth nor as movement.
func TestRefundedUnitsAreNoGrowth(t *testing.T) {
	grid := &Series{rows: map[string][]Register{"m": {{0, 0}, {100, quarter}, {200, 2 * quarter}, {300, 3 * quarter}}}}
	for name, tt := range map[string]struct {
		rule      Rule
		registers []uint64 // after the base of 10,000, which was 13,000
		votes     string
	}{
		"rate, kept":                  {Rule{MaxDeltaPerHour: limitOf(4000)}, []uint64{13_100, 13_200}, "aa"},
		"rate, corrected":             {Rule{MaxDeltaPerHour: limitOf(4000)}, []uint64{10_100, 10_200}, "aa"},
		"rate, corrected later":       {Rule{MaxDeltaPerHour: limitOf(4000)}, []uint64{13_100, 10_200, 10_300}, "arr"},
		"rate, more than refunded":    {Rule{MaxDeltaPerHour: limitOf(4000)}, []uint64{14_400}, "r"},
		"step, kept":                  {Rule{MaxRegisterStep: limitOf(200)}, []uint64{13_100, 13_200}, "aa"},
		"night, kept":                 {Rule{Night: &Night{From: 0, To: 60, MaxDelta: 100}}, []uint64{13_100, 13_200}, "aa"},
		"dark, kept":                  {Rule{Site: &Site{48, 11}, Dark: &Dark{SunBelow: 0, MaxDelta: 100}}, []uint64{13_100, 13_200}, "aa"},
		"reference, kept":             {Rule{Reference: &Reference{Series: "grid", Tolerance: 5, Report: true}}, []uint64{13_100}, "a"},
		"reference, corrected":        {Rule{Reference: &Reference{Series: "grid", Tolerance: 5, Report: true}}, []uint64{10_100}, "a"},
		"reference, more than either": {Rule{Reference: &Reference{Series: "grid", Tolerance: 5}}, []uint64{13_200}, "r"},
	} {
		rule := tt.rule
		rule.Market, rule.Meter = "energy", "*"
		j := NewEvaluator(Policy{Rules: []Rule{rule}}, map[string]*Series{"grid": grid})
		votes := ""
		for i, register := range tt.registers {
			c := Reading{Market: "energy", Meter: "m", Register: Register{register, int64(i+1) * quarter}}
			c.setBase(&api.Base{Register: 10_000, Refunded: 3_000})
			v := j.Decide(c)
			votes += string(v.Vote[0])
			if v.Observed != nil && *v.Observed != register {
				t.Errorf("%s: observed %d, not %d", name, *v.Observed, register)
			}
		}
		if votes != tt.votes {
			t.Errorf("%s: votes %s, want %s", name, votes, tt.votes)
		}
	}
}

// Whatever the registers and their order are, neither the cached walk nor an earlier verdict changes a
// total, and no total takes back units of the base.
func TestTotalsFollowFromReadingsAlone(t *testing.T) {
	rule := shipped(t, "oracle_policy.json").policy.Rules[0]
	rule.RepeatedDeltas.Readings = 3
	property.Check(t, func(t *rapid.T) {
		cached, other := evaluatorFor(rule), evaluatorFor(rule)
		base := api.Base{Register: 1_000_000, Excluded: 5000, MeasuredAt: dayMs}
		facts := Facts{Capacity: 5000, Unit: 1000, MaxGapMs: dayMs, ExpiryMs: hourMs}
		register, now := uint64(base.Register), base.MeasuredAt
		for range 100 {
			now += quarter * rapid.Int64Range(1, 4).Draw(t, "time")
			register += uint64(rapid.SampledFrom([]int64{0, 701, 701, 2500, 20_000, -3000}).Draw(t, "growth"))
			c := readingAt(register, now, base, facts)
			switch c.AcceptedAt = now; rapid.IntRange(0, 20).Draw(t, "fault") {
			case 19:
				c.MeasuredAt = max(base.MeasuredAt+1, now-hourMs)
			case 20:
				c.Value = rapid.Uint64().Draw(t, "garbage")
			}
			if h := other.histories[meterKey{"energy", "m"}]; h != nil {
				h.walked = nil
			}
			first, want := cached.Evaluate(c), other.Evaluate(c)
			other.Record(c, Verdict{Vote: Reject})
			v := cached.Decide(c)
			if !reflect.DeepEqual(first, v) || !v.sameVote(want) {
				t.Fatalf("%+v differs from %+v or %+v", v, first, want)
			}
			if v.Vote != Accept {
				continue
			}
			if minus(c.Value, v.Excluded) < uint64(base.Register-base.Excluded) || v.Stated && v.Cause == "" {
				t.Fatalf("%+v after the base %+v", v, base)
			}
			if rapid.IntRange(0, 9).Draw(t, "credited") == 9 {
				base = api.Base{Register: api.Uint64(c.Value), Excluded: api.Uint64(v.Excluded), MeasuredAt: c.MeasuredAt}
			}
		}
	})
}

func TestHistoryIsBounded(t *testing.T) {
	for name, tt := range map[string]struct {
		every, accepted int64 // time between two readings: of measuring, and of acceptance
		stuck           bool
		most            int
	}{
		"the base follows":       {quarter, quarter, false, recent + 2},
		"an import":              {quarter, 1, false, maxBehindBase + 1},
		"the base is stuck":      {quarter, quarter, true, 26*4 + recent + 2},
		"stuck, and each second": {1000, 1000, true, maxSinceBase},
	} {
		j, base := evaluatorFor(Rule{Night: &Night{To: 1}}), api.Base{}
		for i := int64(1); i < maxSinceBase+100; i++ {
			c := readingAt(uint64(i), i*tt.every, base, Facts{})
			c.AcceptedAt = i * tt.accepted
			if j.Decide(c); !tt.stuck {
				base = api.Base{Register: api.Uint64(i), MeasuredAt: c.MeasuredAt}
			}
			h := j.histories[meterKey{"energy", "m"}]
			if len(h.samples) > tt.most || len(h.profile) > tt.most+profileMs/quarter+1 {
				t.Fatalf("%s: %d samples and a profile of %d", name, len(h.samples), len(h.profile))
			}
		}
	}
}
