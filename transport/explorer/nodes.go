package explorer

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// committee is the part of a page about the nodes.
type committee struct {
	Members         []member
	Active, Working int
	Needed          int           // nodes that accept commands, and sign checkpoints, together
	Tally           template.HTML // empty for readers without a key
}

// member is a node as a page shows it.
type member struct {
	api.Node
	State, Class, Detail string
	Peer                 *api.Peer // nil for the answering node, and for readers without a key
}

type nodesView struct {
	Frame frame
	committee
	Status     *api.Status
	Conditions []api.Condition
	Policy     api.PolicyChain
	ShortHash  string // of the genesis; empty if the node has sent a malformed one
	OwnGenesis bool   // the genesis is the reader's file, and not that of a node
	Groups     string // that a receipt shows if it was saved as a page; empty if the keys do not follow from the genesis
}

func nodesPage(v *visit) any {
	out := nodesView{Frame: v.frame("Nodes", "Nodes")}
	out.committee, out.Status = v.committee()
	for _, c := range read(v, api.GetConditions, nil).Conditions {
		if slices.ContainsFunc(out.Members, func(m member) bool { return c.Object == m.Node.Node || c.Object == "committee" }) {
			out.Conditions = append(out.Conditions, c)
		}
	}
	out.Policy = read(v, api.GetPolicy, nil)
	if g, err := v.genesis(out.Policy); err == nil {
		out.ShortHash = g.ShortHash()
		out.OwnGenesis = out.Frame.Own && v.pages.config.Genesis != nil
	}
	if policies, err := v.policies(); err == nil {
		out.Groups = groupsOf(policies[len(policies)-1].Policy, out.Frame.money)
	}
	return out
}

// committee reads the nodes and what the answering one knows about the others.
func (v *visit) committee() (committee, *api.Status) {
	var out committee
	nodes := read(v, api.GetNodes, nil)
	status := part(v, api.GetStatus, nil)
	peers := map[string]*api.Peer{}
	for _, peer := range cmp.Or(status, new(api.Status)).Peers {
		peers[peer.Node] = &peer
	}
	out.Needed = int(nodes.Cosigners)
	count := conditions.HealthOf(nodes.Nodes, out.Needed, cmp.Or(status, new(api.Status)))
	out.Active, out.Working = count.Members, len(count.Working)
	var marks []bool
	for _, n := range nodes.Nodes {
		if n.Standing == "retired" {
			continue
		}
		m := member{Node: n, Peer: peers[n.Node]}
		works := slices.Contains(count.Working, n.Node)
		m.describe(status, works)
		out.Members = append(out.Members, m)
		if n.Standing == "active" {
			marks = append(marks, works)
		}
	}
	if status != nil {
		out.Tally = tally(marks, count.Commits, fmt.Sprintf("%d of %s %s", out.Working, phrase.Count(uint64(out.Active), "node"), phrase.Verb(uint64(out.Working), "works", "work")))
	}
	return out, status
}

// describe says in words how a node is.
func (m *member) describe(status *api.Status, works bool) {
	leads := map[bool]string{true: "leads"}[m.Leader]
	switch {
	case m.This:
		m.State, m.Class, m.Detail = "reachable", "ok", cmp.Or(leads, "this page")
	case status == nil:
		m.State = m.Standing
		m.Detail = leads
	case m.Peer != nil && m.Peer.Reached:
		m.State, m.Class, m.Detail = "reachable", "ok", leads
	case m.Peer != nil && m.Peer.Seen:
		m.State, m.Class, m.Detail = "unreachable", "no", "for "+span.Rounded(m.Peer.AgoMs)
	default:
		m.State, m.Class, m.Detail = "unreachable", "no", "since this node started"
	}
	switch {
	case m.This && status != nil && !status.Ready:
		m.State, m.Class, m.Detail = "not ready", "wait", strings.Join(status.Reasons, "; ")
	case m.Peer != nil && m.Peer.Reached && m.Peer.NotReady:
		m.State, m.Class, m.Detail = "not ready", "wait", conditions.CatchingUp(*m.Peer)
	case status != nil && m.Class == "ok" && m.Standing == "active" && !works:
		m.State, m.Class, m.Detail = "not counted", "wait", "a link to another node is broken, or it signs nothing"
	}
	if m.Standing == "joining" {
		m.State, m.Class = "joining", "wait"
		if m.Peer != nil {
			_, m.Detail = conditions.Joining(*m.Peer, status.Index)
		}
	}
}
