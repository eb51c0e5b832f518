package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
)

// Raft sends a joining node a snapshot only if its log lacks the first entry. There are two reasons to want that:
//
//   - The log of a later era continues the state at the era's start, which only its first nodes have computed.
//   - The replay of a long journal would delay the node's first cosignature.
//
// The snapshot should be new. The node refuses it unless other members remember its place in the log (place.go), and they
// forget old places when they restart.

// longJournal is the number of segments from which a joining node gets a snapshot. The tail of one may be as long.
const longJournal = 16

func isLong(j *journal.Journal) bool { return j.Size() > longJournal*j.SegmentRecords() }

// The pause after a failed snapshot for a joining node doubles, because the disk may be full.
const (
	firstSnapshotPause   = time.Second
	longestSnapshotPause = time.Minute
)

// lacksStart reports whether this node joins a later era, and has no state of it yet.
func (n *Node) lacksStart() bool { return n.View().Era() != n.config.Genesis.Era() }

// snapshotForJoining takes a snapshot when a node joins that will need one. Every node does so, since any of them may lead.
func (n *Node) snapshotForJoining(ctx context.Context) {
	var joiner string
	var seenAt uint64 // the index that was applied when this node learned of joiner
	var retryAfter time.Duration
	for {
		changed := n.members.changed.next()
		joining := n.members.joining()
		if len(joining) > 0 && joining[0].Name != joiner {
			joiner, seenAt, retryAfter = joining[0].Name, n.replica.index.Load(), firstSnapshotPause
		}
		var again <-chan time.Time
		if n.owesSnapshot(joining, seenAt) {
			if err := n.consensus.dropFirstEntries(n.raft.Load()); err != nil {
				n.config.Logger.Debug("could not take a snapshot for a joining node yet", "error", err)
			}
			again = time.After(retryAfter)
			retryAfter = min(2*retryAfter, longestSnapshotPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
	}
}

// owesSnapshot reports whether other nodes are joining that need a snapshot, and this node has none for them from an index on.
func (n *Node) owesSnapshot(joining []fsm.Member, index uint64) bool {
	if len(joining) == 0 || slices.ContainsFunc(joining, func(m fsm.Member) bool { return m.Name == n.self.Name }) {
		return false
	}
	first, err := n.raftStore.FirstIndex()
	switch {
	case err != nil:
		return false
	case first == 1:
		return len(n.config.Genesis.Eras()) > 0 || isLong(n.journal)
	}
	return n.consensus.snapshots.newestIndex() < index
}

// dropFirstEntries takes a snapshot, and keeps all but the first entry of the log, unless Raft keeps fewer anyway.
func (c *consensus) dropFirstEntries(r *raft.Raft) error {
	keep := func(entries uint64) error {
		return c.reload(r, func(s *raft.ReloadableConfig) { s.TrailingLogs = entries })
	}
	usual := r.ReloadableConfig().TrailingLogs
	if err := keep(min(usual, r.LastIndex()-1)); err != nil {
		return err
	}
	return errors.Join(within(stopRestFor, "the snapshot", func() error { return r.Snapshot().Error() }), keep(usual))
}
