package cluster

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// forward sends commands to the leader, in calls of limited size.
func (n *Node) forward(ctx context.Context, leader string, commands []*fsm.Command) []Answer {
	parts := splitCalls(commands)
	answers := make([][]Answer, len(parts))
	var wait sync.WaitGroup
	for i, part := range parts {
		wait.Go(func() { answers[i] = n.forwardPart(ctx, leader, part) })
	}
	wait.Wait()
	return slices.Concat(answers...)
}

func splitCalls(commands []*fsm.Command) [][]*fsm.Command {
	var parts [][]*fsm.Command
	for first, bytes, i := 0, 0, 0; i < len(commands); i++ {
		bytes += frameBytes(commands[i])
		if i+1 == len(commands) || i+1-first == maxSubmit || bytes+frameBytes(commands[i+1]) > maxSubmitBytes {
			parts = append(parts, commands[first:i+1])
			first, bytes = i+1, 0
		}
	}
	return parts
}

// forwardPart makes one call to the leader. The call goes on when the client disconnects.
// Only the answer shows that the leader refused a command and does not withhold it.
func (n *Node) forwardPart(ctx context.Context, leader string, commands []*fsm.Command) []Answer {
	ctx, cancel := transfer.WithTimeout(context.WithoutCancel(ctx), outcomeTimeout)
	defer cancel()
	go n.cancelWithoutLeader(ctx, leader, cancel)
	to, view := n.termOf(leader), n.View()
	n.forwards.add(commands, to, time.Now().Add(longestTransfer(commands)))
	answers, err := n.calls.submit(ctx, leader, commands)
	n.forwards.callEnded(commands, to, time.Now())
	if err != nil {
		for _, c := range commands {
			n.config.Logger.Debug("could not forward a command", "identity", c.Identity().String(), "method", c.Name(), "leader", leader, "error", err)
		}
		answers = forwardFailed(commands, err)
		if _, unknown := errors.AsType[*UnknownOutcome](answers[0].Err); unknown {
			n.excuseInvalid(commands, to, view)
		}
	}
	for i, answer := range answers {
		answers[i] = n.checkAnswer(ctx, leader, commands[i], answer)
	}
	return answers
}

// longestTransfer returns the time that commands take between two nodes at the least rate.
func longestTransfer(commands []*fsm.Command) time.Duration {
	bytes := 0
	for _, c := range commands {
		bytes += frameBytes(c)
	}
	return time.Duration(bytes) * time.Second / transfer.PeerRate
}

// excuseInvalid follows a call whose answer was lost. The leader owes no entry for the commands that this node's state
// refused when they were sent. A hostile leader gains nothing from that: it could have answered with the refusal.
func (n *Node) excuseInvalid(commands []*fsm.Command, to leaderTerm, whenSent *fsm.View) {
	if n.termOf(to.leader) != to {
		return // commands of a former term count against nobody
	}
	n.verifier.verify(whenSent.Keys(), commands)
	for _, c := range commands {
		if refusalOnAdmission(whenSent, c) != nil {
			n.forwards.excuse(c.Identity(), to)
		}
	}
}

// cancelWithoutLeader cancels a forwarded call when this node stops following that
// leader, or when it receives only heartbeats from it. A leader that is paused, or cut
// off in one direction, keeps its connections open and answers nobody.
func (n *Node) cancelWithoutLeader(ctx context.Context, leader string, cancel func()) {
	for {
		leaderChanged, statusChanged := n.consensus.leaderChanged.next(), n.monitor.changed.next()
		if n.leader() != leader || n.monitor.unresponsive(leader) {
			cancel()
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-leaderChanged:
		case <-statusChanged:
		}
	}
}

const reasonUnreachable = "the leader cannot be reached"

// forwardFailed separates failures after which nothing was logged from those after which
// the outcome is unknown.
func forwardFailed(commands []*fsm.Command, err error) []Answer {
	if _, unreachable := errors.AsType[*peer.UnreachableError](err); unreachable {
		return allFailed(commands, unavailable(reasonUnreachable))
	}
	// Only a leader that fails to write its answers may have logged the commands.
	if refused, ok := errors.AsType[*callError](err); ok && refused.status != http.StatusBadRequest {
		return allFailed(commands, unavailable("the leader does not take commands"))
	}
	return allUnknown(commands)
}

// A leader may lie. With f > 0 this node therefore answers for itself. It passes on an outcome only when it has applied
// the entry, and a refusal only if its own state refuses the command too. That costs callers little, because the leader
// announces commits at once. With f = 0 all members are trusted: this node passes an outcome on at once, and compares
// it when it has applied the entry.
//
// No node can verify that a leader is unavailable, or that a command exceeds a limit. The leader may have logged the
// command nevertheless. Sending the same command again is safe.

