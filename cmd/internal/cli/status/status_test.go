package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// answered returns the answer of a healthy node in a committee of n.
func answered(name string, n int, change func(*nodeStatus)) *nodeStatus {
	members := []api.Node{}
	for i := range n {
		node := "node-" + string(rune('a'+i))
		members = append(members, api.Node{Node: node, Standing: "active", APIAddress: "https://" + node})
	}
	offset := int64(3)
	out := &nodeStatus{
		URL: "https://" + name, Node: name, members: members, ClockMs: &offset, ClockOffMs: 1,
		Status: &api.Status{
			Facts: api.Facts{Index: 100, Final: true}, Node: name, Cluster: "c1", Era: "0-00", Version: "v1", Role: "follower", Leader: "node-a",
			Ready: true, Height: 1234, Epoch: 5, TreeSize: 2000, FinalSize: 1990, Cosigners: []string{"node-a", "node-b"},
			Nodes: n, CosignersNeeded: (n+(n-1)/3)/2 + 1, CheckpointAt: 1_000_000, Clock: 10_000_000, StartedAt: 2_800_000,
			Disk: &api.Disk{FileSystem: "ext", Free: 60_000_000_000, Total: 100_000_000_000},
		},
	}
	if change != nil {
		change(out)
	}
	return out
}

// noneLies makes an answer that of a committee of five with f = 0.
func noneLies(n *nodeStatus) { n.Status.CosignersNeeded = 3 }

func silent(name string) *nodeStatus {
	return &nodeStatus{URL: "https://" + name, Node: name, Error: "connect: connection refused"}
}

func missesA(n *nodeStatus) { n.Status.Peers = []api.Peer{{Node: "node-a", Seen: true}} }

func missesC(n *nodeStatus) { n.Status.Peers = []api.Peer{{Node: "node-c", Seen: true}} }

// cutOff makes an answer that of a node which has started, and which no leader reaches.
func cutOff(n *nodeStatus) {
	n.Status.Index = 0
	n.Status.Leader = ""
	n.Status.Ready = false
	n.Status.Peers = []api.Peer{{Node: "node-a", Reached: true}}
	n.Conditions = []api.Condition{
		{Condition: "no_majority", Object: "committee", Since: 1000},
		{Condition: "rules_inactive", Object: "committee", Sentence: "The committee runs protocol version 1."},
		{Condition: "disk_low", Object: "node-c", Sentence: "Its disk is low."},
	}
}

var wantsLogin = fmt.Errorf("%w: %w", client.ErrUnavailable, client.NodeErrors{{
	URL: "https://node-a", Err: &proxy.Error{Proxy: "http://proxy.test", Stage: proxy.Tunnelling, Status: 407},
}})

