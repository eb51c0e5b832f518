package status

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// A node can answer this machine and still take no part, for example behind a router that does not forward its peer port.

// heardOf returns the nodes that answer here, or have answered another node recently.
func heardOf(nodes []*nodeStatus) map[string]bool {
	heard := map[string]bool{}
	for _, n := range answering(nodes) {
		heard[n.Status.Node] = true
		for _, p := range n.Status.Peers {
			if p.Reached {
				heard[p.Node] = true
			}
		}
	}
	return heard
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

// takingPart returns the number of nodes that count for a majority.
func (s committeeStatus) takingPart() int { return s.Alive - len(s.Unreached) }

// butUnreached continues a sentence about the running nodes with those that take no part.
func (s committeeStatus) butUnreached() string {
	if len(s.Unreached) == 0 {
		return ""
	}
	return ", but no other node reaches " + phrase.List(s.Unreached, "or")
}

// obstacle continues the count of the running nodes with what that count does not show.
func (s committeeStatus) obstacle() string {
	if !s.Commits && s.takingPart() >= s.CosignersNeeded {
		return ", but they have no leader"
	}
	return s.butUnreached()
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
