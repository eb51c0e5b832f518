package review

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The committee has five nodes with f = 1, and "yew" answers but stores nothing.
func TestSignersSeeHowManyNodesMayBeDown(t *testing.T) {
	now := api.Nodes{Faulty: 1, Nodes: []api.Node{{Node: "old", Standing: fsm.Retired}, {Node: "new", Standing: fsm.Joining}}}
	status := api.Status{Peers: []api.Peer{{Node: "new"}}}
	for _, name := range []string{"ash", "elm", "fir", "oak", "yew"} {
		now.Nodes = append(now.Nodes, api.Node{Node: name, Standing: fsm.Active})
		status.Peers = append(status.Peers, api.Peer{Node: name, Reached: true, NotReady: name == "yew"})
	}
	const waits, noReserve = "WAITS for these remaining nodes, which are unreachable or not ready: yew.", "ready: yew. No further node may fail"
	none, two := new(uint32(0)), make([]fsm.Newcomer, 2)
	for _, tt := range []struct {
		body               any
		needed, size, down int
		finding            string
	}{
		{&fsm.RemoveNodes{Nodes: []string{"oak", "yew"}, Faulty: none}, 2, 3, 1, "[]"},
		{&fsm.RemoveNodes{Nodes: []string{"ash", "elm"}, Faulty: none}, 2, 3, 1, waits},
		{&fsm.AddNodes{Nodes: two}, 5, 7, 2, waits},
		{&fsm.AddNodes{Nodes: two, Faulty: none}, 4, 7, 3, waits},
		{&fsm.ReplaceNode{Old: "yew"}, 4, 5, 1, "[]"},
		{&fsm.ReplaceNode{Old: "ash"}, 4, 5, 1, noReserve},
		{&fsm.CancelReplacement{Node: "new"}, 4, 5, 1, noReserve},
		{body: &fsm.RemoveNodes{Nodes: []string{"oak", "yew"}}, finding: "[]"}, // f is too high
		{body: &fsm.ReplaceNode{Old: "nobody"}, finding: "[]"},
	} {
		want := ""
		if tt.size > 0 {
			want = fmt.Sprintf("  Afterwards %d of %d nodes are needed for every step, so %d may be down.\n", tt.needed, tt.size, tt.down)
		}
		if added, is := tt.body.(*fsm.AddNodes); is && added.Faulty == nil {
			want += "  " + genesis.DescribeFaulty(now.Faulty) + "\n"
		}
		r := &reviewer{}
		r.describeReserve(memberChangeOf(tt.body), status, now)
		if r.remarks != want || !strings.Contains(fmt.Sprint(r.findings), tt.finding) {
			t.Errorf("%+v: got %q and %v, want %q and %q", tt.body, r.remarks, r.findings, want, tt.finding)
		}
	}
}
