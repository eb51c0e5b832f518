package agent

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun/curves"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// firstWh is the register of every trial's first reading.
const firstWh = 1e6

// trial is one meter in a market with the limits of the profile production, and three oracles with agents.
type trial struct {
	curves.Curve
	honest          bool // it has one of honestTraits
	start, interval int64
	decimals        uint8
	jitterMs        int64
	rule            Rule
	grid            func(step int) (wh float64, known bool) // the reference
	market          oracle.Market
	weights         [3]uint64
	sendEvery       int                        // steps between two transmissions
	slow            bool                       // agents skip a third of their turns, and so miss readings
	events          []func(b *board, step int) // before the votes of each step
}

// newTrial returns a trial with the example policy basic.
func newTrial(t *testing.T, c curves.Curve) *trial {
	tr := &trial{Curve: c, start: at(t, "2026-08-01T00:00:00Z"), interval: quarter, decimals: 3, weights: [3]uint64{1, 1, 1}, sendEvery: 1}
	tr.market = oracle.Market{
		ID: "energy", Noun: "electricity", Unit: "kWh", UnitPrice: 25, Asset: "EUR", Mode: oracle.ModeRealTime, Stage: oracle.StageLive,
		SkewMs: 5 * minuteMs, MaxReadingAgeMs: 7 * dayMs, MaxGapMs: 7 * dayMs, DeviationPpm: 50_000, QuorumThresholdPpm: 660_000,
		ExpiryBlocks: 3600, DisputeWindowBlocks: 72 * 3600, DisputeEpochs: 72, MaxPendingPerMeter: 256, MaxLiveReadings: 262_144,
	}
	rules := shipped(t, "oracle_policy.json").policy.Rules
	if tr.rule = rules[1]; c.Roof {
		tr.rule = rules[0]
	}
	return tr
}

func (tr *trial) each(event func(b *board, step int)) { tr.events = append(tr.events, event) }

func (tr *trial) when(step int, event func(b *board)) {
	tr.each(func(b *board, now int) {
		if now == step {
			event(b)
		}
	})
}

// down lets oracles cast no vote from one step until before another.
func (tr *trial) down(from, to int, oracles ...int) {
	for _, i := range oracles {
		tr.when(from, func(b *board) { b.players[i].down = true })
		tr.when(to, func(b *board) { b.players[i].down = false })
	}
}

func (tr *trial) stepsPerWh() float64   { return math.Pow10(int(tr.decimals) - 3) }
func (tr *trial) timeOf(step int) int64 { return tr.start + int64(step)*tr.interval }

// player is the agent of an oracle.
type player struct {
	rule   Rule
	voter  *marketVoter
	log    []Decision
	cursor uint64
	down   bool
}

// board plays a trial through the committee's real rules, without nodes.
type board struct {
	*trial
	t       *testing.T
	random  *rand.Rand
	rules   *oracle.State
	clock   oracle.Clock
	facts   Facts
	series  map[string]*Series
	players [3]*player
	due     []oracle.DueExpire

	sent        []Register
	settlements []oracle.Settlement
	refunded    uint64
}

func (tr *trial) play(t *testing.T) *board {
	b := newBoard(t, tr)
	next := 0
	for step, shown := range tr.Shown {
		b.tick(tr.timeOf(step) + tr.jitterMs)
		if !math.IsNaN(shown) {
			b.sent = append(b.sent, Register{uint64((firstWh + shown) * tr.stepsPerWh()), tr.timeOf(step) + b.random.Int64N(tr.jitterMs+1)})
		}
		for _, event := range tr.events {
			event(b, step)
		}
		last := step == len(tr.Shown)-1
		for ; (last || step%tr.sendEvery == 0) && next < len(b.sent); next++ {
			b.must(b.submit(b.sent[next]))
		}
		if !tr.slow || last {
			b.round(b.random.Perm(3)...)
			continue
		}
		for _, i := range b.random.Perm(3) {
			if b.random.IntN(3) > 0 {
				b.round(i)
			}
		}
	}
	return b
}

