//go:build system

package agent

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// world has one meter, the rules of the committee, and three oracles whose agents have the same
// policy. Each agent asks for readings at times of its own, so it can miss some.
type world struct {
	t      *testing.T
	random *rand.Rand
	policy Policy
	series map[string]*Series
	rules  *oracle.State
	clock  oracle.Clock
	due    []oracle.DueExpire

	agents [3]*marketVoter
	logs   [3][]Decision
	seen   [3]uint64 // number of the last reading that each agent saw
	silent int       // the agent that votes on nothing, or -1

	credited uint64
	counts   map[uint64]bool // whether each closed reading was credited
}

func newWorld(t *testing.T, seed uint64, rule Rule, series map[string]*Series) *world {
	rule.Market, rule.Meter = "energy", "*"
	w := &world{
		t: t, random: rand.New(rand.NewPCG(seed, 1)), policy: Policy{Rules: []Rule{rule}}, series: series,
		rules: oracle.NewState(), counts: map[uint64]bool{}, silent: int(seed%4) - 1,
	}
	w.setClock(at(t, "2026-06-09T23:45:00Z"))
	for _, ref := range []*oracle.Refusal{
		w.rules.AddMarket(oracle.Market{
			ID: "energy", Noun: "electricity", Unit: "kWh", UnitPrice: 25, Asset: "BLOCK",
			SkewMs: 5 * minuteMs, MaxReadingAgeMs: 7 * dayMs, MaxGapMs: 7 * dayMs, DeviationPpm: 50_000, QuorumThresholdPpm: 660_000,
			ExpiryBlocks: 6 * 3_600, DisputeWindowBlocks: 100, DisputeEpochs: 1, MaxPendingPerMeter: 1_000, MaxLiveReadings: 1_000,
			Mode: oracle.ModeRealTime, Stage: oracle.StageLive,
		}),
		w.rules.SetOracleWeight("energy", "oracle-0", 1), w.rules.SetOracleWeight("energy", "oracle-1", 1), w.rules.SetOracleWeight("energy", "oracle-2", 1),
		w.rules.AddProvider("sun"),
		w.rules.AddMeter(oracle.Meter{ID: "m", Market: "energy", Provider: "sun", Payer: "grid", Capacity: 20_000, IntervalMs: quarter, Decimals: 3}),
	} {
		w.allowed(ref)
	}
	w.rules.BeginEpoch(w.clock, 0)
	for i := range w.agents {
		w.start(i)
	}
	return w
}

func (w *world) allowed(ref *oracle.Refusal) {
	w.t.Helper()
	if ref != nil {
		w.t.Fatal(ref)
	}
}

func (w *world) setClock(now int64) { w.clock = oracle.Clock{Now: now, Height: uint64(now / 1000)} }

// start starts an agent with the decisions in its log.
func (w *world) start(i int) {
	a := watcherBy(w.policy)
	a.evaluator.references = w.series
	a.facts = map[string]*Facts{"m": {Capacity: 20_000, Unit: 1000, IntervalMs: quarter, SkewMs: 5 * minuteMs, MaxGapMs: 7 * dayMs}}
	a.restore(w.logs[i])
	w.agents[i] = a
}

// submit adds a reading, and lets some agents vote.
func (w *world) submit(register uint64, now int64) {
	w.setClock(now)
	for len(w.due) > 0 && w.due[0].Height <= w.clock.Height {
		w.apply(w.rules.Expire(w.clock, "energy", w.due[0].Number))
		w.due = w.due[1:]
	}
	next := w.rules.LastNumber("energy") + 1
	_, effects, ref := w.rules.Submit(w.clock, "sun", oracle.SubmitReading{
		Market: "energy", Meter: "m", Register: register, MeasuredAt: now, IssuedAt: now, Quality: oracle.Quality{ClockSync: "synced", MeterStatus: "ok"},
	}, identityOf(next))
	w.allowed(ref)
	w.apply(effects)
	for _, i := range w.random.Perm(3) {
		if w.random.IntN(3) > 0 {
			w.vote(i)
		}
	}
}

// apply adds up what the rules credit.
func (w *world) apply(effects []oracle.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case oracle.DueExpire:
			w.due = append(w.due, e)
		case oracle.DueClose:
			w.apply(w.rules.CloseMeter(w.clock, e.Meter))
		case oracle.Closed:
			w.counts[e.Reading.Number] = e.Status == oracle.Baseline
		case oracle.Credited:
			w.counts[e.Reading.Number] = true
		case oracle.Settled:
			w.credited += e.Settlement.Delta
		case oracle.DisputeEnded:
			w.credited -= e.Upheld
		}
	}
}

