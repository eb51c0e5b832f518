package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// An Answer is the result of one submitted command. Exactly one of its last three fields
// is set.
type Answer struct {
	ID fsm.Identity
	// Outcome is the decision of the state machine; it is in the journal.
	Outcome *fsm.Outcome
	// Refusal is the leader's refusal on admission: the command is not logged and its
	// nonce is not used.
	Refusal *fsm.Refusal
	// Err is an *Unavailable or a *ratelimit.Exceeded (not logged, send it again later) or
	// an *UnknownOutcome (possibly logged, send the same command again).
	Err error
}

// Unavailable means that the cluster cannot accept commands now.
type Unavailable struct {
	Reason     string
	RetryAfter time.Duration
	// Leaves is not zero if the index of statements is behind. It has read Indexed of them.
	Indexed, Leaves uint64
}

func (u *Unavailable) Error() string {
	return fmt.Sprintf("unavailable: %s (try again in %s)", u.Reason, u.RetryAfter)
}

// UnknownOutcome means that a command may or may not have been logged. Sending the same
// command again is always safe and returns the outcome.
type UnknownOutcome struct{ ID fsm.Identity }

func (u *UnknownOutcome) Error() string {
	return "the outcome of command " + u.ID.String() + " is not known yet; send the same command again to get it"
}

// A pendingCommand is a command that the leader has accepted and not yet answered. All
// callers that submit the same command meanwhile get the same answer.
type pendingCommand struct {
	id     fsm.Identity
	done   chan struct{}
	answer Answer // set before done is closed
}

// pendingCommands are the pending commands of this node, which leads or led.
type pendingCommands struct {
	mu    sync.Mutex
	byID  map[fsm.Identity]*pendingCommand
	empty signal // fires when no command is pending any more
}

func newPendingCommands() *pendingCommands {
	return &pendingCommands{byID: make(map[fsm.Identity]*pendingCommand)}
}

// add returns the pending command of an identity, and creates it if it is the first.
func (p *pendingCommands) add(id fsm.Identity) (_ *pendingCommand, first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known, ok := p.byID[id]; ok {
		return known, false
	}
	begun := &pendingCommand{id: id, done: make(chan struct{})}
	p.byID[id] = begun
	return begun, true
}

// contains reports whether a command is pending.
func (p *pendingCommands) contains(id fsm.Identity) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.byID[id]
	return ok
}

// resolve answers all callers that wait for the command.
func (p *pendingCommands) resolve(id fsm.Identity, a Answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known, ok := p.byID[id]; ok {
		p.finishLocked(known, a)
	}
}

// fail answers the callers of exactly this pending command with an error, unless it is
// answered already.
func (p *pendingCommands) fail(c *pendingCommand, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byID[c.id] == c {
		p.finishLocked(c, Answer{ID: c.id, Err: err})
	}
}

// finishLocked answers and removes a pending command. The caller holds the lock.
func (p *pendingCommands) finishLocked(c *pendingCommand, answer Answer) {
	c.answer = answer
	close(c.done)
	delete(p.byID, c.id)
	if len(p.byID) == 0 {
		p.empty.fire()
	}
}

func (p *pendingCommands) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.byID)
}
