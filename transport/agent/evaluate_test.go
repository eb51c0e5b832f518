package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

func at(t *testing.T, text string) int64 {
	t.Helper()
	moment, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return moment.UnixMilli()
}

func TestEvaluator(t *testing.T) {
	p := examples(t)
	// 10:00 at +10:00 is midnight in UTC.
	noon := at(t, "2026-01-10T12:00:00+10:00")
	half := int64(30 * 60_000)
	reading := func(meter string, value uint64, earlier *Register) Reading {
		return Reading{Market: "energy", Meter: meter, Register: Register{value, noon}, AcceptedAt: noon, Base: earlier}
	}
	before := func(value uint64) *Register { return &Register{value, noon - half} }
	night := func(from, to string, added uint64) Reading {
		c := reading("pv-1", 1000+added, &Register{1000, at(t, from)})
		c.MeasuredAt = at(t, to)
		c.AcceptedAt = c.MeasuredAt
		return c
	}
	stale, undated := reading("pv-1", 1001, before(1000)), reading("pv-1", 1001, before(1000))
	stale.AcceptedAt = noon + 26*hourMs + 1
	undated.AcceptedAt = 0
	unknown := reading("pv-1", 1, nil)
	unknown.Unknown = true
	tests := []struct {
		name    string
		reading Reading
		vote    Vote
		why     Reason
		rule    int
		words   string
	}{
		{"within the rate", reading("pv-1", 4000, before(1000)), Accept, Plausible, 1, ""},
		{"room for one step of the register", reading("pv-1", 4001, before(1000)), Accept, Plausible, 1, ""},
		{"above the rate", reading("pv-1", 4002, before(1000)), Reject, AboveRate, 1, "the meter added 3002 in 30 min; the limit is 6000 an hour"},
		{"nothing added", reading("pv-1", 1000, before(1000)), Accept, Plausible, 1, ""},
		{"first register", reading("pv-1", 123_456_789, nil), Accept, FirstRegister, 1, "first"},
		{"step too long ago for the rate", reading("pv-1", 41_002, &Register{1000, noon - 24*hourMs}), Reject, AboveStep, 1, "the register rose by 40002; the limit is 40000"},
		{"step just right", reading("pv-1", 41_000, &Register{1000, noon - 24*hourMs}), Accept, Plausible, 1, ""},
		{"decrease", reading("pv-1", 999, before(1000)), Reject, Decrease, 1, "register 999 is below the earlier register of 1000"},
		{"decrease allowed", reading("lab-1", 999, before(1000)), Accept, Plausible, 3, "decrease"},
		{"below the least register", reading("home-1", 4, before(4)), Reject, BelowMinRegister, 2, "below the minimum of 5"},
		{"above the greatest register", reading("home-1", 1_000_000, nil), Reject, AboveMaxRegister, 2, "above the maximum of 999999"},
		{"rate of another rule", reading("home-1", 8500, before(1000)), Accept, Plausible, 2, ""},
		{"pattern of one character", reading("home-12", 8500, before(1000)), Abstain, NoRule, 0, "no rule"},
		{"no rule", reading("car-1", 1, nil), Abstain, NoRule, 0, "no rule"},
		{"overflow", reading("pv-1", ^uint64(0), before(0)), Reject, AboveStep, 1, "rose by"},
		{"another market", Reading{Market: "storage", Meter: "pv-1"}, Abstain, NoRule, 0, "no rule"},
		{"unknown meter", unknown, Reject, UnknownMeter, 0, "not registered"},
		{"counts at night", night("2026-01-10T23:00:00+10:00", "2026-01-11T00:30:00+10:00", 2), Reject, AtNight, 1, "22:00 to 04:00 (+10:00)"},
		{"silent at night", night("2026-01-10T23:00:00+10:00", "2026-01-11T00:30:00+10:00", 0), Accept, Plausible, 1, ""},
		{"the whole night", night("2026-01-10T22:00:00+10:00", "2026-01-11T04:00:00+10:00", 2), Reject, AtNight, 1, ""},
		{"begins before the night", night("2026-01-10T21:59:00+10:00", "2026-01-10T23:00:00+10:00", 1), Accept, Plausible, 1, ""},
		{"ends after the night", night("2026-01-11T03:00:00+10:00", "2026-01-11T04:01:00+10:00", 1), Accept, Plausible, 1, ""},
		{"by day", night("2026-01-10T12:00:00+10:00", "2026-01-10T12:30:00+10:00", 1), Accept, Plausible, 1, ""},
		{"a day and a night", night("2026-01-09T23:00:00+10:00", "2026-01-10T23:30:00+10:00", 1), Accept, Plausible, 1, ""},
		{"night by another offset", night("2026-01-10T23:00:00Z", "2026-01-10T23:30:00Z", 1), Accept, Plausible, 1, ""},
		{"too old", stale, Reject, TooOld, 1, "measured 26h0m0.001s before"},
		{"of unknown age", undated, Accept, Plausible, 1, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := NewEvaluator(p, nil).Decide(tt.reading)
			if v.Vote != tt.vote || v.Reason != tt.why || v.Rule != tt.rule || !strings.Contains(v.Explanation, tt.words) {
				t.Errorf("%+v, want %s for %s by rule %d (%s)", v, tt.vote, tt.why, tt.rule, tt.words)
			}
			limited := v.Reason != Plausible && v.Reason != FirstRegister && v.Reason != NoRule && v.Reason != UnknownMeter
			if limited != (v.Value != "" && v.Limit != "") {
				t.Errorf("value %q, limit %q", v.Value, v.Limit)
			}
		})
	}
}

