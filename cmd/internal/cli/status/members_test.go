package status

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A replaced node goes on answering, and calls itself a member. Only the client of another node has the newer chain.
func TestAReplacedNodeIsIgnored(t *testing.T) {
	const vectors = "../../../../deploy/examples/vectors/"
	var chain struct{ Chain string }
	text, err := os.ReadFile(vectors + "chain.json")
	file := filepath.Join(t.TempDir(), "chain")
	if err = errors.Join(err, json.Unmarshal(text, &chain), os.WriteFile(file, []byte(chain.Chain), 0o600)); err != nil {
		t.Fatal(err)
	}
	text, _ = os.ReadFile(vectors + "genesis.json")
	g, err := genesis.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(file string) *client.Client {
		c, err := client.Dial(client.Config{Genesis: g, ChainFile: file})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	informed := dial(file)
	p := &statusPoller{committee: dial("")}
	for _, n := range g.Nodes {
		own := []api.Node{{Node: n.Name, APIAddress: n.APIAddress, Standing: fsm.Active}}
		row := &nodeStatus{URL: n.APIAddress, Node: n.Name, node: informed, Status: &api.Status{}, members: own, responded: true}
		if informed.HasLeft(n.Name) {
			row.node, row.Status.Index, row.Conditions = dial(""), 1<<40, []api.Condition{{Condition: "invented"}}
		}
		p.nodes = append(p.nodes, row)
	}
	p.ignoreFormerMembers()
	if len(answering(p.nodes)) != 2 || newestOf(p.nodes).Status.Index != 0 {
		t.Errorf("%d nodes count, the newest with %+v", len(answering(p.nodes)), newestOf(p.nodes).Status)
	}
	for _, n := range p.nodes {
		if left := informed.HasLeft(n.Node); left != p.isVacated(n) || len(n.Conditions) > 0 {
			t.Errorf("%s has left: %t; %+v", n.Node, left, n)
		}
	}
	for _, m := range p.members() {
		if !slices.Contains(informed.Members(), m) {
			t.Errorf("%v is asked", m)
		}
	}
}

func TestANodeThatHasLostAFileIsNoReserve(t *testing.T) {
	s := committeeOf([]*nodeStatus{answered("node-a", 3, nil), answered("node-b", 3, nil), answered("node-c", 3, nil)})
	if got := s.reserve(); !strings.Contains(got, "1 more node may fail") {
		t.Errorf("healthy: %s", got)
	}
	s.Conditions = []api.Condition{{Condition: fileLost, Object: "node-b"}, {Condition: fileLost, Object: "node-b"}}
	if got := s.reserve(); got != "uncertain, because node-b may not start again." {
		t.Errorf("with a lost file: %s", got)
	}
}

// An outage comes before each recovery. Its notice must not hide the later one, which has another remedy.
func TestARefusedEraIsToldAfterTheOutage(t *testing.T) {
	var steps []string
	tell := shell.WhenNoMember(func(reason error) {
		_, next := words.Cause(reason)
		steps = append(steps, next)
	})
	row := &nodeStatus{URL: "https://north.example"}
	p := &statusPoller{nodes: []*nodeStatus{row}}
	for _, row.oldSeats = range []bool{false, false, true, true, false} {
		tell(p.whyNoMember(&client.NoMemberError{Err: client.ErrUnavailable}))
	}
	if len(steps) != 2 || !strings.Contains(steps[0], "--via") || !strings.Contains(steps[1], "--era FILE") {
		t.Errorf("%q", steps)
	}
}
