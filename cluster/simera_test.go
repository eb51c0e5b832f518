package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A simEraStart is the start of an era, with the state at its end.
type simEraStart struct {
	Start
	view *fsm.View
}

func noProgress(uint64, uint64) {}

// must ends the simulation if a step of a recovery fails.
func (w *simWorld) must(what string, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%s: %s: %v", w.now(), what, err)
	}
}

// collectStart does the work of "recover start". If the elected survivor was catching up, the operators follow the
// advice of the error, and find another disk in its place.
func (w *simWorld) collectStart(r *simRuins) simEraStart {
	for {
		best, s := w.electSurvivor(r.order[:r.left])
		node := r.order[best]
		view, err := s.Replay(w.nodeDir(node), w.genesis, noProgress)
		w.must("close the survivor", s.Close())
		if errors.Is(err, errCatchingUp) && len(r.order) > r.left {
			w.story.add(w.now(), fmt.Sprintf("node %d was catching up, and node %d survives in its place", node, r.order[r.left]))
			r.order = slices.Delete(r.order, best, best+1)
			continue
		}
		w.must("replay the survivor", err)
		w.story.add(w.now(), fmt.Sprintf("the start is the log of node %d, up to entry %d; it had applied entry %d", node, view.Number(), r.applied[node].Number()))
		return simEraStart{w.proveStart(s, view, node), view}
	}
}

// electSurvivor returns the position of the best survivor in a list of nodes, and its open copy.
func (w *simWorld) electSurvivor(nodes []int) (int, *Survivor) {
	var survivors []*Survivor
	for _, i := range nodes {
		copied := w.nodeDir(i) + ".copy"
		w.must("remove a copy", os.RemoveAll(copied))
		s, err := OpenSurvivor(w.nodeDir(i), copied)
		w.must("open a survivor", err)
		survivors = append(survivors, s)
	}
	best := ElectSurvivor(survivors)
	for i, s := range survivors {
		if i != best {
			w.must("close a survivor", s.Close())
		}
	}
	return best, survivors[best]
}

func (w *simWorld) proveStart(s *Survivor, view *fsm.View, node int) Start {
	logKey, err := w.genesis.OpenLogKey(w.genesis.Nodes[node].Name, w.keys[node].sealing)
	w.must("open the log key", err)
	start, err := s.Start(view, logKey)
	w.must("prove the start", err)
	return start
}

// checkStart audits a start, and replaces the invariants by those of its entries. The start must continue the state of
// every survivor. If the survivors meet every quorum, it must continue those of the lost nodes too. checkStart returns the
// outcomes of all commands that used their nonce.
func (w *simWorld) checkStart(start simEraStart, r simRuins) map[fsm.Identity]fsm.Outcome {
	w.invariants = newSimInvariants(w)
	kept := map[fsm.Identity]fsm.Outcome{}
	report, err := audit.Run(context.Background(), audit.Config{
		Genesis: w.genesis.Founding(), Dir: start.Journal, Checkpoint: start.Checkpoint,
		OnApplied: func(m *fsm.Machine, result *fsm.Result) error { return w.invariants.replay(m.View(), result, kept) },
	})
	w.must("audit the start", err)
	if !report.Clean() || report.Digest != start.view.Digest() {
		w.errorf("the audit of the start is not clean, or has another digest: %v", report.FirstMismatch)
	}
	nodes := r.order[:r.left]
	if r.left > len(w.nodes)-int(w.genesis.Cosigners) {
		nodes = r.order
	}
	for _, i := range nodes {
		if view := r.applied[i]; !w.invariants.contains(view) {
			w.errorf("node %d had applied entry %d, which the start lacks", i, view.Number())
		}
	}
	return kept
}

// replay checks an entry of a start. No node may have applied it yet, so the replicated time counts.
func (s *simInvariants) replay(view *fsm.View, result *fsm.Result, kept map[fsm.Identity]fsm.Outcome) error {
	if result.Leaves[0][0] == fsm.LeafEra {
		s.countEra(result)
		return nil
	}
	entry := &fsm.Entry{}
	for _, o := range result.Outcomes {
		cmd, err := fsm.ParseFrame(result.Leaves[o.Leaf-result.FirstLeaf][1:])
		if err != nil {
			return err
		}
		entry.Commands = append(entry.Commands, cmd)
		if !o.Unconsumed {
			kept[o.ID] = o
		}
	}
	s.checkEntry(-1, &appliedEntry{entry: entry, result: result, view: view}, time.UnixMilli(view.Now()))
	return nil
}

