package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
)

// simNote is the payload of the command that only the rules of the tag nextrules contain.
type simNote struct {
	fsm.ThresholdHeader
	Text string `json:"text"`
}

// simNoteRules is the number of the rules of the tag nextrules.
const simNoteRules = 5

// simNeeds returns the number of the rules that a command needs.
func simNeeds(c *fsm.Command) uint32 {
	switch {
	case c.Name() == "note":
		return simNoteRules
	case c.Type == fsm.TypeTakeTransfers || c.Type == fsm.TypeRecordStatement:
		return 4
	case c.Type == fsm.TypeCorrect:
		return 3
	case c.Type >= fsm.TypeSetAgreement && c.Type <= fsm.TypeSetBudget:
		return 2
	}
	return 1
}

// simRefusals are the refusals that the actor never deserves.
var simRefusals = []fsm.Code{fsm.MalformedPayload, fsm.Unauthorized, fsm.UnknownKey, fsm.SignatureInvalid, fsm.WrongCluster, fsm.WrongEra}

// administer returns a client that takes the steps of an actor in turn, whether their rules are active or not.
func (l *simLoad) administer() func(*rand.Rand) {
	actor, steps, turn := &simActor{t: l.w.t, people: l.w.people, gapMs: l.w.pace.each.Milliseconds()}, slices.Clone(simSteps), 0
	steps = append(append(steps, (*simActor).correct), simBankSteps...)
	if fsm.NewestRules().Number >= simNoteRules {
		steps = append(steps, func(a *simActor) *fsm.Command { return a.sign("note", &simNote{Text: "hello"}) })
	}
	return func(random *rand.Rand) {
		m := l.w.member(random.IntN(len(l.w.nodes)))
		if m == nil {
			return
		}
		actor.random, actor.view, actor.now = random, m.View(), time.Now().UnixMilli()
		var cmd *fsm.Command
		for ; cmd == nil; turn++ {
			cmd = steps[turn%len(steps)](actor)
		}
		outcome, refusal := l.deliver(random, cmd)
		if outcome != nil {
			refusal = outcome.Refusal
		}
		if refusal != nil && slices.Contains(simRefusals, refusal.Code) {
			l.w.errorf("%s is refused: %v", cmd.Name(), refusal)
		}
	}
}

// raise decides on the rules after the active ones. All nodes must run and agree.
func (l *simLoad) raise(fromHeight uint64) *fsm.Command {
	next, _ := fsm.RulesNumbered(l.w.invariants.activeRules() + 1)
	l.w.story.add(l.w.now(), fmt.Sprint("the admins raise the rules to ", next.Number))
	return l.command(fsm.RaiseRules{ThresholdHeader: l.threshold(), Rules: next.Number, Release: next.Release, FromHeight: fromHeight}, "raise_rules", "alice", "bob")
}

// mayRaise reports whether there are newer rules, and no raise waits. All nodes must run.
func (w *simWorld) mayRaise() bool {
	w.checkDigests()
	view := w.member(0).View()
	_, raised := view.Raise()
	return !raised && view.Rules() < fsm.NewestRules().Number
}

// installOldRelease gives so many nodes a release with only rules 1 that these stay active.
func (w *simWorld) installOldRelease() {
	for _, i := range w.rand.Perm(len(w.nodes))[w.rand.IntN(int(w.genesis.Cosigners)):] {
		w.nodes[i].old = true
	}
}

func (w *simWorld) oldNodes() (old []int) {
	for i, n := range w.nodes {
		if n.old {
			old = append(old, i)
		}
	}
	return old
}

// upgrade gives the nodes the new release, one by one and under load. If the rules are raised, they become active
// once k nodes have it. The others then end, and return after the committee has used the new rules for a while.
func (w *simWorld) upgrade(l *simLoad) {
	raised := len(w.oldNodes()) > 0 && !w.mayRaise()
	for _, i := range w.oldNodes() {
		if raised && len(w.nodes)-len(w.oldNodes()) == int(w.genesis.Cosigners) {
			w.within("k nodes activate the rules", func() error { return w.follow(2, false) })
			w.story.add(w.now(), fmt.Sprint("rules 2 are active, without the nodes ", w.oldNodes()))
			for _, j := range w.oldNodes() {
				w.stop(j)
			}
			l.mustAccept("writes go on without the old nodes", l.deposit(1))
			w.sleep(w.around(w.pace.fault))
			raised = false
		}
		w.story.add(w.now(), fmt.Sprintf("node %d is upgraded", i))
		w.stop(i)
		w.nodes[i].old = false
		w.start(i)
		if w.invariants.activeRules() == 1 && !raised {
			w.within("all nodes are ready", w.ready)
		}
	}
	w.within("all nodes are ready", w.ready)
}

// follow returns an error unless the nodes with the new release, or all nodes, follow rules.
func (w *simWorld) follow(rules uint32, all bool) error {
	for i, n := range w.nodes {
		if (all || !n.old) && w.member(i).View().Rules() < rules {
			return fmt.Errorf("node %d follows older rules", i)
		}
	}
	return nil
}

