package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/health"
)

// Health returns what a node knows about the health of the committee in a state. Its own report comes first.
func (s Status) Health(view *fsm.View) health.Committee {
	c := health.Committee{Needed: view.K(), Faulty: view.Faulty(), Alarmed: len(s.Alarms) > 0}
	for _, m := range view.Members() {
		if m.Standing() == fsm.Active {
			c.Members = append(c.Members, m.Name)
		}
	}
	s.Links = linksTo(s.Peers)
	c.Reports = append(c.Reports, s.report(s.Node))
	for _, p := range s.Peers {
		if p.Reached {
			report := p.Status.report(p.Name)
			report.FromPeer = true
			c.Reports = append(c.Reports, report)
		}
	}
	return c
}

// report takes the name from the caller, because a peer could send that of another.
func (s Status) report(node string) health.Report {
	return health.Report{
		Node: node, Leader: s.Leader, Links: s.Links, Fit: len(s.NotReady) == 0 && !s.SignsNothing(),
		VotesOnly: s.VotesOnly, Incomplete: !s.HasCompleteJournal(),
	}
}

// SignsNothing reports whether the node has found an error in its ledger. It then still serves reads.
func (s Status) SignsNothing() bool { return stopsSigning(s.LocalAlarms) }

func linksTo(peers []PeerStatus) map[string]bool {
	links := map[string]bool{}
	for _, p := range peers {
		links[p.Name] = p.Reached
	}
	return links
}

// statusCallers has the time at which each peer last requested this node's status. A peer that this node does not reach
// gets no stream, and so calls several times a second.
type statusCallers struct{ last sync.Map }

func (c *statusCallers) record(peer string) { c.last.Store(peer, time.Now()) }

func (c *statusCallers) calledWithin(peer string, age time.Duration) bool {
	last, known := c.last.Load(peer)
	return known && time.Since(last.(time.Time)) < age
}

// onlyCalling returns the active members that call this node, and that it does not reach.
func (n *Node) onlyCalling() []string {
	return slices.DeleteFunc(n.members.peers(), func(peer string) bool {
		return !n.members.isActive(peer) || n.monitor.alive(peer) || !n.callers.calledWithin(peer, FreshStatus*n.config.timeScale())
	})
}
