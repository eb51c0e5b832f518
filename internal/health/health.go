// Package health counts the nodes of a committee that work. The status screen, the conditions, the gauges, the web UI
// and the watch on the leader all use this count, each with the reports that it has.
//
// A node works if it is ready, signs, and can call and be called by all other working nodes. Any of them can then
// lead. A voter may lack a part of its journal, and so not be ready; the reserve counts voters. A node without a report
// does not count, so missing reports can only make the reserve look smaller.
package health

import "slices"

// A Report is what a node says about itself.
type Report struct {
	Node   string
	Leader string // "" if it has none
	Fit    bool   // it is ready, and signs
	// VotesOnly marks a node that would be fit with a complete journal. Incomplete marks a gap or damage in the journal.
	VotesOnly, Incomplete bool
	// Links says whether the node's calls reach each peer. Releases before 1.3.0 do not tell their peers.
	Links map[string]bool
	// FromPeer marks a report that reached the reader through another node, or through its peer port.
	FromPeer bool
}

// misses reports whether the node is known not to reach a peer.
func (r Report) misses(peer string) bool {
	reached, known := r.Links[peer]
	return known && !reached
}

// HasLeader reports whether the node leads, or can pass commands to its leader.
func (r Report) HasLeader() bool { return r.Leader != "" && !r.misses(r.Leader) }

// A Committee has the active members and the reports about them. Only the first report of each node counts,
// except that any of them can show that its journal is incomplete.
type Committee struct {
	Members []string
	Needed  int // k
	Faulty  int // f
	Reports []Report
	// Alarmed is set during a replicated alarm. No node is ready then, although commands are accepted.
	Alarmed bool
}

// A Count is the health of a committee. Its lists are in the order of the members.
type Count struct {
	Members, Needed int
	Running         []string // they report, or another node reaches them
	Working         []string
	Voters          []string // they would work with a complete journal
	Copies          []string // they report a complete journal
	Complete        bool     // all running nodes have a report
	Commits         bool
}

// Spare returns how many more nodes may fail, whichever they are.
func (c Count) Spare() int {
	if !c.Commits {
		return 0
	}
	return max(len(c.Voters)-c.Needed, 0)
}

// LostReserve reports whether the committee commits, and is known to have lost all its spare nodes.
func (c Count) LostReserve() bool {
	voters := len(c.Voters)
	return c.Commits && voters < c.Members && (voters == c.Needed || (voters < c.Needed && c.Complete))
}

// Count counts the members.
func (c Committee) Count() Count {
	all := c.reports(func(Report) bool { return true })
	out := Count{Members: len(c.Members), Needed: c.Needed}
	for _, name := range c.Members {
		if slices.ContainsFunc(all, func(r Report) bool { return r.Node == name || r.Links[name] }) {
			out.Running = append(out.Running, name)
		}
	}
	out.Complete = len(all) == len(out.Running)
	out.Working = linked(c.reports(func(r Report) bool { return r.Fit }))
	out.Voters = linked(c.reports(func(r Report) bool { return r.Fit || r.VotesOnly }))
	for _, r := range all {
		// A node before 1.4.0 states its damage only to its peers.
		if !slices.ContainsFunc(c.Reports, func(other Report) bool { return other.Node == r.Node && other.Incomplete }) {
			out.Copies = append(out.Copies, r.Node)
		}
	}

	// A leader keeps its seat only while enough nodes follow it. Of more than f nodes that claim to have one, one is honest.
	led := c.reports(Report.HasLeader)
	believed := len(led) > c.Faulty || slices.ContainsFunc(led, func(r Report) bool { return !r.FromPeer })
	out.Commits = believed && len(out.Running) >= c.Needed && (len(out.Voters) > 0 || c.Alarmed)
	return out
}

// CanDoWithout reports whether enough other members are linked to elect a leader.
func (c Committee) CanDoWithout(node string) bool {
	return len(linked(c.reports(func(r Report) bool { return r.Node != node }))) >= c.Needed
}

// PeerLacksLeader reports whether another member cannot use a leader.
func (c Committee) PeerLacksLeader() bool {
	return len(c.reports(func(r Report) bool { return r.FromPeer && !r.HasLeader() })) > 0
}

// ShouldReplace reports whether too few members can use a leader, while the others could elect one. This takes at least
// two members without a leader.
func (c Committee) ShouldReplace(leader string) bool {
	unserved := c.reports(func(r Report) bool { return !r.HasLeader() })
	return len(c.Count().Running)-len(unserved) < c.Needed && c.CanDoWithout(leader)
}

// reports returns the report of each member that has one, if keep accepts it.
func (c Committee) reports(keep func(Report) bool) (list []Report) {
	for _, name := range c.Members {
		i := slices.IndexFunc(c.Reports, func(r Report) bool { return r.Node == name })
		if i >= 0 && keep(c.Reports[i]) {
			list = append(list, c.Reports[i])
		}
	}
	return list
}

// largestCommittee bounds the search in linked, whose time can double with each node. A node may lie about the members.
const largestCommittee = 7

// linked returns the largest set of nodes in which none misses another.
func linked(reports []Report) []string {
	if len(reports) == 0 {
		return nil
	}
	first, rest := reports[0], reports[1:min(len(reports), largestCommittee)]
	neighbours := slices.DeleteFunc(slices.Clone(rest), func(r Report) bool { return r.misses(first.Node) || first.misses(r.Node) })
	with, without := append([]string{first.Node}, linked(neighbours)...), linked(rest)
	if len(without) > len(with) {
		return without
	}
	return with
}