// refund disputes units of each settlement measured from a time on. Provider and payer agree. The
// settlements wait for money, unless they cost nothing.
func (w *world) refund(from int64, units func(oracle.Settlement) uint64) {
	for i := range w.agents {
		w.vote(i)
	}
	var settlements []oracle.Settlement
	w.rules.Settlements("energy", 0, func(set oracle.Settlement) bool {
		settlements = append(settlements, set)
		return true
	})
	for _, set := range settlements {
		if set.FromMeasuredAt < from || set.Gross.IsZero() {
			continue
		}
		d, ref := w.rules.PrepareDispute(w.clock, oracle.Objection{
			Market: "energy", Settlement: set.Number, Opener: "sun", Reason: oracle.FalseReading, Owed: set.Delta - units(set), Overdue: w.clock.Height + 100,
		}, 0)
		w.allowed(ref)
		_, effects := w.rules.OpenDispute(w.clock, d) // an admission of the provider
		w.apply(effects)
	}
}

// vote lets an agent vote on all open readings that it has not seen.
func (w *world) vote(i int) {
	if i == w.silent {
		return
	}
	if w.random.IntN(50) == 0 {
		w.start(i)
	}
	var page []api.Reading
	m, _ := w.rules.Meter("m")
	w.rules.LiveReadings("energy", w.seen[i], func(r oracle.Reading) bool {
		one := reading(r.Number, r.Register, r.MeasuredAt)
		if one.Base = nil; m.HasBase {
			one.Base = &api.Base{Register: api.Uint64(m.BaseRegister), MeasuredAt: m.BaseMeasuredAt, Excluded: api.Uint64(m.Excluded), Refunded: api.Uint64(m.Refunded)}
		}
		page = append(page, one)
		w.seen[i] = r.Number
		return true
	})
	ballots, _, decided := w.agents[i].vote(page)
	for _, d := range decided {
		line, err := json.Marshal(d)
		if err != nil {
			w.t.Fatal(err)
		}
		var logged Decision
		if err := json.Unmarshal(line, &logged); err != nil {
			w.t.Fatal(err)
		}
		w.logs[i] = append(w.logs[i], logged)
	}
	for len(ballots) > 0 {
		var a fsm.Attest
		a, ballots = pack("energy", ballots)
		_, effects, ref := w.rules.Attest(w.clock, "oracle-"+decimal(uint64(i)), attestation(a))
		w.allowed(ref)
		w.apply(effects)
	}
}

func attestation(a fsm.Attest) oracle.Attestation {
	out := oracle.Attestation{Market: a.Market, Rejects: a.Rejects}
	for _, r := range a.Ranges {
		out.Ranges = append(out.Ranges, oracle.Range{From: r.From, To: r.To, Hash: r.Hash})
	}
	for _, x := range a.Exclusions {
		out.Exclusions = append(out.Exclusions, oracle.Exclusion(x))
	}
	return out
}

// lie is a way in which a register can be false.
type lie struct {
	name  string
	rule  Rule
	solar bool
	dead  bool                   // the plant delivers nothing meanwhile
	false func(step int) float64 // difference from the true register
	after int                    // most honest readings in a row that may be rejected then

	// refund is how many units of a settlement are refunded after the lie; nil without disputes.
	refund func(oracle.Settlement) uint64
}

// A day has 96 steps of 15 minutes. The lie begins at 22:00 of the fourth day and takes a day.
const (
	lieFrom, lieTo = 4*96 - 8, 5*96 - 8
	steps          = 7 * 96
)

