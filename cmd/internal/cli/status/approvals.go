package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// approval is a command that waits for signatures, as the owner of the key sees it.
type approval struct {
	client.Listed
	maySign bool // she is an admin
	done    bool // a node knows that she has signed or declined it
}

// approvalsIn merges the commands that wait for signatures on any node.
func approvalsIn(nodes []*nodeStatus) []approval {
	var all []approval
	for _, n := range nodes {
		for _, p := range n.inbox.Commands {
			i := slices.IndexFunc(all, func(a approval) bool { return a.ID == p.ID })
			if i < 0 {
				i, all = len(all), append(all, approval{Listed: p})
			}
			all[i].maySign = all[i].maySign || n.inbox.MaySign
			all[i].done = all[i].done || !p.WaitsFor(n.inbox.Reader)
		}
	}
	return all
}

// own returns the commands that wait for the signature of the key's owner.
func (s clusterStatus) own() []approval {
	return slices.DeleteFunc(slices.Clone(s.approvals), func(a approval) bool { return !a.maySign || a.done })
}

// toReport returns a condition for each command that waits for the key's owner. An auditor gets one for
// each command, because the committee's watch runs with such a key.
func (s clusterStatus) toReport() []api.Condition {
	var list []api.Condition
	for _, a := range s.approvals {
		if a.maySign && a.done {
			continue
		}
		sentence := fmt.Sprintf("%s waits for signatures. Signed by %s.", a.Name, words.Line(strings.Join(a.Signers, ", ")))
		list = append(list, conditions.ToApprove.About(review.ShortIdentity(a.ID), a.Issued.UnixMilli(), sentence))
	}
	return list
}
