package raftguard

import (
	"context"
	"errors"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/hashicorp/raft"
)

// confirmWithin is how many election timeouts a read waits for its confirmation.
const confirmWithin = 3

var errUnconfirmed = errors.New("too few members confirm the leader")

// ConfirmLeader returns nil once it is certain that no member led a later term when the call began. The library's
// VerifyLeader does not show this: it counts answers to earlier messages too, and is content with a majority.
//
// Enough members must have been in the term at some time after the call began. They are this node, the followers that
// accept a heartbeat which is sent after that, and the members in known, for which the caller has such a proof.
func (t *Transport) ConfirmLeader(ctx context.Context, term uint64, known ...string) error {
	gometrics.IncrCounter([]string{"raft", "verify_leader"}, 1) // the library counts its own checks under this name
	g := t.guard
	var number uint64 // of the request for heartbeats
	timer := time.NewTimer(confirmWithin * g.ElectionTimeout)
	defer timer.Stop()
	for {
		members, answered := t.heartbeats.confirmedSince(number, term)
		members[g.Self] = true
		for _, name := range known {
			members[name] = true
		}
		if g.Term() != term {
			return errors.New("the leader has changed")
		}
		if g.blockElection(members) {
			return nil
		}
		if number == 0 {
			number = t.heartbeats.requestAll(term)
		}
		select {
		case <-answered:
		case <-timer.C:
			return errUnconfirmed
		case <-t.stopping:
			return raft.ErrRaftShutdown
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// blockElection reports whether each election needs an honest one of some members. They must be k of the committee, and a
// majority of Raft's voters, which are others while the committee changes.
func (g *Guard) blockElection(members map[string]bool) bool {
	committee, active := g.Committee(), 0
	for _, m := range committee.Members {
		if m.Active && members[m.Name] {
			active++
		}
	}
	configuration, _ := g.Servers()
	voters, present := 0, 0
	for _, s := range configuration.Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if members[string(s.ID)] {
			present++
		}
	}
	return active >= committee.Needed && 2*present > voters
}

// requestAll requests a heartbeat for each connected follower, and returns the number of the request.
func (h *heartbeats) requestAll(term uint64) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requested++
	for _, l := range h.lines {
		if l.term == term {
			l.wake()
		}
	}
	return h.requested
}

// confirmedSince returns the followers that have accepted a heartbeat for a request, and a channel that is closed at the
// next answer. Number 0 is no request.
func (h *heartbeats) confirmedSince(number, term uint64) (followers map[string]bool, answered <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	followers = map[string]bool{}
	for name, l := range h.lines {
		if number > 0 && l.term == term && l.confirmed >= number {
			followers[name] = true
		}
	}
	return followers, h.answered
}
