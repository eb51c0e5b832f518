package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/oracle"
)

// quarrel is a random history of one meter, whose provider sometimes reports too much, and whose
// oracles sometimes believe it or exclude real units. Everybody disputes, and the admins decide
// by lot.
type quarrel struct {
	*rig
	rt    *rapid.T
	shown uint64 // what the meter shows
	start uint64 // its register at the baseline or the last rebase

	credited int64 // units since then, without refunded ones
	rebased  int64 // the time of the baseline or of the last rebase
	settled  map[uint64]*SettlementReceipt
	moved    map[uint64]uint64 // by settlement: minor units that left the held accounts
}

// No history of disputes pays a disputed unit, refunds more than was paid, or loses money. After an
// honest reading, a meter's total is right, also if a verdict was wrong.
func TestRandomDisputes(t *testing.T) {
	property.CheckCostly(t, 15, func(rt *rapid.T) { anyQuarrel(t, rt) })
}

// The same laws hold for each way in which a dispute can end. Random histories can miss a way, so
// these histories come from a fixed stream.
func TestDisputesEndInEveryWay(t *testing.T) {
	missing := []string{"false_reading upheld", "false_reading dismissed", "not_owed upheld", "excluded upheld", "by silence"}
	ended, stream, draws := map[string]int{}, rand.NewChaCha8([32]byte{}), make([]byte, 1<<16)
	for i := 0; i < 100 && len(missing) > 0; i++ {
		_, _ = stream.Read(draws)
		t.Run(fmt.Sprint("history ", i), func(t *testing.T) {
			rapid.MakeFuzz(func(rt *rapid.T) { anyQuarrel(t, rt).countEnds(ended) })(t, draws)
		})
		missing = slices.DeleteFunc(missing, func(how string) bool { return ended[how] > 0 })
	}
	if len(missing) > 0 {
		t.Errorf("no dispute ended like this: %q; others: %v", missing, ended)
	}
}

// anyQuarrel draws one history and checks it.
func anyQuarrel(t *testing.T, rt *rapid.T) *quarrel {
	batch := rapid.Bool().Draw(rt, "batch")
	r := world(t, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		m.DisputeWindowBlocks, m.DisputeBond, m.FeeBps = 6, 3, 1_234
		m.UnitPrice = rapid.SampledFrom([]uint64{25, 333, 7_777}).Draw(rt, "price")
		if batch {
			m.Mode, m.BatchIntervalBlocks = "batch", 4
		}
	})
	q := &quarrel{rig: r, rt: rt, settled: map[uint64]*SettlementReceipt{}, moved: map[uint64]uint64{}}
	r.must(r.threshold(&RegisterMeters{Market: "energy", Meters: []MeterRow{
		{Meter: "m", Provider: "sunny", Payer: "village", Capacity: 1 << 40, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
	}}), r.threshold(&Deposit{Account: "payer/village", Asset: "BLOCK", Amount: amount(2_000), Reference: "first"}))
	for i := range rapid.IntRange(5, 30).Draw(rt, "steps") {
		q.step(i)
		if err := r.m.state.consistent(); err != nil {
			rt.Fatal(err)
		}
	}
	q.end()
	return q
}

func (q *quarrel) step(i int) {
	switch rapid.SampledFrom([]string{"read", "read", "read", "lie", "exclude", "exclude", "correct", "dispute", "dispute", "dispute", "decide", "decide", "pass", "deposit", "rebase"}).Draw(q.rt, "step") {
	case "read":
		q.read(0, 0)
	case "lie":
		q.read(rapid.Uint64Range(1, 50_000).Draw(q.rt, "too much"), 0)
	case "exclude":
		q.read(0, 2)
	case "correct":
		q.read(0, 1)
	case "dispute":
		q.dispute()
	case "decide":
		if c := q.anyDecision(q.rt); c != nil {
			q.send(c)
		}
	case "pass":
		q.wait(rapid.IntRange(1, 8).Draw(q.rt, "blocks"))
	case "deposit":
		q.send(q.threshold(&Deposit{Account: "payer/village", Asset: "BLOCK", Amount: amount(rapid.Uint64Range(1, 9_000).Draw(q.rt, "amount")), Reference: fmt.Sprint("more ", i)}))
	case "rebase":
		if m, _ := q.m.state.oracle.Meter("m"); m.HasBase {
			q.shown = rapid.Uint64Range(0, 9_000).Draw(q.rt, "new register")
			q.send(q.threshold(&RebaseMeter{Meter: "m", Register: q.shown, MeasuredAt: q.now, Reason: "swap"}))
		}
	}
	q.watch()
}

// read submits a reading that shows too much by a number of units. The oracles accept it. In opinion
// 2 they exclude half of its growth, and in opinion 1 only half of what was excluded before.
func (q *quarrel) read(tooMuch uint64, opinion int) {
	q.now += 1_000
	q.shown += rapid.Uint64Range(0, 20_000).Draw(q.rt, "growth")
	before, _ := q.m.state.oracle.Meter("m")
	last := q.m.state.oracle.LastNumber("energy")
	q.send(q.sign("sunny", q.reading("m", q.shown+tooMuch, q.now)))
	if q.watch(); q.m.state.oracle.LastNumber("energy") == last {
		return
	}
	for _, who := range []string{"oracle-a", "oracle-b"} {
		b := q.attestation(last+1, last+1)
		switch counted := before.BaseRegister - before.Excluded; {
		case opinion == 1:
			b.Exclusions = []Exclusion{{last + 1, before.Excluded / 2, "step"}}
		case opinion == 2 && q.shown > counted:
			b.Exclusions = []Exclusion{{last + 1, before.Excluded + (q.shown-counted)/2, "step"}}
		}
		q.send(q.sign(who, b))
		q.watch()
	}
}