// nextWrite runs just before the faults of a round. It returns a function that signs the command
// that a majority must accept during them. The admins may raise the rules now or with that command,
// so the activation comes when the faults begin, while they last, or when they end. Or they raise
// them while too few nodes know them, and the next round begins with the upgrade.
func (w *simWorld) nextWrite(l *simLoad) func() *fsm.Command {
	deposit, raise := func() *fsm.Command { return l.deposit(1) }, func() *fsm.Command { return l.raise(0) }
	if len(w.oldNodes()) > 0 && w.mayRaise() && w.rand.IntN(3) == 0 {
		return raise
	}
	if w.upgrade(l); !w.mayRaise() {
		return deposit
	}
	switch w.rand.IntN(4) {
	case 0:
		return raise
	case 1:
		l.mustAccept("the rules are raised", l.raise(0))
		w.sleep(w.around(cutEvery)) // the next tick follows within this time
	case 2: // a block lasts at most one of Raft's timeouts, so the height is reached in time
		l.mustAccept("the rules are raised", l.raise(w.member(0).View().Height()+1+w.rand.Uint64N(simPatience/2)))
	}
	return deposit
}

// simCycles is how often the actor may take all its steps, after the last fault, until it has reached all goals.
const simCycles = 60

// finishRules requires that the newest rules become active on all nodes, and that all their commands take effect.
func (w *simWorld) finishRules(l *simLoad) {
	w.upgrade(l)
	for w.invariants.activeRules() < fsm.NewestRules().Number && !w.t.Failed() {
		next := w.invariants.activeRules() + 1
		if w.mayRaise() {
			l.mustAccept("the rules are raised", l.raise(0))
		}
		w.within("the next rules are active", func() error { return w.follow(next, true) })
	}
	for cycle := 0; len(w.invariants.missing()) > 0 && !w.t.Failed(); cycle++ {
		if cycle == simCycles {
			w.errorf("the load does not reach %q", w.invariants.missing())
		}
		w.sleep(time.Duration(len(simSteps)+len(simBankSteps)) * w.pace.each / simStepsEach)
	}
}

// checkJournal audits the journal of a node, and checks the second ledger and the delay after each of its entries.
func (w *simWorld) checkJournal(i int) {
	w.stop(i)
	report, err := audit.Run(context.Background(), audit.Config{
		Genesis: w.genesis.Founding(), Dir: dataDir(w.nodeDir(i)).journal(), OnApplied: newSimJournal(w.genesis.Founding()).check,
	})
	if err != nil || !report.Clean() {
		w.errorf("the audit of node %d: %v, %v", i, err, report.FirstMismatch)
	}
}

// errSimRelease ends a node of the old release.
var errSimRelease = errors.Join(errKilled, &fsm.UnknownRulesError{Rules: 2})

// simRules is the history of the rules, as commands and receipts show it.
type simRules struct {
	raise     *fsm.RaiseRules // nil unless one waits
	activated uint32          // how often
	reached   simReached
}

func (s *simInvariants) activeRules() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 1 + s.rules.activated
}

func (s *simInvariants) reachedSoFar() simReached {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.rules.reached)
}

// missing returns the goals that the entries so far have not reached.
func (s *simInvariants) missing() []string {
	goals := slices.Concat(simGoals, []string{"correct"}, simBankGoals)
	if fsm.NewestRules().Number >= simNoteRules {
		goals = append(goals, "note")
	}
	return s.reachedSoFar().missing(goals)
}

// checkRules requires that each activation follows its raise, at its height, and with the statements of k
// nodes that know the rules. No command of these rules may be logged, and no notice written, up to that entry.
func (s *simInvariants) checkRules(a *appliedEntry) {
	number, r := a.result.Number, &s.rules
	for i, c := range a.entry.Commands {
		if raise, ok := c.Body().(*fsm.RaiseRules); ok && a.result.Outcomes[i].Refusal == nil {
			r.raise = raise
		}
		if simNeeds(c) > 1+r.activated {
			s.w.errorf("entry %d has a command %s before the activation", number, c.Name())
		}
	}
	for _, receipt := range a.result.Receipts {
		r.reached.count(receipt.Body)
		if receipt.Kind == fsm.KindNotice && r.activated == 0 {
			s.w.errorf("entry %d has a notice under rules 1", number)
		}
		body, ok := receipt.Body.(*fsm.RulesReceipt)
		if !ok {
			continue
		}
		if r.raise == nil || r.raise.Rules != body.Rules || a.view.Height() < r.raise.FromHeight || body.Nodes < a.view.Genesis().Cosigners {
			s.w.errorf("entry %d activates rules %d at height %d with %d nodes, after %+v", number, body.Rules, a.view.Height(), body.Nodes, r.raise)
		}
		r.raise = nil
		r.activated++
	}
	if a.view.Rules() != 1+r.activated {
		s.w.errorf("after entry %d the state has rules %d, against its receipts", number, a.view.Rules())
	}
}
