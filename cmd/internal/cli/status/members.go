package status

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
)

// printNoMember returns a function that tells what to do when no known member responds.
func printNoMember(c *cli.Context) func(error) {
	return shell.WhenNoMember(func(reason error) {
		text, next := words.Cause(reason)
		shell.PrintMessage(c, "No node of the committee responds: %s. %s\n", text, next)
	})
}

// whyNoMember returns the reason to tell. The client that looks for members does not see the answers of the others.
func (p *statusPoller) whyNoMember(reason error) error {
	for _, n := range p.nodes {
		if n.oldSeats {
			return &client.NoMemberError{Err: &client.NodeError{URL: n.URL, Err: client.ErrOldSeats}}
		}
	}
	if fault := faultOnTheWay(p.nodes); fault != nil {
		return fault
	}
	return reason
}

// askMembers queries the members of the committee, as far as any answer has proven them. If none responds, it looks for
// a newer policy chain, as other commands do. Nodes that have left stay in the list, but nothing that they say counts.
func (p *statusPoller) askMembers(ctx context.Context) {
	p.addMembers()
	p.round(ctx, slices.DeleteFunc(slices.Clone(p.nodes), p.isVacated))
	p.ignoreFormerMembers()
	if !slices.ContainsFunc(p.nodes, func(n *nodeStatus) bool { return n.responded }) {
		p.committee.FindMembers(ctx)
	}
	p.round(ctx, p.addMembers())
	p.ignoreFormerMembers()
}

// clients returns all clients of the poller. Each has verified the policy chain as far as its node and the
// program's memory had it.
func (p *statusPoller) clients() []*client.Client {
	return append(words.Each(p.nodes, func(n *nodeStatus) *client.Client { return n.node }), p.committee)
}

func (p *statusPoller) hasLeft(node string) bool {
	return slices.ContainsFunc(p.clients(), func(c *client.Client) bool { return c.HasLeft(node) })
}

// members returns the proven members, and those that a node calls active. The chain proves a member only some
// seconds later, and nodes of earlier releases do not announce a longer chain. A member may be listed several times.
func (p *statusPoller) members() []client.Member {
	var all []client.Member
	for _, c := range p.clients() {
		all = append(all, c.Members()...)
	}
	for _, n := range p.nodes {
		for _, m := range n.members {
			if m.Standing == fsm.Active {
				all = append(all, client.Member{Name: m.Node, URL: m.APIAddress})
			}
		}
	}
	return slices.DeleteFunc(all, func(m client.Member) bool { return p.hasLeft(m.Name) })
}

// addMembers adds the members whose addresses are not in the list yet, and returns them.
func (p *statusPoller) addMembers() (added []*nodeStatus) {
	for _, m := range p.members() {
		if slices.ContainsFunc(p.nodes, func(n *nodeStatus) bool { return n.URL == m.URL }) {
			continue
		}
		n, err := p.add(m.URL, m.Name)
		if err != nil {
			continue // a node has stated something that is no address
		}
		added = append(added, n)
	}
	return added
}

// isVacated reports whether a node has left its address to no other member.
func (p *statusPoller) isVacated(n *nodeStatus) bool {
	return p.hasLeft(n.Node) && !slices.ContainsFunc(p.members(), func(m client.Member) bool { return m.URL == n.URL })
}

// ignoreFormerMembers removes what nodes have stated that are known to have left.
func (p *statusPoller) ignoreFormerMembers() {
	for _, n := range p.nodes {
		if p.isVacated(n) || n.responded && p.hasLeft(n.Node) {
			*n = nodeStatus{URL: n.URL, Node: n.Node, node: n.node, Error: "it has left the committee"}
		}
	}
}
