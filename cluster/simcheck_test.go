package cluster

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
)

// checkAll checks the promises of the committee once all faults have ended and all
// clients have their answers.
func (w *simWorld) checkAll(l *simLoad) {
	w.checkDigests()
	w.checkAnswers(l)
	w.checkFinality(l)
	w.checkOrder(l)
	w.checkIndexes()
	for i := range w.nodes {
		m := w.member(i)
		if err := m.View().Conserved(); err != nil {
			w.errorf("node %d: %v", i, err)
		}
		w.within(fmt.Sprintf("node %d has no alarm", i), func() error {
			list := m.alarms.list()
			if len(w.hostile) > 0 { // it may have sent a false snapshot, or a false answer as the leader
				deserved := []string{AlarmHostile, AlarmSnapshot, AlarmAnswer}
				list = slices.DeleteFunc(list, func(alarm string) bool { return slices.Contains(deserved, alarm) })
			}
			if len(list) > 0 {
				return fmt.Errorf("%v", list)
			}
			return nil
		})
	}
}

// within repeats ask until it returns nil, for some of Raft's timeouts. The time in which a leader ignores
// a node whose term is ahead does not count, but only as long as raftguard demands it, and once for each leader.
func (w *simWorld) within(what string, ask func() error) {
	began, step, limit := time.Now(), w.pace.raft/10, w.timeouts(simPatience)
	ignored := make([]time.Duration, len(w.nodes)) // by leader
	demanded := simSettled * w.pace.raft
	if !w.excepted.IsZero() { // Penalties double, so the present one is as long as all earlier ones and the first together.
		demanded += began.Sub(w.excepted) + simException*w.pace.raft
	}
	for {
		err := ask()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			w.errorf("not within %s: %s: %v", time.Since(began), what, err)
			return
		}
		if leader, ok := w.leaderBehindOneNode(); ok && ignored[leader] < demanded {
			ignored[leader] += step
			limit += step
		}
		w.sleep(step)
	}
}

// leaderBehindOneNode returns a node that leads while exactly one other is in a newer term.
func (w *simWorld) leaderBehindOneNode() (leader int, ok bool) {
	var terms []uint64
	var leading uint64
	for i := range w.nodes {
		m := w.member(i)
		if m == nil || m.raft.Load() == nil {
			continue
		}
		term := m.raft.Load().CurrentTerm()
		terms = append(terms, term)
		if m.activeLeadership() != nil && term > leading {
			leader, leading = i, term
		}
	}
	newer := slices.DeleteFunc(terms, func(term uint64) bool { return term <= leading })
	return leader, leading > 0 && len(newer) == 1
}

// checkDigests requires the same digest on all nodes.
func (w *simWorld) checkDigests() {
	w.within("all nodes have the same state", func() error {
		first := w.member(0).View()
		for i := range w.nodes {
			view := w.member(i).View()
			if view.Number() != first.Number() {
				return fmt.Errorf("node %d is at entry %d, node 0 at %d", i, view.Number(), first.Number())
			}
			if view.Digest() != first.Digest() {
				w.errorf("at entry %d node %d has another digest than node 0", view.Number(), i)
			}
		}
		return nil
	})
}

// checkAnswers requires that every answered outcome is in the state of every node.
func (w *simWorld) checkAnswers(l *simLoad) {
	for _, act := range l.acts {
		if act.outcome == nil || act.outcome.Refusal != nil {
			continue
		}
		answered := simPlace{act.outcome.Entry, act.outcome.Leaf}
		if took := w.invariants.placeOf(act.id); took != answered {
			w.errorf("reading %d on %s was answered as %+v and happened as %+v", act.nonce, act.lane, answered, took)
		}
		for i := range w.nodes {
			o, err := w.member(i).outcome(act.id)
			if err != nil || o == nil || (simPlace{o.Entry, o.Leaf}) != answered {
				w.errorf("reading %d on %s was answered as %+v, node %d has %+v, %v", act.nonce, act.lane, answered, i, o, err)
			}
		}
	}
}

