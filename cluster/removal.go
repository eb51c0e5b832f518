package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/limited"
)

const (
	// removalTimeout is how long a replaced node waits to be removed from Raft's
	// configuration before it ends.
	removalTimeout = 10 * time.Second
	// reconcilePause is the pause after a failed change of Raft's configuration.
	reconcilePause = 250 * time.Millisecond
	// reconcileTimeout limits one change of Raft's configuration.
	reconcileTimeout = 10 * time.Second
)

// A RemovedError reports that a node has left the committee. Its seat is never used
// again.
type RemovedError struct {
	Node string `json:"node"`
	By   string `json:"replaced_by"` // "" if the node never joined, or has no successor
	// Shrunk reports that the node has left because the committee became smaller.
	Shrunk bool `json:"shrunk,omitempty"`
	// Size is the journal size from which on the node does not count.
	Size uint64 `json:"size,string"`
	// Era is the id of a new era that continues without the node, if that is the reason.
	Era string `json:"era,omitempty"`
}

func (e *RemovedError) Error() string {
	if e.Era != "" {
		return fmt.Sprintf("node %s belongs to a committee that was lost, and the owners of most seats have signed that new nodes continue in era %s: "+
			"it must not run again; keep its directory as evidence", e.Node, e.Era)
	}
	if e.Shrunk {
		return fmt.Sprintf("node %s was removed, as leaf %d says: it has left the committee for good and must not run again; "+
			"keep its directory for as long as you keep records", e.Node, e.Size-1)
	}
	if e.By == "" {
		return fmt.Sprintf("node %s does not join the committee: the command that admits it was cancelled or superseded, as leaf %d says; "+
			"its directory is of no more use, and a new attempt needs a new name and new keys", e.Node, e.Size-1)
	}
	return fmt.Sprintf("node %s was replaced by %s, as leaf %d says: it has left the committee for good and must not run again; "+
		"keep its directory for as long as you keep records", e.Node, e.By, e.Size-1)
}

// checkNotRemoved returns the RemovedError of a node that was replaced earlier.
func (d dataDir) checkNotRemoved(node string) error {
	data, err := limited.ReadSmall(d.removed())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read whether node %s was replaced: %w", node, err)
	}
	removed := new(RemovedError)
	if err := json.Unmarshal(data, removed); err != nil {
		return fmt.Errorf("%s is damaged: %w; the file exists only on a node that has left the committee, which must not run again: "+
			"keep its directory for as long as you keep records", d.removed(), err)
	}
	return removed
}

// followConfiguration keeps the member list in step with Raft's configuration. It ends
// this node once its own state, under the cosignatures of k nodes, shows that it was
// replaced.
func (n *Node) followConfiguration(ctx context.Context) {
	var leave <-chan time.Time
	for {
		changed, configured := n.members.changed.next(), n.replica.configurationChanged.next()
		configuration := n.raft.Load().GetConfiguration().Configuration()
		if servers := len(configuration.Servers); servers > 0 {
			n.members.follow(configuration)
		}
		removed := removalFrom(n.View().Members(), n.self.Name)
		if removed != nil && leave == nil {
			n.config.Logger.Info("this node is leaving the committee", "replaced_by", removed.By, "leaf", removed.Size-1)
			leave = time.After(removalTimeout)
		}
		if removed != nil && !serves(configuration, n.self.Name) {
			n.endAsRemoved(removed)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-configured:
		case <-leave:
			n.endAsRemoved(removed)
			return
		}
	}
}

func (n *Node) endAsRemoved(removed *RemovedError) {
	if err := writeStamped(n.dir.removed(), removed); err != nil {
		n.fail(err)
		return
	}
	n.fail(removed)
}

func serves(c raft.Configuration, name string) bool {
	return slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return string(s.ID) == name })
}

// removalFrom returns how a node left the committee, or nil if it did not. A change retires the old node at the
// size at which the new one begins to count.
func removalFrom(members []fsm.Member, name string) *RemovedError {
	old, known := memberNamed(members, name)
	if !known || old.Standing() != fsm.Retired {
		return nil
	}
	removed := &RemovedError{Node: old.Name, Size: old.Until}
	for _, m := range members {
		if m.From == old.Until && m.Seat != old.Seat {
			removed.By = m.Name
		}
	}
	removed.Shrunk = removed.By == "" && old.From != fsm.NoEnd
	return removed
}

// watchRemoval detects that this node was replaced while it was away. Its peers no longer
// speak Raft with it, so its own log never shows the replacement. It accepts the word of
// k members of the last committee it knew, and of no fewer.
func (n *Node) watchRemoval(ctx context.Context) {
	for n.awaitLeaderless(ctx) {
		if removed := n.reportedRemoval(ctx); removed != nil {
			n.endAsRemoved(removed)
			return
		}
	}
}

// reportedRemoval returns how this node left the committee if enough members agree on it, and nil otherwise.
func (n *Node) reportedRemoval(ctx context.Context) *RemovedError {
	votes := map[string]int{}
	for _, r := range n.requestMembers(ctx) {
		removed := removalFrom(r.answer.Members, n.self.Name)
		if r.err != nil || removed == nil || !n.members.isActive(r.peer) {
			continue
		}
		by := fmt.Sprintf("%s at %d", removed.By, removed.Size)
		if votes[by]++; votes[by] >= n.electorate().Needed {
			return removed
		}
	}
	return nil
}

// awaitLeaderless waits until there has been no leader for a while, and then returns
// again after each such period. It reports whether ctx is still active.
func (n *Node) awaitLeaderless(ctx context.Context) bool {
	for {
		changed := n.consensus.leaderChanged.next()
		var timeout <-chan time.Time
		if n.leader() == "" {
			timeout = time.After(leaderlessLimit)
		}
		select {
		case <-ctx.Done():
			return false
		case <-timeout:
			return true
		case <-changed:
		}
	}
}
