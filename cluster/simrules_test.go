package cluster

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// simHasNextRules reports whether the program knows rules after those of the founding. It does with
// the tag nextrules. The simulation then activates them under faults.
func simHasNextRules() bool {
	_, _, ok := fsm.NewPayload("note")
	return ok
}

// simNote is the payload of the command that only the next rules contain.
type simNote struct {
	fsm.ThresholdHeader
	Text string `json:"text"`
}

func (l *simLoad) note(h fsm.ThresholdHeader) *fsm.Command {
	return l.command(simNote{h, "hello"}, "note", "alice", "bob")
}

// sendNote sends a command of the next rules, whether they are active or not.
func (l *simLoad) sendNote(random *rand.Rand) {
	now := time.Now()
	h := fsm.ThresholdHeader{Cluster: l.w.genesis.Cluster, Era: l.w.era, IssuedAt: now.UnixMilli(), ExpiresAt: now.Add(time.Hour).UnixMilli()}
	binary.BigEndian.PutUint64(h.Salt[:], random.Uint64())
	outcome, refusal := l.deliver(random, l.note(h))
	if outcome != nil {
		refusal = outcome.Refusal
	}
	if refusal != nil && refusal.Code != fsm.NotActivated && time.Since(now) < time.Hour-simMargin {
		l.w.errorf("a note is refused: %v", refusal)
	}
}

func (l *simLoad) raise(fromHeight uint64) *fsm.Command {
	next := fsm.NewestRules()
	l.w.story.add(l.w.now(), "the admins raise the rules")
	return l.command(fsm.RaiseRules{ThresholdHeader: l.threshold(), Rules: next.Number, Release: next.Release, FromHeight: fromHeight}, "raise_rules", "alice", "bob")
}

// rulesState reports whether the next rules are active, or else raised. All nodes must run.
func (w *simWorld) rulesState() (active, raised bool) {
	w.checkDigests()
	view := w.member(0).View()
	_, raised = view.Raise()
	return view.Rules() == fsm.NewestRules().Number, raised
}

// nextWrite runs just before the faults of a round. It returns a function that signs the command
// that a majority must accept during them. The admins may raise the rules now or with that command,
// so the activation comes when the faults begin, while they last, or when they end.
func (w *simWorld) nextWrite(l *simLoad) func() *fsm.Command {
	deposit := func() *fsm.Command { return l.deposit(1) }
	if !simHasNextRules() {
		return deposit
	}
	switch active, raised := w.rulesState(); {
	case active:
		return func() *fsm.Command { return l.note(l.threshold()) }
	case raised:
		return deposit
	}
	switch w.rand.IntN(4) {
	case 0:
		return func() *fsm.Command { return l.raise(0) }
	case 1:
		l.mustAccept("the rules are raised", l.raise(0))
		w.sleep(w.around(cutEvery)) // the next tick follows within this time
	case 2: // a block lasts at most one of Raft's timeouts, so the height is reached in time
		l.mustAccept("the rules are raised", l.raise(w.member(0).View().Height()+1+w.rand.Uint64N(simPatience/2)))
	}
	return deposit
}

// finishRules requires that the next rules become active on all nodes, and that their command works.
func (w *simWorld) finishRules(l *simLoad) {
	if !simHasNextRules() || w.t.Failed() {
		return
	}
	if active, raised := w.rulesState(); !active && !raised {
		l.mustAccept("the rules are raised", l.raise(0))
	}
	w.within("the next rules are active", func() error {
		for i := range w.nodes {
			if w.member(i).View().Rules() != fsm.NewestRules().Number {
				return errSimRules
			}
		}
		return nil
	})
	l.mustAccept("a note is recorded", l.note(l.threshold()))
}

var errSimRules = errors.New("a node follows the old rules")

// simRules is the history of the rules, as commands and receipts show it.
type simRules struct {
	raise  *fsm.RaiseRules // nil until one is accepted
	active bool
}

// checkRules requires a single activation, after a raise, at its height, and with the statements of k
// nodes. No command of the next rules may be logged up to that entry.
func (s *simInvariants) checkRules(a *appliedEntry) {
	number := a.result.Number
	for i, c := range a.entry.Commands {
		if raise, ok := c.Body().(*fsm.RaiseRules); ok && a.result.Outcomes[i].Refusal == nil {
			s.rules.raise = raise
		}
		if _, note, ok := fsm.NewPayload("note"); ok && c.Type == note && !s.rules.active {
			s.w.errorf("entry %d has a note before the activation", number)
		}
	}
	for _, receipt := range a.result.Receipts {
		body, ok := receipt.Body.(*fsm.RulesReceipt)
		if !ok {
			continue
		}
		if raise := s.rules.raise; s.rules.active || raise == nil || a.view.Height() < raise.FromHeight || body.Nodes < a.view.Genesis().Cosigners {
			s.w.errorf("entry %d activates rules at height %d with %d nodes, after %+v", number, a.view.Height(), body.Nodes, s.rules)
		}
		s.rules.active = true
	}
	if raised := a.view.Rules() > fsm.OldestRules().Number; raised != s.rules.active {
		s.w.errorf("after entry %d the state has rules %d, against its receipts", number, a.view.Rules())
	}
}