func newBoard(t *testing.T, tr *trial) *board {
	b := &board{trial: tr, t: t, random: rand.New(rand.NewPCG(1, 1)), rules: oracle.NewState()}
	capacity := uint64(float64(tr.Watts) * tr.stepsPerWh())
	row := api.MarketRow{Unit: tr.market.Unit, SkewMs: tr.market.SkewMs, MaxGapMs: tr.market.MaxGapMs}
	b.facts = FactsOf(row, api.Meter{Capacity: api.Uint64(capacity), Decimals: tr.decimals, IntervalMs: tr.interval})
	b.rules.UseRules(3)
	b.tick(tr.timeOf(-1))
	b.must(b.rules.AddMarket(tr.market))
	b.must(b.rules.AddProvider("sun"))
	b.must(b.rules.AddMeter(oracle.Meter{
		ID: "m", Market: "energy", Provider: "sun", Payer: "city", Capacity: capacity, IntervalMs: tr.interval, Decimals: tr.decimals,
	}))
	var grid []Register
	for step := 0; tr.grid != nil && step < len(tr.True); step++ {
		if wh, known := tr.grid(step); known {
			grid = append(grid, Register{uint64(wh), tr.timeOf(step)})
		}
	}
	b.series = map[string]*Series{"grid": {rows: map[string][]Register{"m": grid}}}
	for i, weight := range tr.weights {
		b.must(b.rules.SetOracleWeight("energy", fmt.Sprint("oracle-", i), weight))
		b.players[i] = &player{rule: tr.rule}
		b.restart(i)
	}
	b.rules.BeginEpoch(b.clock, 0)
	return b
}

// restart starts agents with their rules and the decisions in their logs.
func (b *board) restart(oracles ...int) {
	for _, i := range oracles {
		p := b.players[i]
		p.rule.Market, p.rule.Meter = "energy", "*"
		p.voter = watcherBy(Policy{Rules: []Rule{p.rule}})
		p.voter.evaluator.references, p.voter.facts = b.series, map[string]*Facts{"m": &b.facts}
		p.voter.row.ExpiryBlocks, p.voter.agent.blockMs = api.Uint64(b.market.ExpiryBlocks), 1000
		text, err := json.Marshal(p.log)
		if err != nil {
			b.t.Fatal(err)
		}
		var logged []Decision
		if err := json.Unmarshal(text, &logged); err != nil {
			b.t.Fatal(err)
		}
		for _, d := range logged {
			p.voter.restore(d)
		}
	}
}

// useRule restarts agents with another rule.
func (b *board) useRule(rule Rule, oracles ...int) {
	for _, i := range oracles {
		b.players[i].rule = rule
	}
	b.restart(oracles...)
}

func (b *board) must(ref *oracle.Refusal) {
	if ref != nil {
		b.t.Helper()
		b.t.Fatal(ref)
	}
}

func (b *board) tick(now int64) {
	b.clock = oracle.Clock{Now: now, Height: uint64(now / 1000)}
	for len(b.due) > 0 && b.due[0].Height <= b.clock.Height {
		b.apply(b.rules.Expire(b.clock, "energy", b.due[0].Number))
		b.due = b.due[1:]
	}
}

func (b *board) submit(r Register) *oracle.Refusal {
	_, effects, ref := b.rules.Submit(b.clock, "sun", oracle.SubmitReading{
		Market: "energy", Meter: "m", Register: r.Value, MeasuredAt: r.MeasuredAt, IssuedAt: b.clock.Now,
	}, identityOf(b.rules.LastNumber("energy")+1))
	b.apply(effects)
	return ref
}

func (b *board) apply(effects []oracle.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case oracle.DueExpire:
			b.due = append(b.due, e)
		case oracle.DueClose:
			b.apply(b.rules.CloseMeter(b.clock, e.Meter))
		case oracle.Settled:
			b.settlements = append(b.settlements, e.Settlement)
		case oracle.DisputeEnded:
			b.refunded += e.Refund.Units
		case oracle.Equivocated:
			b.t.Errorf("%+v", e)
		}
	}
}

