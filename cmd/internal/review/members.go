package review

import (
	"cmp"
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// membership is the row of all commands that change the members.
var membership = row{
	cautions: checks{(*reviewer).memberChanges},
	unread:   "NOT KNOWN how many nodes may be down afterwards. Compare tallyvault status with the table in tallyvault node remove --help.",
}

// readCommittee returns the status of a node, and the members.
func (r *reviewer) readCommittee(ctx context.Context) (api.Status, api.Nodes, error) {
	status, err := r.Node.Status(ctx)
	if err != nil {
		return status, api.Nodes{}, err
	}
	committee, err := client.Read(ctx, r.Node, api.GetNodes, nil)
	return status, committee, err
}

// memberChanges shows how many nodes may be down after each change.
func (r *reviewer) memberChanges(ctx context.Context) error {
	status, committee, err := r.readCommittee(ctx)
	if err != nil {
		return err
	}
	for _, c := range r.list {
		r.describeReserve(memberChangeOf(c.Body()), status, committee)
	}
	return nil
}

// A memberChange is the effect of a command on the active members. A cancellation has none.
type memberChange struct {
	leaving []string
	joining int
	faulty  *uint32 // nil if f stays
}

func memberChangeOf(body any) memberChange {
	switch b := body.(type) {
	case *fsm.ReplaceNode:
		return memberChange{leaving: []string{b.Old}, joining: 1}
	case *fsm.AddNodes:
		return memberChange{joining: len(b.Nodes), faulty: b.Faulty}
	case *fsm.RemoveNodes:
		return memberChange{leaving: b.Nodes, faulty: b.Faulty}
	}
	return memberChange{}
}

func (r *reviewer) describeReserve(change memberChange, s api.Status, now api.Nodes) {
	remaining := slices.DeleteFunc(slices.Clone(now.Nodes), func(m api.Node) bool {
		return m.Standing != fsm.Active || slices.Contains(change.leaving, m.Node)
	})
	size, faulty := len(remaining)+change.joining, *cmp.Or(change.faulty, &now.Faulty)
	working := conditions.HealthOf(remaining, int(now.Cosigners), &s).Working
	var down []string
	for _, m := range remaining {
		if !slices.Contains(working, m.Node) {
			down = append(down, m.Node)
		}
	}
	if !genesis.ValidCommitteeSize(size) || faulty > genesis.DefaultFaulty(size) {
		return // the trial reports the refusal
	}
	needed := int(genesis.CosignersFor(size, faulty))
	r.remark("Afterwards %d of %d nodes are needed for every step, so %d may be down.", needed, size, size-needed)
	if change.faulty == nil && change.joining != len(change.leaving) { // the command does not show the f that it keeps
		r.remark("%s", genesis.DescribeFaulty(faulty))
	}
	switch {
	case len(down) == 0:
	case change.joining != len(change.leaving):
		r.add(Warning, "the change WAITS for these remaining nodes, which are unreachable or not ready: %s. Start or replace them first.", nodeList(down))
	default:
		r.add(Caution, "These remaining nodes are unreachable or not ready: %s. %s", nodeList(down), conditions.Reserve(size, size-len(down), needed))
	}
}
