package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// promisedTrailingBytes is the figure of docs/limits.md.
const promisedTrailingBytes = 128 << 20

// logBytes lets the leader replicate entries of the largest size. They name the term 0, so the nodes store them like any
// other, but spend no time on their commands.
func (c *committee) logBytes(leader, total int) {
	c.t.Helper()
	data := make([]byte, termLen+fsm.MaxEntryBytes)
	const together = 16
	for range total / fsm.MaxEntryBytes / together {
		var last raft.ApplyFuture
		for range together {
			last = c.members[leader].raft.Load().Apply(data, 0)
		}
		mustSucceed(c.t, last.Error())
	}
}

// snapshotNow lets a node take a snapshot of all that it has applied, and returns the last entry in it.
func (c *committee) snapshotNow(i int) uint64 {
	c.t.Helper()
	c.awaitAgreement()
	c.eventually("a snapshot is taken", func() error { return c.members[i].raft.Load().Snapshot().Error() })
	kept, err := c.members[i].consensus.snapshots.List()
	mustSucceed(c.t, err)
	return kept[0].Index
}

// checkLogAtLimit checks that a node keeps as many entries behind a snapshot as fit, and the one before them.
func (c *committee) checkLogAtLimit(i int, snapshotEnd uint64) {
	c.t.Helper()
	log := c.members[i].raftStore
	first, err := log.FirstIndex()
	mustSucceed(c.t, err)
	kept := 0
	for index := first + 1; index <= snapshotEnd; index++ {
		var l raft.Log
		mustSucceed(c.t, log.GetLog(index, &l))
		kept += len(l.Data)
	}
	if first == 1 || kept > promisedTrailingBytes || kept+termLen+fsm.MaxEntryBytes <= promisedTrailingBytes {
		c.t.Fatalf("node %d keeps %d bytes in the entries %d to %d", i, kept, first+1, snapshotEnd)
	}
}

// Raft's log really grows beyond its limit, with the default number of trailing entries.
func TestLogReachesItsByteLimit(t *testing.T) {
	const written = promisedTrailingBytes + 8<<20
	type lag struct{ nodes, bytes int }
	lags := []lag{{3, written}}
	if testrun.Full() {
		lags = append(lags, lag{3, promisedTrailingBytes - 4<<20}, lag{5, written}, lag{5, promisedTrailingBytes - 4<<20})
	}
	for _, lag := range lags {
		t.Run(fmt.Sprintf("one of %d nodes lags by %d MiB", lag.nodes, lag.bytes>>20), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, lag.nodes).startAll()
				leader := c.leader()
				away := c.other(leader)
				c.must(leader, c.deposit("before"))
				c.logBytes(leader, written-lag.bytes)
				c.awaitAgreement()
				c.stop(away)
				c.logBytes(leader, lag.bytes)
				c.must(leader, c.deposit("missed"))
				c.checkLogAtLimit(leader, c.snapshotNow(leader))

				c.start(away)
				c.awaitReady(away)
				c.awaitAgreement()
				if got, want := len(c.snapshots(away)) > 0, lag.bytes > promisedTrailingBytes; got != want {
					t.Errorf("the follower has got a snapshot: %v, want %v", got, want)
				}
				c.kill(leader)
				c.start(leader)
				c.awaitReady(leader)
				c.must(c.leader(), c.deposit("after"))
				c.awaitAgreement()
				if got := c.balance(leader); got != 3_000 {
					t.Errorf("balance %d, want 3000", got)
				}
			})
		})
	}
}