// round lets some agents read the open readings, and then send their votes.
func (b *board) round(oracles ...int) {
	var votes [3][]ballot
	for _, i := range oracles {
		if p := b.players[i]; !p.down {
			ballots, _, decided := p.voter.vote(b.openReadings(p.cursor))
			votes[i], p.log, p.cursor = ballots, append(p.log, decided...), b.rules.LastNumber("energy")
			clear(p.voter.decided)
		}
	}
	for _, i := range oracles {
		for ballots := votes[i]; len(ballots) > 0; {
			var a fsm.Attest
			a, ballots = packUpTo("energy", ballots, oracle.MaxAttested)
			_, effects, ref := b.rules.Attest(b.clock, fmt.Sprint("oracle-", i), attestation(a))
			b.must(ref)
			b.apply(effects)
		}
	}
}

func (b *board) openReadings(after uint64) (page []api.Reading) {
	var base *api.Base
	if m := b.meter(); m.HasBase {
		base = &api.Base{
			Register: api.Uint64(m.BaseRegister), MeasuredAt: m.BaseMeasuredAt, Excluded: api.Uint64(m.Excluded), Refunded: api.Uint64(m.Refunded),
		}
	}
	b.rules.LiveReadings("energy", after, func(r oracle.Reading) bool {
		one := reading(r.Number, r.Register, r.MeasuredAt)
		one.Base, one.AcceptedAt = base, r.AcceptedAt
		page = append(page, one)
		return true
	})
	return page
}

func attestation(a fsm.Attest) oracle.Attestation {
	out := oracle.Attestation{Market: a.Market, Rejects: a.Rejects}
	for _, r := range a.Ranges {
		out.Ranges = append(out.Ranges, oracle.Range{From: r.From, To: r.To, Hash: r.Hash})
	}
	for _, x := range a.Exclusions {
		out.Exclusions = append(out.Exclusions, oracle.Exclusion(x))
	}
	for _, v := range a.Values {
		out.Values = append(out.Values, oracle.Value(v))
	}
	return out
}

// dispute opens a dispute about the first settlement that ends at a step or later. The admins uphold it.
func (b *board) dispute(step int, opener, reason string, owed func(oracle.Settlement) uint64) {
	for _, s := range b.settlements {
		if s.ToMeasuredAt < b.timeOf(step) {
			continue
		}
		objection := oracle.Objection{Market: "energy", Settlement: s.Number, Opener: opener, Reason: reason, Owed: owed(s), Overdue: b.clock.Height + 1}
		d, ref := b.rules.PrepareDispute(b.clock, objection, 0)
		b.must(ref)
		d, effects := b.rules.OpenDispute(b.clock, d)
		b.apply(effects)
		b.apply(b.rules.Resolve(b.clock, "energy", oracle.Verdict{Number: d.Number, Upheld: d.Part.Units}))
		return
	}
	b.t.Fatalf("step %d is not settled", step)
}

func (b *board) meter() oracle.Meter {
	m, _ := b.rules.Meter("m")
	return m
}

// paid returns the Wh that were settled and not refunded.
func (b *board) paid() float64 {
	var units uint64
	for _, s := range b.settlements {
		units += s.Delta
	}
	return float64(units-b.refunded) / b.stepsPerWh()
}

// dryRun returns the Wh that a dry run of the same readings predicts.
func (b *board) dryRun() float64 {
	run := NewDryRun(Policy{Rules: []Rule{b.players[0].rule}}, b.series)
	for _, r := range b.sent {
		run.Add(Reading{Market: "energy", Meter: "m", Register: r, Facts: b.facts}, OutcomeUnknown)
	}
	return float64(run.Counts()[0].Paid) / b.stepsPerWh()
}
