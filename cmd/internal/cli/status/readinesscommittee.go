package status

import (
	"context"
	"slices"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// addCommittee adds the members of the committee with their status, and the status of the whole.
func (p *statusPoller) addCommittee(ctx context.Context, s *readiness.Snapshot) (err error) {
	nodes := p.nodes
	if s.Verifier, err = p.newestCommittee(ctx, s.Genesis); err != nil {
		return err
	}
	members := membersBy(s.Verifier.History.Newest().Policy, nodes)
	status := committeeOf(members)
	s.Commits, s.Finalises, s.Conditions = status.Commits, status.Finalises, status.Conditions
	for _, m := range members {
		n := readiness.Node{Name: m.Node, URL: m.URL, API: m.node, Silent: m.silence(), Conditions: m.Conditions}
		if m.Status != nil {
			n.Status = *m.Status
		}
		if i := slices.IndexFunc(nodes, func(asked *nodeStatus) bool { return asked.node == m.node }); i >= 0 {
			n.Others = otherMembers(nodes[i].members, m.members)
		}
		s.Nodes = append(s.Nodes, n)
	}
	return nil
}

// silence returns why the rows cannot use a node, or "".
func (n *nodeStatus) silence() string {
	if len(n.Unknown) == 0 {
		return n.Error
	}
	return "reading " + readWords[n.Unknown[0].Read] + ": " + n.Unknown[0].Reason
}

// newestCommittee returns the newest committee that any node can prove. The nodes before a change sign it. So one node
// can hide a change, and cannot invent one. A node that shows no chain counts as silent.
func (p *statusPoller) newestCommittee(ctx context.Context, g *genesis.Signed) (*receipt.Verifier, error) {
	newest, err := receipt.TrustGenesis(g, "")
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	p.askEach(ctx, answering(p.nodes), false, func(ctx context.Context, n *nodeStatus) bool {
		shown, err := n.node.Verifier(ctx)
		n.lack(ctx, readChain, err)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && len(shown.History.Versions()) > len(newest.History.Versions()) {
			newest = shown
		}
		return err == nil
	})
	return newest, nil
}

// membersBy returns the answers of the members of a committee. A node proves its name, but can lie about the committee.
func membersBy(committee proof.Policy, nodes []*nodeStatus) (out []*nodeStatus) {
	var members []api.Node
	for _, w := range committee.Witnesses {
		members = append(members, api.Node{Node: w.Name, Standing: "active", APIAddress: w.URL})
	}
	for _, w := range committee.Witnesses {
		m := nodeStatus{URL: w.URL, Error: "--api names other nodes only"}
		for _, n := range nodes {
			switch {
			case n.Status != nil && n.Node == w.Name:
				m = *n
			case n.URL != w.URL || m.Status != nil:
			case n.Status != nil:
				m.Error = "its address leads to " + n.label()
			default:
				m = *n
			}
		}
		m.Node, m.members = w.Name, members
		if m.Status != nil {
			status := *m.Status
			status.Node, status.Nodes, status.CosignersNeeded = w.Name, len(members), committee.K
			m.Status = &status
		}
		out = append(out, &m)
	}
	return out
}

// otherMembers returns the active members in a node's list if they are not those of the committee.
func otherMembers(listed, committee []api.Node) []string {
	var names, want []string
	for _, m := range listed {
		if m.Standing == "active" {
			names = append(names, m.Node)
		}
	}
	for _, m := range committee {
		want = append(want, m.Node)
	}
	slices.Sort(names)
	slices.Sort(want)
	if len(listed) == 0 || slices.Equal(names, want) {
		return nil
	}
	return names
}