func TestDefaults(t *testing.T) {
	for _, want := range []Vote{Abstain, Accept, Reject} {
		j := NewEvaluator(Policy{Default: want, Rules: []Rule{{Market: "energy", Meter: "pv-*"}}}, nil)
		if v := j.Decide(Reading{Market: "energy", Meter: "car-1"}); v.Vote != want {
			t.Errorf("default %s voted %s", want, v.Vote)
		}
		if v := j.Decide(Reading{Market: "energy", Meter: "car-1", Unknown: true}); v.Vote != Abstain {
			t.Errorf("an unknown meter got %s", v.Vote)
		}
	}
}

func TestFirstMatchingRuleDecides(t *testing.T) {
	strict, lax := api.Uint64(1), api.Uint64(1000)
	j := NewEvaluator(Policy{Rules: []Rule{
		{Market: "energy", Meter: "pv-1", MaxRegister: &lax}, {Market: "energy", Meter: "*", MaxRegister: &strict},
	}}, nil)
	for meter, want := range map[string]Vote{"pv-1": Accept, "pv-2": Reject} {
		if v := j.Decide(Reading{Market: "energy", Meter: meter, Register: Register{Value: 500}}); v.Vote != want {
			t.Errorf("%s: %s, want %s", meter, v.Vote, want)
		}
	}
	if got := j.policy.Markets(); len(got) != 1 || got[0] != "energy" {
		t.Errorf("markets %v", got)
	}
}

// The last accepted register stays available, however many rejected readings follow.
func TestPlausibleRegistersAreKept(t *testing.T) {
	j := evaluatorFor(Rule{RepeatedDeltas: &RepeatedDeltas{Readings: 3}})
	for i := range int64(1000) {
		v := j.Decide(Reading{Market: "energy", Meter: "m", Register: Register{100 + 7*uint64(i), quarter * i}})
		if i > 3 && (v.Reason != Repeated || v.Earlier.Value != 114) {
			t.Fatalf("reading %d: %+v, compared with %+v", i, v, v.Earlier)
		}
	}
}

func TestRatesDoNotOverflow(t *testing.T) {
	for _, tt := range []struct {
		delta   uint64
		elapsed int64
		want    uint64
	}{{0, 1, 0}, {1, hourMs, 1}, {1, 2 * hourMs, 0}, {5, hourMs / 2, 10}, {^uint64(0), 1, ^uint64(0)}, {^uint64(0), hourMs, ^uint64(0)}, {7, 0, ^uint64(0)}} {
		if got := perHour(tt.delta, tt.elapsed); got != tt.want {
			t.Errorf("%d in %d ms are %d an hour, want %d", tt.delta, tt.elapsed, got, tt.want)
		}
	}
}
