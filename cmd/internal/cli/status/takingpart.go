package status

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// A node can answer this machine and still take no part, for example behind a router that does not forward its peer port.

// count adds the health of the members.
func (s *committeeStatus) count(members []api.Node) {
	var answers []*api.Status
	for _, n := range answering(s.nodes) {
		answers = append(answers, n.Status)
	}
	s.health = conditions.HealthOf(members, s.CosignersNeeded, answers...)
	s.Alive, s.Working, s.Commits = len(s.health.Running), len(s.health.Working), s.health.Commits
	s.Voters, s.CompleteCopies = len(s.health.Voters), len(s.health.Copies)
	for _, m := range members {
		switch {
		case m.Standing != fsm.Active:
		case !slices.Contains(s.health.Running, m.Node):
			s.silent = append(s.silent, m.Node)
		case isUnreached(s.nodes, m.Node):
			s.Unreached = append(s.Unreached, m.Node)
		}
	}
}

// isUnreached reports whether a node hears no leader, and all other nodes that try to reach it fail.
func isUnreached(nodes []*nodeStatus, name string) bool {
	tried := false
	for _, n := range answering(nodes) {
		if n.Status.Node == name && n.Status.Leader != "" {
			return false
		}
		for _, p := range n.Status.Peers {
			if p.Node == name && p.Reached {
				return false
			}
			tried = tried || p.Node == name
		}
	}
	return tried
}

// butUnreached continues a sentence about the running nodes with those that take no part.
func (s committeeStatus) butUnreached() string {
	if len(s.Unreached) == 0 {
		return ""
	}
	return ", but no other node reaches " + phrase.List(s.Unreached, "or")
}

// obstacle continues the count of the running nodes with what that count does not show.
func (s committeeStatus) obstacle() string {
	waits := func(n *nodeStatus) bool { return n.Status.Role == cluster.RoleLeader && !n.Status.Ready }
	switch {
	case !s.Commits && s.Alive-len(s.Unreached) >= s.CosignersNeeded && slices.ContainsFunc(answering(s.nodes), waits):
		return ", but their leader is not ready"
	case !s.Commits && s.Alive-len(s.Unreached) >= s.CosignersNeeded:
		return ", but they have no leader"
	case s.Commits && s.Voters > 0 && s.Voters < s.Alive-len(s.Unreached):
		return fmt.Sprintf(", but only %d %s known to work", s.Voters, phrase.Verb(uint64(s.Voters), "is", "are"))
	}
	return s.butUnreached()
}

// copies counts the voters and the complete journals.
func (s committeeStatus) copies() string {
	return fmt.Sprintf("%d of %d nodes %s the complete journal, %d %s", s.CompleteCopies, s.Committee,
		phrase.Verb(uint64(s.CompleteCopies), "has", "have"), s.Voters, phrase.Verb(uint64(s.Voters), "votes", "vote"))
}

// isOutdated reports whether a node does not keep up, and another one has shown the conditions of a newer state.
func isOutdated(nodes []*nodeStatus, n *nodeStatus) bool {
	newest := newestOf(knowing(nodes, readConditions)).Status
	if n.Status == nil || n.Status.Ready || newest == nil {
		return false
	}
	if n.Status.Leader == "" {
		return newest.Index > n.Status.Index
	}
	return newest.Index > n.Status.Index+lagTolerance
}

// upToDate returns the nodes that are not outdated.
func upToDate(nodes []*nodeStatus) []*nodeStatus {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *nodeStatus) bool { return isOutdated(nodes, n) })
}
