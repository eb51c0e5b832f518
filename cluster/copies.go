package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

// A node with a gap or with damage votes and cosigns, but is no copy of the history. This file has the rules that keep
// such nodes from costing the committee its history, or its answers about it.

// HasCompleteJournal reports whether the node's journal has neither a gap nor known damage.
func (s Status) HasCompleteJournal() bool {
	return s.ReceiptsReady && !s.hasFault(storagefault.Journal)
}

// maySignWithGap reports whether this node may cosign a state without the whole journal.
func (n *Node) maySignWithGap(view *fsm.View) bool {
	change, pending := view.Pending()
	if !pending {
		return true
	}
	members := view.Members()
	if len(change.New) != 1 || len(change.Old) != 1 || members[change.New[0]].Name != n.self.Name {
		return false
	}
	return replacesNoCopy(members[change.Old[0]].Name, change.Decided, n.activePeers())
}

// replacesNoCopy reports whether a replacement may take effect before the new node has the journal. The old node must be
// dead or incomplete, and all others complete. Otherwise three quick replacements could destroy the history. A status
// from before the decision does not count, because a node that has just started does not know its gap yet.
func replacesNoCopy(old string, decided uint64, active []PeerStatus) bool {
	for _, p := range active {
		informed := p.Reached && p.Status.TreeSize > decided
		switch {
		case p.Name != old:
			if !informed || !p.Status.HasCompleteJournal() {
				return false
			}
		case p.Reached:
			if !informed || p.Status.HasCompleteJournal() {
				return false
			}
		case slices.ContainsFunc(active, func(other PeerStatus) bool { return other.Reached && other.Status.Links[old] }):
			return false // only this node does not reach it
		}
	}
	return true
}

// Times for a leader without a complete journal, in proportion to Raft's timeout.
const (
	// incompleteLeadFor is how long its journal must have been incomplete. Most repairs take less.
	incompleteLeadFor = 5 * time.Second
	// handOverPause follows each attempt, which interrupts the work of the committee.
	handOverPause = 30 * time.Second
)

// errLacksHistory ends the leadership of a node that cannot answer resends or wait for finality.
var errLacksHistory = errors.New("this node lacks a part of the journal and hands over the lead")

// leadOnlyWithHistory hands the leadership to a ready node while this one lacks a part of the journal, until ctx ends.
func (n *Node) leadOnlyWithHistory(ctx context.Context) {
	scale := n.config.timeScale()
	due := time.Now().Add(incompleteLeadFor * scale)
	for pause(ctx, time.Second*scale) {
		if n.ownStatus().HasCompleteJournal() {
			due = time.Now().Add(incompleteLeadFor * scale)
			continue
		}
		l := n.activeLeadership()
		if l == nil || time.Now().Before(due) || !slices.ContainsFunc(n.activePeers(), n.canSucceed) {
			continue
		}
		l.stop(errLacksHistory)
		due = time.Now().Add(handOverPause * scale)
	}
}

func (n *Node) canSucceed(p PeerStatus) bool {
	return p.Reached && len(p.Status.NotReady) == 0 && !lacksVote(n.servers, p.Name)
}