// checkFinality requires that everything becomes final, with receipts that verify.
func (w *simWorld) checkFinality(l *simLoad) {
	var leaves []uint64
	last := uint64(0)
	if eras := w.genesis.Eras(); len(eras) > 0 {
		last = eras[len(eras)-1].Start.Size // the era's file
	}
	for _, act := range l.acts {
		if act.outcome != nil {
			last = max(last, act.outcome.Leaf)
			leaves = append(leaves, act.outcome.Leaf)
		}
	}
	for i := range w.nodes {
		m := w.member(i)
		w.within(fmt.Sprintf("all readings are final on node %d", i), func() error {
			if size := m.FinalSize(); size <= last {
				return fmt.Errorf("%d leaves, want %d", size, last+1)
			}
			return m.Ready()
		})
		history := w.history(i)
		if history == nil {
			continue
		}
		w.checkOldReceipts(history)
		for range min(len(leaves), 10) {
			leaf := leaves[w.rand.IntN(len(leaves))]
			r, err := m.Receipt(leaf)
			if err == nil {
				_, err = history.VerifyProof(r.File)
			}
			if err != nil {
				w.errorf("node %d: the receipt of leaf %d: %v", i, leaf, err)
			}
		}
	}
}

// checkIndexes requires that each node finds the receipts of rules 2 and 3, whether it applied their entries or fetched
// them. Ticks may still add some.
func (w *simWorld) checkIndexes() {
	for i := range w.nodes {
		m := w.member(i)
		w.within(fmt.Sprintf("the indexes of node %d are complete", i), func() error {
			var notices, debits int
			err := m.Statements(context.Background(), m.View().Number(), func(r *statements.Reader) error {
				notices, debits = 0, 0
				today := statements.DayOf(m.View().Now())
				if err := r.Days("payer/city", 0, today, func(d statements.DaySum) {
					if at := slices.IndexFunc(d.Sums, func(s statements.Sum) bool { return s.Reason == statements.Debit }); at >= 0 {
						debits += int(d.Sums[at].Movements)
					}
				}); err != nil {
					return err
				}
				return r.Notices("payer/city", 0, today, statements.Place{}, func(statements.Place) bool {
					notices++
					return true
				})
			})
			if err != nil {
				return err
			}
			leaves, err := m.Refs(fsm.RefSubject, fsm.Subject("agreement", "city/sunny"))
			s := w.invariants.reachedSoFar()
			got := [...]int{notices, debits, len(leaves)}
			want := [...]int{s["notice cut"] + s["notice of a corrected row"], s["debit of payer"], s["receipt of the agreement"]}
			if got != want {
				return fmt.Errorf("notices, debits and receipts of the agreement: %v, want %v", got, want)
			}
			return err
		})
	}
}

// A simAccess is a write or a read of a lane's last nonce.
type simAccess struct {
	write bool
	nonce uint64
}

var simModel = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, output any) (bool, any) {
		last, in := state.(uint64), input.(simAccess)
		if in.write {
			return in.nonce > last, in.nonce
		}
		return output.(uint64) == last, last
	},
}

// checkOrder requires a linear order of reads and readings on each lane.
func (w *simWorld) checkOrder(l *simLoad) {
	histories := map[string][]porcupine.Operation{}
	for _, act := range l.acts {
		// A refused reading counts as a write only if the state machine used its nonce.
		if act.outcome != nil && act.outcome.Unconsumed {
			continue
		}
		write := porcupine.Operation{
			ClientId: 0, Input: simAccess{true, act.nonce}, Output: uint64(0), Call: act.began.UnixNano(), Return: act.ended.UnixNano(),
		}
		if act.pending { // it may take effect after all reads
			write.Return = math.MaxInt64
		}
		if act.outcome != nil || act.pending {
			histories[act.lane] = append(histories[act.lane], write)
		}
	}
	for _, s := range l.looks {
		histories[s.lane] = append(histories[s.lane], porcupine.Operation{
			ClientId: 1, Input: simAccess{}, Output: s.last, Call: s.began.UnixNano(), Return: s.ended.UnixNano(),
		})
	}
	for lane, history := range histories {
		if !porcupine.CheckOperations(simModel, history) {
			w.errorf("the %d reads and readings on %s have no order", len(history), lane)
		}
	}
}