// dispute disputes one of the newest settlements.
func (q *quarrel) dispute() {
	last := q.m.state.oracle.LastSettlement("energy")
	if last == 0 {
		return
	}
	number := rapid.Uint64Range(max(last, 3)-2, last).Draw(q.rt, "settlement")
	set, known := q.m.state.oracle.Settlement("energy", number)
	if !known {
		return
	}
	b := &Dispute{Market: "energy", Reason: rapid.SampledFrom([]string{"false_reading", "not_owed"}).Draw(q.rt, "reason")}
	owed := rapid.Uint64Range(0, max(set.Delta, 1)-1).Draw(q.rt, "owed")
	if set.ExcludedAfter > set.ExcludedBefore && rapid.IntRange(0, 3).Draw(q.rt, "excluded") > 0 {
		b.Reason, owed = "excluded", set.Delta+rapid.Uint64Range(1, set.ExcludedAfter-set.ExcludedBefore).Draw(q.rt, "units")
	}
	b.Disputes = []DisputedSettlement{{number, owed}}
	q.send(q.sign(rapid.SampledFrom([]string{"sunny", "sunny", "village", "village", "oracle-c", "carol"}).Draw(q.rt, "opener"), b))
}

// anyDecision agrees to an open dispute, or decides it.
func (r *rig) anyDecision(t *rapid.T) *Command {
	var open []oracle.Dispute
	r.m.state.eachDispute(func(d oracle.Dispute) { open = append(open, d) })
	if len(open) == 0 {
		return nil
	}
	d := rapid.SampledFrom(open).Draw(t, "dispute")
	if rapid.Bool().Draw(t, "agree") {
		return r.sign(rapid.SampledFrom([]string{d.Provider, d.Payer}).Draw(t, "party"), &Agree{Market: d.Market, Disputes: []uint64{d.Number}})
	}
	upheld := rapid.SampledFrom([]uint64{0, 1, d.Part.Units / 2, d.Part.Units}).Draw(t, "upheld")
	return r.threshold(&Resolve{Market: d.Market, Resolutions: []Resolution{{Dispute: d.Number, Upheld: upheld}}})
}

// wait lets time pass, a few blocks with each tick.
func (q *quarrel) wait(blocks int) {
	for ; blocks > 0; blocks -= 10 {
		q.now += int64(min(blocks, 10)) * int64(q.genesis.BlockMs)
		q.tick()
		q.watch()
	}
}

// watch follows the units and the money of the last entry by its receipts.
func (q *quarrel) watch() {
	result := q.last
	q.last = &Result{}
	for _, receipt := range result.Receipts {
		switch b := receipt.Body.(type) {
		case *ReadingReceipt:
			if b.Status == "baseline" && b.Meter == "m" {
				q.start, q.rebased = b.Register, b.MeasuredAt
			}
		case *SettlementReceipt:
			original := b
			if b.Restores != 0 {
				original = q.settled[b.Restores]
			}
			if q.settled[b.Settlement] == nil && original.FromMeasuredAt >= q.rebased {
				q.credited += int64(b.Delta)
			}
			q.settled[b.Settlement] = b
		case *ReleaseReceipt:
			q.moved[b.Settlement] += b.Net.Add(b.Fee).Lo
		case *DisputeReceipt:
			q.ended(b)
		case *ThresholdReceipt:
			if b.Command == "rebase_meter" {
				m, _ := q.m.state.oracle.Meter("m")
				q.start, q.rebased, q.credited = m.BaseRegister, m.BaseMeasuredAt, 0
			}
		}
	}
}

func (q *quarrel) ended(b *DisputeReceipt) {
	if b.Reason == oracle.FalseReading && q.settled[b.Settlement].FromMeasuredAt >= q.rebased {
		q.credited -= int64(b.Upheld)
	}
	for _, l := range b.Legs {
		if l.From != "bonds/held" && l.To != "bonds/held" {
			q.moved[b.Settlement] += l.Amount.Lo
		}
	}
}

// end lets all windows pass, and compares the units and the money with what the meter shows.
func (q *quarrel) end() {
	q.must(q.threshold(&Deposit{Account: "payer/village", Asset: "BLOCK", Amount: amount(1 << 40), Reference: "enough"}))
	q.watch()
	q.wait(60)
	q.shown += 200_000 // more than the provider ever reported too much
	q.read(0, 0)
	q.wait(60)
	m, _ := q.m.state.oracle.Meter("m")
	if m.BaseRegister != q.shown || q.credited != int64(q.shown-q.start-m.Excluded) {
		q.rt.Fatalf("%d units are credited; the meter went from %d to %d, and %d are excluded; base %d", q.credited, q.start, q.shown, m.Excluded, m.BaseRegister)
	}
	for number, b := range q.settled {
		if paid := b.Gross.Sub(b.Refunded).Lo; b.Status != StatusHeld || q.moved[number] != paid {
			q.rt.Fatalf("settlement %d is %s with %d held, and %d left the held accounts", number, b.Status, paid, q.moved[number])
		}
	}
	if open := q.m.state.oracle.CountDisputes("energy"); open > 0 || q.balance("bonds/held") > 0 || q.balance("provider/sunny/held") > 0 {
		q.rt.Fatalf("%d disputes are open", open)
	}
}

// countEnds counts the ways in which disputes ended.
func (q *quarrel) countEnds(ended map[string]int) {
	m := q.fresh()
	for _, raw := range q.log {
		e, err := DecodeEntry(raw)
		if err != nil {
			q.rt.Fatal(err)
		}
		for _, receipt := range m.Apply(raw, e).Receipts {
			if b, is := receipt.Body.(*DisputeReceipt); is {
				ended[b.Reason+" "+b.Status]++
				ended["by "+b.By]++
			}
		}
	}
}