// countEra counts the receipts of an era's file, such as the notice that a waiting correction has lapsed. They belong to
// no entry, so checkEntry never receives them.
func (s *simInvariants) countEra(result *fsm.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, receipt := range result.Receipts {
		s.rules.reached.count(receipt.Body)
	}
}

// contains reports whether some entry has led to a state.
func (s *simInvariants) contains(view *fsm.View) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.root == view.Root() {
			return true
		}
	}
	return false
}

// beginEra does the work of "recover plan" and "recover sign", and makes the directories of the new nodes.
func (w *simWorld) beginEra(start simEraStart, nodes int) {
	steps, err := proof.ParseChain(start.Chain)
	w.must("read the chain", err)
	plan, err := start.view.PlanEra(start.Checkpoint, steps)
	w.must("plan the era", err)
	plan.CreatedAt, plan.Reason, plan.Faulty = time.Now().UnixMilli(), "most disks are lost", genesis.DefaultFaulty(nodes)
	next := &simCommittee{people: w.people, first: w.first + len(w.keys)}
	for i := range nodes {
		k := simNodeKeys(next.first + i)
		next.keys, plan.Nodes = append(next.keys, k), append(plan.Nodes, k.statement(next.first+i, simAddr(i)))
	}
	signers := len(w.nodes)/2 + 1
	for _, n := range w.genesis.Nodes[:signers] {
		plan.RecoverySigners = append(plan.RecoverySigners, n.RecoverySigner())
	}
	e, err := genesis.AssembleEra(rand.NewChaCha8([32]byte{byte(next.first)}), plan)
	w.must("assemble the era", err)
	for i := range signers {
		w.must("sign with a sheet", e.Sign(simKey(fmt.Sprint("recovery ", w.first+i))))
	}
	for _, k := range next.keys {
		w.must("sign as a new node", e.Sign(k.node))
	}
	old := w.genesis
	next.genesis = old.InEra(e)
	w.seat(next)
	for i, n := range e.Nodes {
		w.must("begin the era", BeginEra(context.Background(), w.nodeDir(i), n, old, e, start.Start, noProgress))
	}
	machine, _, err := start.Rerun(context.Background(), next.genesis, noProgress, func(*fsm.Result) error { return nil })
	w.must("apply the start", err)
	began, err := machine.BeginEra(e)
	w.must("apply the era's file", err)
	w.invariants.countEra(began)
}

// history verifies the policy chain of a node with the genesis alone. It returns nil after a failure.
func (w *simWorld) history(i int) *proof.History {
	steps, _, err := w.member(i).PolicyChain()
	var h *proof.History
	if err == nil {
		h, err = w.genesis.Founding().VerifyChain(steps)
	}
	if err != nil || h.Newest().Policy.Origin != w.genesis.Origin() {
		w.errorf("node %d: its policy chain does not lead to this era: %v", i, err)
		return nil
	}
	return h
}

// checkOldReceipts requires that each receipt of an earlier era verifies if its leaf is still in the journal, and is
// reported as lost otherwise. A leaf behind the last checkpoint of its era may be reported as unproven.
func (w *simWorld) checkOldReceipts(h *proof.History) {
	for _, file := range w.receipts {
		v, err := h.VerifyProof(file)
		reported, lost := errors.AsType[*proof.LostError](err)
		if err != nil && !lost {
			w.errorf("a receipt of an earlier era: %v", err)
			continue
		}
		leaf, _ := w.member(0).Leaf(v.Index)
		if there := bytes.Equal(leaf, v.Leaf); there == lost && (!lost || !reported.Unproven) {
			w.errorf("leaf %d of %s is in the journal: %t; its receipt says: %v", v.Index, v.Checkpoint.Origin, there, err)
		}
	}
}
