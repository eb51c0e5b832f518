package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/internal/flight"
	"github.com/tallyvault/tallyvault/cluster/internal/linger"
)

// runRaft leads whenever this node is elected, and reopens Raft when an installed
// snapshot conflicts with its log.
func (n *Node) runRaft(ctx context.Context, run *raftRun) {
	for {
		leading, stop := context.WithCancel(ctx)
		var tasks sync.WaitGroup
		tasks.Go(func() { n.leadWhenElected(leading, run) })
		tasks.Go(func() { n.watchSilence(leading, run.raft) })
		reopen := await(ctx, run.conflict)
		stop()
		if !reopen {
			tasks.Wait()
			return
		}
		n.config.Logger.Warn("the log contradicts the installed snapshot; dropping the log and reopening Raft")
		next, err := n.consensus.reopen()
		// A leadership is certain to end only once its Raft has stopped.
		tasks.Wait()
		if err != nil {
			if !errors.Is(err, errClosed) {
				n.fail(err)
			}
			return
		}
		run = next
		n.raft.Store(run.raft)
		n.replica.configurationChanged.fire()
	}
}

// watchSilence makes a follower give up its leader as soon as the silence limit has passed. The library checks this only at
// random times, up to two limits later. A node that has just started waits for one or two of its timeouts.
func (n *Node) watchSilence(ctx context.Context, r *raft.Raft) {
	limit := r.ReloadableConfig().HeartbeatTimeout
	wait := n.config.RaftTimeout + rand.N(n.config.RaftTimeout)
	for pause(ctx, wait) {
		if wait = limit - time.Since(r.LastContact()); wait > 0 {
			continue
		}
		wait = limit
		if r.State() != raft.Follower {
			continue
		}
		if err := n.consensus.checkContact(r); err != nil {
			n.config.Logger.Warn("could not make Raft check its leader", "error", err)
		}
	}
}

// checkContact makes a follower check at once when it last heard its leader. The library does so when its timeout is lowered.
func (c *consensus) checkContact(r *raft.Raft) error {
	lengthen := func(by time.Duration) error {
		return c.reload(r, func(s *raft.ReloadableConfig) {
			s.HeartbeatTimeout += by
			s.ElectionTimeout += by
		})
	}
	if err := lengthen(time.Nanosecond); err != nil {
		return err
	}
	return lengthen(-time.Nanosecond)
}

// leadWhenElected runs a leadership whenever this node leads, until ctx ends. If a
// leadership ends while the node still leads, another one follows.
func (n *Node) leadWhenElected(ctx context.Context, run *raftRun) {
	for {
		for run.raft.State() == raft.Leader && !n.draining.Load() {
			n.leadOneTerm(ctx, run)
			if !pause(ctx, callPause) {
				return
			}
		}
		if !await(ctx, run.notify) {
			return
		}
	}
}

// leadOneTerm runs one leadership to its end. A notification of lost leadership ends it.
// The notification may be old; then the next leadership begins at once.
func (n *Node) leadOneTerm(ctx context.Context, run *raftRun) {
	l := n.newLeadership(ctx, run)
	defer l.stop(nil)
	n.leadership.Store(l)
	defer n.leadership.Store(nil)
	result := spawn(l.run)
	for {
		select {
		case leads := <-run.notify:
			if !leads {
				l.stop(errLeadershipLost)
			}
		case err := <-result:
			n.config.Logger.Info("the leadership has ended", "term", l.term, "error", err)
			if errors.Is(err, errReplaced) || errors.Is(err, errSteppedDown) || errors.Is(err, errLacksHistory) {
				n.handOver(ctx, run.raft)
			}
			return
		}
	}
}

func (n *Node) newLeadership(ctx context.Context, run *raftRun) *leadership {
	l := &leadership{
		term: run.raft.CurrentTerm(), raft: run.raft, replica: n.replica, pending: n.pending, clock: n.leaderClock, clocks: n.clocks,
		monitor: n.monitor, log: n.config.Logger, idleTick: n.config.idleTick, roundTrip: n.guard.QuorumRoundTrip,
		queue: newQueue(), linger: linger.New(n.config.CollectFor), ticks: make(chan *tick), tickNow: make(chan struct{}, 1),
		window:  flight.NewWindow(workingEntries, n.guard.QuorumRoundTrip),
		confirm: run.confirm, raftStopped: run.stopped, ended: make(chan struct{}),
	}
	l.collector = &cosignatureCollector{
		finality: n.finality, calls: n.calls, self: n.self.Name, monitor: n.monitor, again: pushAgain * n.config.timeScale(),
		onFinal: n.recordCutFinal, onChangeSigned: func() { offer(l.tickNow, struct{}{}) },
	}
	l.ctx, l.stop = context.WithCancelCause(ctx)
	return l
}

// errSteppedDown ends the leadership of a node whose operator wants another one to lead.
var errSteppedDown = errors.New("the operator hands over the lead")

// StepDown hands the leadership of this node to another one, and returns the name of the node that leads
// then. If this node does not lead, nothing changes. If nobody takes over before ctx ends, this node leads on.
func (n *Node) StepDown(ctx context.Context) (leader string, err error) {
	for stopped := false; ; {
		if leader := n.leader(); leader != "" && leader != n.Name() {
			return leader, nil
		}
		// One handover is enough: each one interrupts the work of the committee.
		if l := n.leadership.Load(); l != nil && !stopped {
			l.stop(errSteppedDown)
			stopped = true
		}
		if !pause(ctx, callPause) {
			return "", unavailable("no other node leads yet; see whether enough nodes are ready")
		}
	}
}
