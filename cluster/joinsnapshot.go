package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/journal"
)

// Raft sends a joining node a snapshot only if its log lacks the first entry. There are two reasons to want that:
//
//   - The log of a later era continues the state at the era's start, which only its first nodes have computed.
//   - The replay of a long journal would delay the node's first cosignature.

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

// compactForJoining removes the first entries of the log when a node joins that needs a snapshot. Every node does so, since
// any of them may lead.
func (n *Node) compactForJoining(ctx context.Context) {
	retryAfter := firstSnapshotPause
	for {
		changed := n.members.changed.next()
		var again <-chan time.Time
		if n.joinerNeedsCompaction() {
			if err := n.consensus.dropFirstEntries(ctx, n.raft.Load()); err != nil {
				n.config.Logger.Debug("could not take a snapshot for a joining node yet", "error", err)
			}
			again = time.After(retryAfter)
			retryAfter = min(2*retryAfter, longestSnapshotPause)
		} else {
			retryAfter = firstSnapshotPause
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
	}
}

// joinerNeedsCompaction reports whether a node is joining that would get the log's first entry, and should not.
func (n *Node) joinerNeedsCompaction() bool {
	if first, err := n.raftStore.FirstIndex(); err != nil || first != 1 || len(n.members.joining()) == 0 {
		return false
	}
	return len(n.config.Genesis.Eras()) > 0 || isLong(n.journal)
}

// dropFirstEntries takes a snapshot, and keeps all but the first entry of the log, unless Raft keeps fewer anyway.
func (c *consensus) dropFirstEntries(ctx context.Context, r *raft.Raft) error {
	keep := func(entries uint64) error {
		return c.reload(r, func(s *raft.ReloadableConfig) { s.TrailingLogs = entries })
	}
	usual := r.ReloadableConfig().TrailingLogs
	if err := keep(min(usual, r.LastIndex()-1)); err != nil {
		return err
	}
	return errors.Join(takeSnapshot(ctx, r), keep(usual))
}
