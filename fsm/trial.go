package fsm

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// Trial is a copy of the state, to which threshold commands are applied without signatures. Its time stands
// still. One goroutine uses it, and may do so while the machine applies entries. So no rule may change
// a slice or the target of a pointer that a copy shares, not even by appending to it.
type Trial struct {
	state      *state
	skipsDelay bool // a command that would wait takes effect at once
}

// Trial returns a trial that begins with the current state, at the time that an entry would get which is proposed at
// now, in unix ms. The state's own time is that of the last entry, and would refuse a command that names a later one.
// Like [Machine.View], Trial counts as a change of the machine.
func (m *Machine) Trial(now int64) *Trial {
	s := m.state.copy()
	s.clock.now = s.clock.advance(&Entry{At: now}, uint64(s.genesis.AllowanceMs), uint64(s.genesis.BlockMs)).now
	return &Trial{state: s}
}

// View returns the state of the trial for reading.
func (t *Trial) View() *View { return &View{state: t.state.copy()} }

// RefusedRow is a refused row of a command whose rows count one by one.
type RefusedRow struct {
	Position int
	Refusal  *Refusal
}

// Tried is the result of a command in a trial.
type Tried struct {
	Refusal *Refusal
	Rows    []RefusedRow // also if the command is refused because all rows are
	Result  []Field
}

// Unsigned parses a threshold command for a [Trial]. It ignores the signatures of the envelope.
func Unsigned(e envelope.Envelope) (*Command, *Refusal) {
	e.Signatures = make([]envelope.Signature, 1) // the smallest frame that can carry the payload
	c, refusal := FromEnvelope(e)
	if refusal != nil {
		return nil, refusal
	}
	if !commandOf(c.Type).threshold {
		return nil, malformed(fmt.Errorf("%s takes one signature, and is no threshold command", c.Name()))
	}
	c.KeyIDs, c.Sigs, c.checks = nil, nil, nil
	return c, nil
}

// Apply applies a threshold command as an entry of its own would, but checks no signatures.
//
// All admins count as its signers. Only the end of the admins' delay depends on the signers, and it
// counts them. So the trial refuses nothing that some signers could pass.
func (t *Trial) Apply(c *Command) Tried {
	if refusal := t.state.checkUnsigned(c); refusal != nil {
		return Tried{Refusal: refusal}
	}
	a := t.begin()
	facts, refusal := a.applyThreshold(c, t.state.adminsWithout(KeyID{}))
	a.processDue()
	if refusal == nil && t.skipsDelay {
		t.endDelay(c)
	}
	return Tried{Refusal: refusal, Rows: a.refusedRows, Result: facts}
}

func (t *Trial) begin() *apply { return &apply{s: t.state, result: new(Result)} }

// checkUnsigned makes the checks before the rule of a threshold command that need no signatures.
func (s *state) checkUnsigned(c *Command) *Refusal {
	if c.refused != nil {
		return c.refused
	}
	if refusal := s.checkCommandRules(c); refusal != nil {
		return refusal
	}
	if refusal := s.checkOpen(c); refusal != nil {
		return refusal
	}
	return s.checkRule(c)
}

// HasWaiting reports whether a command waits for the admins' delay.
func (t *Trial) HasWaiting() bool { return t.state.delayed.Len() > 0 }

// AfterDelay returns an independent trial for the next commands, in which nothing waits for the admins' delay. The
// waiting commands have taken effect or lapsed in their order, except those that one of the next commands replaces.
func (t *Trial) AfterDelay(next []*Command) *Trial {
	later := &Trial{state: t.state.copy(), skipsDelay: true}
	replaced := make(map[string]bool, len(next))
	for _, c := range next {
		for _, object := range c.delayedObjects() {
			replaced[object] = true
		}
	}
	for _, d := range t.View().Delayed() {
		if !replaced[d.Command.delayedObject()] {
			later.endDelay(d.Command)
		}
	}
	return later
}

// endDelay carries out the commands that wait for the objects of c.
func (t *Trial) endDelay(c *Command) {
	for _, object := range c.delayedObjects() {
		if d, waits := t.state.delayed.Get(object); waits {
			a := t.begin()
			a.carryOut(d)
			a.processDue()
		}
	}
}