func lies() []lie {
	site := &Site{Latitude: 48, Longitude: 11}
	roof := Rule{MaxDeltaPerHour: limitOf(6000), Site: site, Dark: &Dark{SunBelow: -3}, StaleRun: &StaleRun{Readings: 8, SunAbove: new(float64(15))}}
	home := Rule{MaxDeltaPerHour: limitOf(15_000)}
	compared := Rule{MaxDeltaPerHour: limitOf(15_000), Reference: &Reference{Series: "grid", Tolerance: 200, TolerancePPM: 20_000, Over: Duration(24 * time.Hour)}}
	during := func(step int) bool { return step >= lieFrom && step < lieTo }
	return []lie{
		{name: "honest home", rule: home},
		{name: "honest roof", rule: roof, solar: true},
		{name: "a jump that stays", rule: home, false: func(step int) float64 {
			if step >= lieFrom {
				return 18_000
			}
			return 0
		}},
		{name: "a jump that falls back", rule: home, after: 1, false: func(step int) float64 {
			if during(step) {
				return 18_000
			}
			return 0
		}},
		{name: "a single false register", rule: home, false: func(step int) float64 {
			if step == lieFrom {
				return 18_000
			}
			return 0
		}},
		{name: "energy at night", rule: roof, solar: true, false: func(step int) float64 {
			return 400 * float64(min(max(step-lieFrom, 0), 10)) // until 00:30
		}},
		{name: "slow inflation", rule: compared, after: 8, false: func(step int) float64 {
			if during(step) {
				return 60 * float64(step-lieFrom) // half as much as the home uses
			}
			return 0
		}},
		{name: "a dead plant", rule: roof, solar: true, dead: true},
		{name: "inflation that was refunded", rule: home, false: func(step int) float64 {
			if during(step) {
				return 60 * float64(step-lieFrom+1)
			}
			return 0
		}, refund: func(oracle.Settlement) uint64 { return 60 }},
		{name: "honest units that were refunded", rule: home, refund: func(set oracle.Settlement) uint64 { return set.Delta }},
	}
}

// Each world has three agents with the same policy, and one of them restarts now and then. After
// the register is honest again, the credited total is right, and honest readings count.
func TestSystemFalseRegisters(t *testing.T) {
	for _, l := range lies() {
		t.Run(l.name, func(t *testing.T) {
			for seed := range testrun.Size[uint64](2, 4) { // one with all agents, and one without each
				simulate(t, l, seed)
			}
		})
	}
}

func simulate(t *testing.T, l lie, seed uint64) {
	grid := &Series{rows: map[string][]Register{}}
	w := newWorld(t, seed, l.rule, map[string]*Series{"grid": grid})
	start := at(t, "2026-06-10T00:00:00Z")
	truth := 1e6
	for step := range steps {
		now := start + int64(step)*quarter
		switch {
		case !l.solar:
			truth += 50 + 400*w.random.Float64()*w.random.Float64()
		case !l.dead || step < lieFrom || step >= lieTo:
			truth += max(0, math.Sin(float64(l.rule.Site.elevation(now))/100*math.Pi/180)) * 1000 * (0.5 + 0.5*w.random.Float64())
		}
		grid.rows["m"] = append(grid.rows["m"], Register{uint64(truth), now})
		shown := truth
		if l.false != nil {
			shown += l.false(step)
		}
		if step == lieTo && l.refund != nil {
			w.refund(start+(lieFrom-1)*quarter, l.refund)
		}
		w.submit(uint64(shown), now)
	}
	for i := range w.agents {
		w.vote(i)
	}
	w.check(l, seed, grid.rows["m"])
}

// check compares the credited units with the true register, and counts the rejected readings.
func (w *world) check(l lie, seed uint64, truth []Register) {
	rejected, run, longest := 0, 0, 0 // longest is the most honest readings in a row that were rejected
	for step := range steps {
		credited, closed := w.counts[uint64(step)+1]
		if run++; credited || !closed {
			run = 0
		} else {
			rejected++
		}
		if step >= lieTo {
			longest = max(longest, run)
		}
	}
	m, _ := w.rules.Meter("m")
	owed := float64(truth[steps-1].Value - truth[0].Value)
	plausible := l.false == nil && !l.dead || l.refund != nil
	off := float64(w.credited) - owed
	if math.Abs(off) > 500 || longest > l.after || m.BaseMeasuredAt < w.clock.Now-2*quarter || plausible != (rejected == 0) {
		w.t.Errorf("seed %d: credited %d of %.0f, off by %.0f; %d rejected, %d honest ones in a row; settled up to %s", seed, w.credited, owed, off, rejected, longest, moment(m.BaseMeasuredAt))
	}
}

func TestSystemDeadArraysAreNoticed(t *testing.T) {
	run := NewDryRun(faultsPolicy(t), nil)
	run.Run(plants(t))
	var noticed []string
	for _, n := range run.Counts() {
		t.Logf("%s: %d of %d rejected: %v", n.Meter, n.Reject, n.Readings, n.Reasons)
		if n.Rule == 0 {
			t.Errorf("no rule matches %s", n.Meter)
		}
		if n.Reject*10 > n.Readings {
			noticed = append(noticed, n.Meter)
			t.Logf("   %s: %s", moment(n.FirstMeasuredAt), n.FirstExplanation)
		}
	}
	for i, name := range []string{"b14", "b15"} {
		if i >= len(noticed) || !strings.HasSuffix(noticed[i], name) || len(noticed) != 2 {
			t.Fatalf("more than a tenth was rejected of %v, want b14 and b15", noticed)
		}
	}
}
