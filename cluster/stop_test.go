package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// A gatedLog stores new entries only while its gate is open, like a disk that is too slow.
// The node still answers heartbeats.
type gatedLog struct {
	raftLog
	gate chan struct{} // holds one element while it is open
}

func (l gatedLog) StoreLogs(entries []*raft.Log) error {
	<-l.gate
	defer func() { l.gate <- struct{}{} }()
	return l.raftLog.StoreLogs(entries)
}

// TestStopWithoutQuorum stops a leader whose followers answer heartbeats but store no
// entries. It keeps its leadership, and its last entry is never committed.
func TestStopWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		gates := make([]chan struct{}, len(c.members))
		c.prepare = func(i int, n *Node) {
			gates[i] = make(chan struct{}, 1)
			gates[i] <- struct{}{}
			n.consensus.log = gatedLog{n.consensus.log, gates[i]}
		}
		c.startAll()
		at := c.leader()
		leader := c.members[at]
		for i, gate := range gates {
			if i != at {
				<-gate
				defer func() { gate <- struct{}{} }()
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		lost := c.deposits("never stored", 1)
		go func() { _, _ = leader.Submit(ctx, lost) }()
		c.eventually("the command is pending", func() error {
			if leader.pending.len() == 0 {
				return errors.New("no command is pending")
			}
			return nil
		})
		c.stop(at) // fails if that takes longer than patience
	})
}

// A heartbeat that the library handles during its shutdown sets its state back to follower, for good.
// The Raft of a running follower stands in for that.
func TestStoppedNodeIsNoFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		leader := c.leader()
		stopped, follower := c.members[(leader+1)%3].Node, c.members[(leader+2)%3].Node
		c.stop((leader + 1) % 3)
		stopped.raft.Store(follower.raft.Load())
		if role := stopped.Status().Role; role != RoleStopped {
			t.Errorf("a stopped node is %s", role)
		}
	})
}