func TestStatusScreen(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes []*nodeStatus
		want  []string // in the screen
		never []string
	}{
		{
			"all well",
			[]*nodeStatus{answered("node-a", 3, nil), answered("node-b", 3, nil), answered("node-c", 3, nil)},
			[]string{
				"commits   yes: 3 of 3 nodes are running, 2 are needed\n",
				"finalises yes: 1,990 of 2,000 leaves, cosigned by 2 of 3 nodes, 2 are needed, 1 s ago; nothing waits, because the newer leaves only record the time\n",
				"height 1,234", "60 GB (60 %)", "+3 ±1 ms", "2 h",
			},
			[]string{"!", "NO"},
		},
		{
			"three of five are too few if one may lie",
			[]*nodeStatus{answered("node-a", 5, nil), answered("node-b", 5, nil), answered("node-c", 5, nil), silent("node-d"), silent("node-e")},
			[]string{"commits   NO: 3 of 5 nodes are running, 4 are needed", "finalises NO", "! Nothing is committed: 3 of the 5 nodes are running; 4 nodes and a leader are needed.", "! node-e does not answer: connect: connection refused"},
			[]string{"only the view"},
		},
		{
			"the only node that answers has started, and is cut off",
			[]*nodeStatus{answered("node-c", 3, func(n *nodeStatus) {
				cutOff(n)
				n.Status.Peers, n.Status.TreeSize = nil, 0
			})},
			[]string{"only the view", "of node-c, which may be cut off", "1,990 of 1,990 leaves"},
			nil,
		},
		{
			"three of five suffice if none may lie",
			[]*nodeStatus{answered("node-a", 5, noneLies), answered("node-b", 5, noneLies), answered("node-c", 5, noneLies), silent("node-d"), silent("node-e")},
			[]string{"commits   yes: 3 of 5 nodes are running, 3 are needed", "finalises yes", "! If one more node fails, no command is accepted."},
			nil,
		},
		{
			"a node that others can reach",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Status.Peers = []api.Peer{{Node: "node-b", Reached: true}, {Node: "node-c", Seen: true, AgoMs: 60_000}}
			}), silent("node-b"), silent("node-c")},
			[]string{"commits   yes: 2 of 3 nodes are running", "If one more node fails"},
			nil,
		},
		{
			"a node that another one misses",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Conditions = []api.Condition{{Condition: "node_silent", Object: "node-c", Sentence: "node-c does not answer node-a."}}
			}), answered("node-b", 3, nil), silent("node-c")},
			[]string{"! node-c does not answer node-a."},
			[]string{"connection refused"},
		},
		{
			"no leader",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Status.Leader, n.Status.Ready, n.Status.Reasons = "", false, []string{"there is no leader"}
			})},
			[]string{"commits   NO", "! Nothing is committed", "! node-a is not ready: there is no leader"},
			nil,
		},
		{
			"a node whose peer port is silent",
			[]*nodeStatus{answered("node-a", 3, missesC), answered("node-b", 3, missesC), answered("node-c", 3, cutOff)},
			[]string{
				"commits   yes: 3 of 3 nodes are running, 2 are needed, but no other node reaches node-c\n",
				"reserve   No further node may fail", "If one more node fails", "Its disk is low.",
			},
			[]string{"protocol version 1"},
		},
		{
			"a silent peer port, and a node that is down",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				missesC(n)
				n.Status.Leader = ""
				n.Conditions = []api.Condition{{Condition: "no_majority", Since: 900_000}}
			}), silent("node-b"), answered("node-c", 3, cutOff)},
			[]string{"commits   NO: 2 of 3 nodes are running, 2 are needed, but no other node reaches node-c\n", "00:15:00 UTC"},
			[]string{"protocol version 1"},
		},
		{
			"a node that cannot call out",
			[]*nodeStatus{answered("node-a", 3, nil), answered("node-b", 3, nil), answered("node-c", 3, missesA)},
			[]string{"commits   yes: 3 of 3 nodes are running, 2 are needed, but only 2 are known to work\n", "No further node may fail", "If one more node fails"},
			nil,
		},
		{
			"a leader that nobody can call",
			[]*nodeStatus{silent("node-a"), answered("node-b", 3, missesA), answered("node-c", 3, missesA)},
			[]string{"commits   NO", "No further node may fail"},
			nil,
		},
		{
			"stale conditions",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Status.Peers = []api.Peer{{Node: "node-b", Reached: true}, {Node: "node-c", Reached: true}}
				n.Conditions = []api.Condition{{Condition: "conditions_stale", Object: "node-a", Sentence: "They are late."}}
			})},
			[]string{"! They are late.", "finalises unknown", "reserve   uncertain"},
			nil,
		},
		{
			"an election",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Status.Leader = ""
				n.Status.Peers = []api.Peer{{Node: "node-b", Reached: true}}
			})},
			[]string{"commits   NO: 2 of 3 nodes are running, 2 are needed, but they have no leader\n"},
			nil,
		},
		{
			"a leader that waits after a jump of its clock",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
				n.Status.Role, n.Status.Ready, n.Status.Reasons = "leader", false, []string{"no recent clock tick"}
				n.Status.Peers = []api.Peer{{Node: "node-b", Reached: true, Leader: "node-a", NotReady: true}}
			})},
			[]string{"commits   NO: 2 of 3 nodes are running, 2 are needed, but their leader is not ready\n"},
			[]string{"they have no leader"},
		},
		{
			"a proxy that refuses",
			[]*nodeStatus{{URL: "https://node-a", Error: "refused", failure: wantsLogin}},
			[]string{"! No node answers this machine: the proxy http://proxy.test wants a login", "NAME:PASSWORD"},
			[]string{"operators", "doctor"},
		},
		{
			"every warning",
			[]*nodeStatus{answered("node-a", 3, nil), answered("node-b", 3, func(n *nodeStatus) {
				off := int64(-61_000)
				n.ClockMs = &off
				n.Conditions = []api.Condition{
					{Condition: "clock_differs", Object: "node-b", Sentence: "The clocks differ.", Since: 1_000_500, Actor: "the operators", Command: "tallyvault status", Runbook: "runbooks/alarms.md"},
					{Condition: "not_final", Object: "committee", Sentence: "Derived from all nodes instead."},
				}
			}), answered("node-c", 3, func(n *nodeStatus) { n.Status.Index = 0; n.Status.Lag = 7 })},
			[]string{
				"! The clocks differ. Since 1970-01-01 00:16:40 UTC. Who can act: the operators. Next: tallyvault status\n  (runbooks/alarms.md)", "The clock of node-b differs from this machine's by 61 s", "-61.0 s", "finalises yes",
			},
			[]string{"behind", "Derived"},
		},
		{
			"a replicated alarm",
			[]*nodeStatus{
				answered("node-a", 3, func(n *nodeStatus) { n.Status.Alarms = []string{"conservation"} }),
				answered("node-b", 3, func(n *nodeStatus) { n.Status.Alarms = []string{"conservation"} }),
			},
			[]string{"commits   yes", "finalises NO"},
			nil,
		},
		{
			"a replaced node",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) { n.members[2].Standing = "retired" }), answered("node-b", 3, nil), silent("node-c")},
			[]string{"node-c  replaced"},
			[]string{"node-c does not answer"},
		},
		{
			"a removed node",
			[]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) { n.members[2].Standing, n.members[2].Removed = "retired", true }), answered("node-b", 3, nil), silent("node-c")},
			[]string{"node-c  removed"},
			[]string{"node-c does not answer", "replaced"},
		},
		{"no node answers", []*nodeStatus{silent("node-a")}, []string{
			"no answer", "! node-a does not answer: connect: connection refused",
			"! No node answers this machine. Who can act: the operators. Next: tallyvault node doctor --dir DIR\n  (runbooks/node-down.md#no-node-answers)",
		}, []string{"commits"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := clusterStatus{Nodes: c.nodes, committeeStatus: committeeOf(c.nodes)}
			got := s.screen(time.UnixMilli(1_001_000), terminal.None)
			checkNarrowScreen(t, s, time.UnixMilli(1_001_000))
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in\n%s", want, got)
				}
			}
			for _, never := range c.never {
				if strings.Contains(got, never) {
					t.Errorf("%q in\n%s", never, got)
				}
			}
		})
	}
}

