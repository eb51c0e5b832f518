package status

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The screen shows what the members know about a node that this program cannot ask.
func TestNodesThatOthersReport(t *testing.T) {
	const address = "https://node-d"
	member := func(standing, address string, report api.Peer) *nodeStatus {
		return answered("node-a", 3, func(n *nodeStatus) {
			report.Node = "node-d"
			n.members = append(n.members, api.Node{Node: "node-d", Standing: standing, APIAddress: address})
			n.Status.Peers = []api.Peer{{Node: "node-b", Reached: true}, {Node: "node-c", Reached: true}, report}
		})
	}
	unproven := func(url, known, stated string) *nodeStatus {
		return &nodeStatus{URL: url, Node: known, unproven: stated, Error: unprovenError(stated)}
	}
	fetching := api.Peer{Seen: true, Reached: true, Index: 100, NotReady: true, TreeSize: 2_000, MissingLeaves: 500}
	for name, c := range map[string]struct {
		nodes       []*nodeStatus
		want, never string
	}{
		"not started": {[]*nodeStatus{member("joining", address, api.Peer{})}, "joining node-d: it has not started yet", "!"},
		"fetching":    {[]*nodeStatus{member("joining", address, fetching), unproven(address, "", "node-d")}, "1,500 of 2,000 leaves", "!"},
		"at the address of the old node": {
			[]*nodeStatus{member("joining", "https://node-c", fetching), unproven("https://node-c", "node-c", "node-d")}, "node-c no answer node-d joining", "proven",
		},
		"in effect":          {[]*nodeStatus{member("active", address, fetching), unproven(address, "node-d", "node-d")}, "node-d: it is a member now", "!"},
		"a stranger":         {[]*nodeStatus{member("active", address, fetching), unproven(address, "node-d", "node-x")}, "! node-d does not answer: the server calls itself node-x", "member now"},
		"asked alone":        {[]*nodeStatus{unproven(address, "", "node-d")}, "the status of a member shows its progress", "pinned"},
		"a member is behind": {[]*nodeStatus{member("active", address, fetching)}, "! node-d is not ready, as node-a reports: it fetches the journal", "joining"},
	} {
		s := clusterStatus{Nodes: c.nodes, committeeStatus: committeeOf(c.nodes)}
		screen := strings.Join(strings.Fields(s.screen(time.UnixMilli(1_001_000), terminal.None)), " ")
		if !strings.Contains(screen, c.want) || strings.Contains(screen, c.never) {
			t.Errorf("%s: want %q without %q:\n%s", name, c.want, c.never, screen)
		}
	}
}
