package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// MaxSubmit is the largest number of commands in one Submit.
	MaxSubmit = 8_192
	// outcomeTimeout is how long a node looks for the outcomes of commands that may have
	// been logged.
	outcomeTimeout = 15 * time.Second
	// leaderTimeout is how long a node looks for a leader before it reports that there is
	// none. Without a leader it cannot learn outcomes either, and no election helps if
	// only the network between it and the leader is cut.
	leaderTimeout = 3 * time.Second
	// submitRetryPause is the pause between two attempts.
	submitRetryPause = 50 * time.Millisecond
	// overloadedRetry is the wait that clients are given when the queue is full.
	overloadedRetry = 250 * time.Millisecond
)

// Submit sends commands to the leader, from any node, and waits until each command is
// applied, refused, or given up as unknown. It retries while a leader is being elected
// and after a leader was lost; submitting the same command twice is always safe. The
// answers are in the order of the commands.
//
// No other goroutine may use the commands before Submit returns.
func (n *Node) Submit(ctx context.Context, commands []*fsm.Command) ([]Answer, error) {
	if len(commands) > MaxSubmit {
		return nil, fmt.Errorf("submit %d commands: at most %d are allowed in one call", len(commands), MaxSubmit)
	}
	started := time.Now()
	var leaderlessSince time.Time // when this node lost sight of a leader; zero while it has one
	answers := make([]Answer, len(commands))
	maybeLogged := make([]bool, len(commands))
	open := make([]int, len(commands))
	for i := range open {
		open[i] = i
	}
	for {
		open = n.submitOpen(ctx, commands, answers, maybeLogged, open)
		leader, waited := n.leader(), time.Since(started)
		if leader != "" {
			leaderlessSince = time.Time{}
		} else if leaderlessSince.IsZero() {
			leaderlessSince = time.Now()
		}
		lost := !leaderlessSince.IsZero() && time.Since(leaderlessSince) > leaderTimeout
		if len(open) == 0 || waited > outcomeTimeout || lost || n.monitor.unresponsive(leader) {
			// Another node may know more than a node without a leader, or than one that
			// receives the leader's heartbeats but no answers.
			return answers, nil
		}
		if waited > leaderTimeout || n.draining.Load() {
			// For commands that were certainly not logged, "unavailable" is the final answer by now.
			open = slices.DeleteFunc(open, func(i int) bool { return !maybeLogged[i] })
		}
		if len(open) == 0 || !pause(ctx, submitRetryPause) {
			return answers, nil
		}
	}
}

// CountRefused counts a command that a client sent to this node and that the leader or the committee
// refused. Its signature was checked.
func (n *Node) CountRefused(c *fsm.Command, refusal *fsm.Refusal) {
	n.marketMetrics.Refused(c, refusal, n.View())
}

// submitOpen submits the open commands once and returns the ones that are still open.
func (n *Node) submitOpen(ctx context.Context, commands []*fsm.Command, answers []Answer, maybeLogged []bool, open []int) []int {
	batch := make([]*fsm.Command, len(open))
	for k, i := range open {
		batch[k] = commands[i]
	}
	var still []int
	for k, a := range n.submitOnce(ctx, batch) {
		i := open[k]
		_, unknown := errors.AsType[*UnknownOutcome](a.Err)
		maybeLogged[i] = maybeLogged[i] || unknown
		if a.Err != nil && maybeLogged[i] {
			// This node may have applied the command although the leader is gone.
			if o, err := n.outcomeOf(batch[k]); err == nil && o != nil {
				a = Answer{ID: a.ID, Outcome: o}
			} else {
				a.Err = &UnknownOutcome{ID: a.ID}
			}
		}
		answers[i] = a
		if a.Err != nil && (maybeLogged[i] || !isDeferred(a.Err)) {
			still = append(still, i)
		}
	}
	return still
}

const reasonOverloaded = "the leader's queue is full"

func isOverloaded(err error) bool { return isUnavailable(err, reasonOverloaded) }

