package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's log of a later era continues the state at the era's start, which only its first nodes have computed. A node that
// joins must therefore begin with a snapshot. Raft sends one only if its log lacks the first entry.

// compactPause is the pause after a snapshot for a joining node has failed.
const compactPause = time.Second

// lacksStart reports whether this node joins a later era, and has no state of it yet.
func (n *Node) lacksStart() bool { return n.View().Era() != n.config.Genesis.Era() }

// compactForJoining removes the first entries of a later era's log when a node joins. Every node does so, since any of them
// may lead.
func (n *Node) compactForJoining(ctx context.Context) {
	for len(n.config.Genesis.Eras()) > 0 {
		changed := n.members.changed.next()
		var again <-chan time.Time
		if first, err := n.raftStore.FirstIndex(); err == nil && first == 1 && len(n.members.joining()) > 0 {
			if err := n.consensus.dropFirstEntries(n.raft.Load()); err != nil {
				n.config.Logger.Debug("could not take a snapshot for a joining node yet", "error", err)
			}
			again = time.After(compactPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
	}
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
