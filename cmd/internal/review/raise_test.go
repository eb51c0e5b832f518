package review

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Node "ash" answers and knows rules 3, and two of three nodes are needed.
func TestSignersOfARaiseSeeWhoStopsAndWhatItWaitsFor(t *testing.T) {
	running := func(name string, known uint32) api.Peer {
		return api.Peer{Node: name, Seen: true, Reached: true, KnownRules: known}
	}
	silent := func(name string, known uint32) api.Peer { return api.Peer{Node: name, Seen: true, KnownRules: known} }
	upgraded := []api.Peer{running("elm", 3), running("oak", 3)}
	for name, tt := range map[string]struct {
		peers      []api.Peer
		fromHeight uint64
		decided    *api.NextRules
		want, not  []string
	}{
		"all know them": {peers: upgraded, want: []string{"none will stop", "active at once"}, not: []string{"CAUTION", "warning", "rules keep"}},
		"one is behind": {
			peers: []api.Peer{running("elm", 3), running("oak", 2)},
			want:  []string{"will stop: oak.", "release v1.2.0", "active at once", "only ash and elm keep running"}, not: []string{"WAITS"},
		},
		"two are behind": {
			peers: []api.Peer{running("elm", 1), running("oak", 2)},
			want:  []string{"will stop: elm and oak.", "WAITS", "only ash does", "never expires", "rules keep"}, not: []string{"at once"},
		},
		"a silent node does not count": {
			peers: []api.Peer{silent("elm", 3), running("oak", 2)},
			want:  []string{"while they are silent: elm.", "will stop: oak.", "WAITS"},
		},
		"a silent node was behind": {
			peers: []api.Peer{running("elm", 3), silent("oak", 2)}, want: []string{"last report: oak. They will stop unless"}, not: []string{"none will stop"},
		},
		"a node has never reported": {
			peers: []api.Peer{running("elm", 3), {Node: "oak"}}, want: []string{"NOT KNOWN", "release: oak."}, not: []string{"will stop"},
		},
		"a joining node does not count": {
			peers: []api.Peer{running("elm", 2), running("oak", 2), running("yew", 3)}, want: []string{"WAITS", "only ash does"},
		},
		"a joining node stops too": {peers: append([]api.Peer{running("yew", 2)}, upgraded...), want: []string{"will stop: yew."}},
		"a later height":           {peers: upgraded, fromHeight: 8_200, want: []string{"until height 8,200, which is about 2 h", "rules keep"}, not: []string{"at once"}},
		"the last height":          {peers: upgraded, fromHeight: 1<<64 - 1, want: []string{"more than a century"}},
		"a height that has passed": {peers: upgraded, fromHeight: 900, want: []string{"no time is left"}},
		"an earlier decision":      {peers: upgraded, decided: &api.NextRules{Rules: 3, FromHeight: 5_000}, want: []string{"height 5,000 on. This replaces"}},
	} {
		members := []api.Node{{Node: "ash", Standing: "active"}, {Node: "fir", Standing: "retired"}}
		for _, p := range tt.peers {
			m := api.Node{Node: p.Node, Standing: "active"}
			if p.Node == "yew" {
				m.Standing = "joining"
			}
			members = append(members, m)
		}
		status := api.Status{Node: "ash", Height: 1_000, BlockMs: 1_000, CosignersNeeded: 2, Peers: tt.peers}
		status.Rules = api.Rules{Active: 2, Known: 3, Next: tt.decided}
		r := &reviewer{}
		r.describeActivations([]*fsm.RaiseRules{{Rules: 3, Release: "v1.2.0", FromHeight: tt.fromHeight}}, status, members)
		said := fmt.Sprint(r.findings) + r.remarks
		for _, want := range tt.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: %q is missing in %s", name, want, said)
			}
		}
		for _, not := range append(tt.not, "fir") {
			if strings.Contains(said, not) {
				t.Errorf("%s: %q is in %s", name, not, said)
			}
		}
	}
}

func TestAWithdrawnRaiseStopsNobody(t *testing.T) {
	r := &reviewer{}
	status := api.Status{Node: "ash", Rules: api.Rules{Active: 2, Known: 2, Next: &api.NextRules{Rules: 3}}}
	r.describeActivations([]*fsm.RaiseRules{{Rules: 2}}, status, []api.Node{{Node: "ash", Standing: "active"}})
	if len(r.findings) > 0 || r.remarks != "" {
		t.Errorf("got %v and %q", r.findings, r.remarks)
	}
}
