package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/limited"
)

const (
	// releasePause is the pause between two rounds of requests of a node that leaves.
	releasePause = time.Second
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
		return fmt.Errorf("%s is corrupt: %w; the file exists only on a node that has left the committee, which must not run again: "+
			"keep its directory for as long as you keep records", d.removed(), err)
	}
	return removed
}

// followConfiguration keeps the member list in step with Raft's configuration.
func (n *Node) followConfiguration(ctx context.Context) {
	for {
		changed, configured := n.members.changed.next(), n.replica.configurationChanged.next()
		configuration := n.raft.Load().GetConfiguration().Configuration()
		if servers := len(configuration.Servers); servers > 0 {
			n.members.follow(configuration)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-configured:
		case <-time.After(releasePause): // Raft takes a configuration from a snapshot, or drops one, without a signal
		}
	}
}

// leaveWhenReleased ends a node whose own state shows that it has left, once the others no longer need its vote. Its log
// shows that if it has the configuration without this node: it would refuse a candidate that lacks that entry. But the
// leader may stop sending earlier.
func (n *Node) leaveWhenReleased(ctx context.Context) {
	removal := func() *RemovedError { return removalFrom(n.members.all(), n.self.Name) }
	if !n.members.changed.until(ctx, func() bool { return removal() != nil }) {
		return
	}
	removed := removal()
	n.config.Logger.Info("this node is leaving the committee, and ends when the others no longer need its vote",
		"replaced_by", removed.By, "leaf", removed.Size-1)
	for pause(ctx, releasePause) {
		if lacksVote(n.servers, n.self.Name) || n.reportedRemoval(ctx) != nil {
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

// watchRemoval detects that this node was replaced or removed while it was away. Its peers no longer
// speak Raft with it, so its own log never shows the change.
func (n *Node) watchRemoval(ctx context.Context) {
	for n.awaitLeaderless(ctx) {
		if removed := n.reportedRemoval(ctx); removed != nil {
			n.endAsRemoved(removed)
			return
		}
	}
}

// reportedRemoval returns how this node left the committee if enough members have released it, and nil otherwise. Only
// members of the last committee that it knew count. They must be more than may lie, and most of those that remain: a
// minority may have a configuration that is never committed.
func (n *Node) reportedRemoval(ctx context.Context) *RemovedError {
	peers, faulty := n.members.peers(), n.members.faulty()
	votes := map[RemovedError]int{}
	for _, r := range callAll(ctx, peers, faulty, n.calls.release) {
		removed := removalFrom(r.answer, n.self.Name)
		if r.err != nil || removed == nil || !n.members.isActive(r.peer) {
			continue
		}
		votes[*removed]++
		remaining := slices.DeleteFunc(r.answer, func(m fsm.Member) bool { return m.Standing() != fsm.Active || !n.members.isActive(m.Name) })
		if votes[*removed] >= max(matchingAnswers(faulty, len(peers)), len(remaining)/2+1) {
			return removed
		}
	}
	return nil
}

// release returns the member list of a peer that has released this node, and nil otherwise. A peer forbids all other
// calls once the caller has left both its committee and its configuration of Raft.
func (c *peerClient) release(ctx context.Context, member string) ([]fsm.Member, error) {
	err := c.json(ctx, member, http.MethodGet, pathStatus, nil, nil, new(Status))
	if refusal, ok := errors.AsType[*callError](err); !ok || refusal.status != http.StatusForbidden {
		return nil, err
	}
	list, err := c.members(ctx, member)
	return list.Members, err
}

// refusalStatus returns the status for the call of a former member. A starting node releases nobody, because it has not
// read Raft's configuration yet.
func (l *memberList) refusalStatus() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.servers) == 0 {
		return http.StatusServiceUnavailable
	}
	return http.StatusForbidden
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
