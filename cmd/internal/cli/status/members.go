package status

import (
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/transport/client"
)

// printNoMember returns a function that tells what to do when no known member responds.
func printNoMember(c *cli.Context) func() {
	return shell.WhenNoMember(func(next string) {
		shell.PrintMessage(c, "No node of the committee responds. %s\n", next)
	})
}

// askProvenMembers adds the members that the policy chain proves, as the program remembers it. If no node responds,
// it looks for a newer chain, as other commands do.
func (p *statusPoller) askProvenMembers(ctx context.Context, within time.Duration) {
	if p.committee == nil {
		return
	}
	p.askMembers(ctx, within)
	if !slices.ContainsFunc(p.nodes, func(n *nodeStatus) bool { return n.responded }) {
		p.committee.FindMembers(ctx)
		p.askMembers(ctx, within)
	}
}

// askMembers queries the known members whose addresses are not in the list yet, and adds them to it.
func (p *statusPoller) askMembers(ctx context.Context, within time.Duration) {
	var found []*nodeStatus
	for _, m := range p.committee.Members() {
		if slices.ContainsFunc(p.nodes, func(n *nodeStatus) bool { return n.URL == m.URL }) {
			continue
		}
		node, err := shell.DialWith(p.c, client.Config{URLs: []string{m.URL}, NoRetry: true}, p.key)
		if err != nil {
			continue // cannot happen: the address was checked when the node joined
		}
		found = append(found, &nodeStatus{URL: m.URL, Node: m.Name, node: node})
	}
	p.round(ctx, within, found)
	p.nodes = append(p.nodes, found...)
}