// checkAnswer checks a leader's answer to a forwarded command. It withholds an outcome
// that differs from the one this node has computed.
func (n *Node) checkAnswer(ctx context.Context, leader string, c *fsm.Command, a Answer) Answer {
	if a.Outcome == nil {
		return n.checkRefusal(leader, c, a)
	}
	n.forwards.recordClaim(a.Outcome)
	unknown := Answer{ID: a.ID, Err: &UnknownOutcome{ID: a.ID}}
	if !n.knowsOutcome(ctx, a.Outcome) {
		if n.members.faulty() > 0 {
			return unknown
		}
		n.forwards.accept()
		return a
	}
	same, err := n.inJournal(a.Outcome)
	if lacksHistory(err) && n.members.faulty() > 0 {
		return unknown
	}
	n.forwards.remove(a.ID)
	n.forwards.accept()
	switch {
	case lacksHistory(err):
		return a
	case err != nil:
		return n.answerUnknown(a.ID, err)
	case !same:
		n.reportFalseAnswer(leader, a.Outcome)
		return unknown
	}
	// A leader could log the command twice, and answer with the refusal of the repetition.
	return n.standing(a.Outcome)
}

// checkRefusal checks the answer that a command was not logged. One such answer proves nothing. A leader that gives no
// others for a while neglects its work.
func (n *Node) checkRefusal(leader string, c *fsm.Command, a Answer) Answer {
	if _, unknown := errors.AsType[*UnknownOutcome](a.Err); unknown {
		return a
	}
	n.forwards.remove(a.ID)
	if a.Refusal != nil {
		if n.members.faulty() == 0 {
			return a
		}
		if refusal := refusalOnAdmission(n.View(), c); refusal != nil {
			return n.answerRefused(c, refusal)
		}
		// The leader lies or is ahead. Submit sends the command again.
		a = Answer{ID: a.ID, Err: &UnknownOutcome{ID: a.ID}}
	}
	passing := isDeferred(a.Err) || isUnavailable(a.Err, reasonUnreachable)
	n.forwards.refuse(n.termOf(leader), passing, n.View().Commands(), time.Now())
	return a
}

// knowsOutcome reports whether this node can compare an outcome with its own. With f > 0 it waits until it has applied
// the entry.
func (n *Node) knowsOutcome(ctx context.Context, o *fsm.Outcome) bool {
	if n.members.faulty() == 0 {
		return o.Entry <= n.View().Number()
	}
	return n.WaitApplied(ctx, o.Entry) == nil
}

// refusalOnAdmission returns why a leader with this state would not log a command, or nil.
func refusalOnAdmission(view *fsm.View, c *fsm.Command) *fsm.Refusal {
	if refusal := view.Check(c); refusal != nil {
		return refusal
	}
	return view.CheckRule(c)
}

// compareClaim compares an applied outcome with the leader's earlier answer.
func (n *Node) compareClaim(o *fsm.Outcome) {
	s := n.forwards.remove(o.ID)
	if s.claimed == nil || s.claimed.Ordinal == o.Ordinal && bytes.Equal(s.claimed.Record(), o.Record()) {
		return
	}
	// The answer to a repeated command is the outcome that stands.
	same, err := n.inJournal(s.claimed)
	if err != nil {
		n.failUnlessHistoryLacks(err)
	} else if !same {
		n.reportFalseAnswer(s.to.leader, s.claimed)
	}
}

// inJournal reports whether the journal contains an outcome of an entry that is applied
// here.
func (n *Node) inJournal(o *fsm.Outcome) (bool, error) {
	complete := n.replica.journalComplete()
	if !complete {
		if held := n.replica.heldOutcome(o.Ordinal); held != nil {
			return bytes.Equal(held, o.Record()), nil
		}
	}
	record, err := n.journal.Outcome(o.Ordinal)
	if _, outside := errors.AsType[*journal.RangeError](err); !outside {
		return bytes.Equal(record, o.Record()), err
	}
	if !complete {
		return false, ErrIncomplete
	}
	return false, nil
}

// reportFalseAnswer reports that the leader answered with a false outcome.
func (n *Node) reportFalseAnswer(leader string, o *fsm.Outcome) {
	n.alarms.raise(AlarmAnswer)
	n.config.Logger.Error("the leader returned an outcome that this node did not compute",
		"identity", o.ID.String(), "method", o.Type.String(), "leader", leader, "entry", o.Entry, "ordinal", o.Ordinal)
}