func isUnavailable(err error, reason string) bool {
	u, ok := errors.AsType[*Unavailable](err)
	return ok && u.Reason == reason
}

// isDeferred reports whether a leader has asked for a later attempt. Only the client knows
// whether it wants to wait.
func isDeferred(err error) bool {
	_, limited := errors.AsType[*ratelimit.Exceeded](err)
	return limited || isOverloaded(err)
}

// submitOnce submits commands to the current leader.
func (n *Node) submitOnce(ctx context.Context, commands []*fsm.Command) []Answer {
	if n.draining.Load() {
		return allFailed(commands, unavailable("this node is stopping"))
	}
	if l := n.activeLeadership(); l != nil {
		return n.submitAsLeader(ctx, l, commands)
	}
	leader := n.leader()
	switch leader {
	case "":
		return allFailed(commands, unavailable("there is no leader"))
	case n.self.Name:
		return allFailed(commands, unavailable("the leader is not ready yet"))
	}
	return n.forward(ctx, leader, commands)
}

func allFailed(commands []*fsm.Command, err error) []Answer {
	answers := make([]Answer, len(commands))
	for i, c := range commands {
		answers[i] = Answer{ID: c.Identity(), Err: err}
	}
	return answers
}

func allUnknown(commands []*fsm.Command) []Answer {
	answers := make([]Answer, len(commands))
	for i, c := range commands {
		answers[i] = Answer{ID: c.Identity(), Err: &UnknownOutcome{ID: c.Identity()}}
	}
	return answers
}

// submitAsLeader accepts commands on the leader. It verifies them, refuses those that
// fail the checks before logging, queues the others, and waits for their outcomes.
func (n *Node) submitAsLeader(ctx context.Context, l *leadership, commands []*fsm.Command) []Answer {
	view := n.replica.view.Load()
	if len(commands) < minBatch && n.pending.len() >= sharingThreshold {
		n.verifier.verifyShared(view.Keys(), commands)
	} else {
		n.verifier.verify(view.Keys(), commands)
	}
	answers := make([]Answer, len(commands))
	waiting := make([]*pendingCommand, len(commands))
	admission := admission{limiter: n.limiter, queue: l.queue, view: view, deferred: map[string]error{}}
	senders := map[fsm.KeyID]func(){} // of readings, each with the end of its request
	for i, c := range commands {
		answers[i].ID = c.Identity()
		refusal := view.Check(c)
		if refusal != nil && refusal.Code == fsm.TimestampSkew && l.timeIsStale() {
			// The sender's clock may be right, and a refusal would make it adopt the stale time.
			answers[i].Err = unavailable("too few nodes are reachable, so the committee's time has stopped")
			continue
		}
		if refusal == nil {
			refusal = n.checkRule(ctx, l, c)
		}
		if refusal != nil {
			answers[i] = n.answerRefused(c, refusal)
			continue
		}
		if key := c.KeyIDs[0]; readingsIn(c) > 0 && senders[key] == nil {
			senders[key] = l.linger.Arrived(key)
		}
		waiting[i] = admission.join(n.pending, c)
	}
	for i, p := range waiting {
		if p == nil {
			continue
		}
		select {
		case <-p.done:
			answers[i] = p.answer
		case <-ctx.Done():
			answers[i].Err = &UnknownOutcome{ID: p.id}
		}
	}
	for _, answered := range senders {
		answered()
	}
	return answers
}

// checkRule refuses a command that is certain to be refused by its own rule. A follower
// may have applied more entries than this leader, so that its client knows a reading that
// the leader does not know yet. So before checkRule refuses, it waits until everything is
// applied that has been proposed. If that fails, the log decides.
func (n *Node) checkRule(ctx context.Context, l *leadership, c *fsm.Command) *fsm.Refusal {
	view := n.replica.view.Load()
	refusal := view.CheckRule(c)
	proposed := l.proposed.Load()
	if refusal == nil || view.Number() >= proposed {
		return refusal
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	if err := n.WaitApplied(ctx, proposed); err != nil {
		return nil
	}
	return n.replica.view.Load().CheckRule(c)
}