func TestFrame(t *testing.T) {
	const keep = "\x1b[K\n"
	for _, c := range []struct {
		text          string
		width, height int
		want          string
	}{
		{"one\ntwo", 80, 24, "\x1b[Hone" + keep + "two" + keep + "\x1b[J"},
		{"müsli und mehr", 8, 24, "\x1b[Hmüsli u…" + keep + "\x1b[J"},
		{"a\nb\nc\nd", 80, 3, "\x1b[Ha" + keep + "b" + keep + "\x1b[J"},
		{"no size", 0, 0, "\x1b[Hno size" + keep + "\x1b[J"},
	} {
		if got := frame(c.text, c.width, c.height); got != c.want {
			t.Errorf("%q in %d x %d: %q, want %q", c.text, c.width, c.height, got, c.want)
		}
	}
}

// checkNarrowScreen checks that 80 columns show every word that a pipe gets, and that no row of a table is broken.
func checkNarrowScreen(t *testing.T, s clusterStatus, now time.Time) {
	t.Helper()
	const width terminal.Width = 80
	text := s.screen(now, width)
	_, tables, _ := strings.Cut(text, "\nnode  ")
	if !width.Fits(tables) || !width.Fits(width.Fold(text)) {
		t.Errorf("too wide:\n%s", width.Fold(text))
	}
	for word := range strings.FieldsSeq(s.screen(now, terminal.None)) {
		if !strings.Contains(text, word) {
			t.Errorf("%q is missing:\n%s", word, text)
		}
	}
}

// A command waits for an admin until one node knows that she has signed it.
func TestApprovalsWait(t *testing.T) {
	command := func(payload string, signers ...string) client.Listed {
		return client.Listed{ID: envelope.Envelope{Payload: []byte(payload)}.Identity(), Pending: client.Pending{Signers: signers}}
	}
	at := func(reader string, maySign bool, list ...client.Listed) *nodeStatus {
		return &nodeStatus{inbox: client.InboxList{Reader: reader, MaySign: maySign, Commands: list}}
	}
	for _, tt := range []struct {
		reader         string
		maySign        bool
		toSign, report int
	}{{"ann", true, 1, 1}, {"ben", true, 1, 1}, {"cleo", true, 2, 2}, {"ada", false, 0, 2}} {
		s := clusterStatus{approvals: approvalsIn([]*nodeStatus{
			at(tt.reader, tt.maySign, command("1", "ann"), command("2", "ben")), at(tt.reader, tt.maySign, command("1", "ann")), {},
		})}
		if len(s.own()) != tt.toSign || len(s.toReport()) != tt.report {
			t.Errorf("%s: %d to sign, %d to report", tt.reader, len(s.own()), len(s.toReport()))
		}
	}
}

// One node answers at three URLs. It counts once, and the committee lacks the others.
func TestNodesCountOnce(t *testing.T) {
	var nodes []*nodeStatus
	for i := range 3 {
		nodes = append(nodes, answered("node-c", 3, func(n *nodeStatus) { n.URL = fmt.Sprint("https://name-", i) }))
	}
	countOnce(nodes)
	seen := committeeOf(nodes)
	if seen.Answering != 1 || seen.Alive != 1 || seen.Commits {
		t.Errorf("%d answer, %d run, commits %t", seen.Answering, seen.Alive, seen.Commits)
	}
	if got := nodes[1].label() + ": " + nodes[1].Error; got != "https://name-1: it leads to node-c, which has answered at https://name-0" {
		t.Error(got)
	}
}
