package status

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A node cannot make the committee smaller or greater than it is.
func TestCommitteeOfLyingNode(t *testing.T) {
	committee := proof.Policy{K: 2}
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		committee.Witnesses = append(committee.Witnesses, proof.Witness{Name: name, URL: "https://" + name})
	}
	list := func(names string) (out []api.Node) {
		for name := range strings.FieldsSeq(names) {
			out = append(out, api.Node{Node: name, Standing: "active"})
		}
		return out
	}
	const honest = "node-a node-b node-c"
	for _, c := range []struct {
		what, listed string // by node-b
		others       string
	}{
		{"all agree", honest, ""},
		{"another order", "node-c node-a node-b", ""},
		{"it invents members", honest + " evil-1 evil-2 evil-3 evil-4", "evil-1 evil-2 evil-3 evil-4 " + honest},
		{"it hides members", "node-b", "node-b"},
	} {
		liar := answered("node-b", 7, func(n *nodeStatus) {
			n.members, n.Status.Index = list(c.listed), 1<<60
		})
		invented := answered("evil-1", 7, nil)
		members := membersBy(committee, []*nodeStatus{liar, answered("node-a", 3, nil), answered("node-c", 3, nil), invented})
		var names []string
		for _, m := range members {
			if names = append(names, m.Node); m.URL != "https://"+m.Node {
				t.Errorf("%s: %s answers for %s", c.what, m.URL, m.Node)
			}
		}
		if got := strings.Join(names, " "); got != honest {
			t.Errorf("%s: the committee is %s", c.what, got)
		}
		if s := committeeOf(members); !s.Commits || !s.Finalises || s.Committee != 3 {
			t.Errorf("%s: %+v", c.what, s)
		}
		if got := strings.Join(otherMembers(liar.members, members[0].members), " "); got != c.others {
			t.Errorf("%s: others are %q, want %q", c.what, got, c.others)
		}
	}
}

// A member that --api does not name belongs to the committee too.
func TestMembersThatWereNotAsked(t *testing.T) {
	committee := proof.Policy{K: 1, Witnesses: []proof.Witness{{Name: "node-a", URL: "https://node-a"}, {Name: "node-b", URL: "https://node-b"}}}
	tunnel := answered("node-b", 2, func(n *nodeStatus) { n.URL = "https://127.0.0.1:1" })
	members := membersBy(committee, []*nodeStatus{tunnel})
	if len(members) != 2 || members[0].Error == "" || members[0].Status != nil || members[1].URL != tunnel.URL || members[1].Error != "" {
		t.Errorf("%+v", members)
	}
}

// One node that answers at three URLs is one member, and the others are silent.
func TestMembersCountOnce(t *testing.T) {
	var nodes []*nodeStatus
	committee := proof.Policy{K: 2}
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		nodes = append(nodes, answered("node-c", 3, func(n *nodeStatus) { n.URL = "https://" + name }))
		committee.Witnesses = append(committee.Witnesses, proof.Witness{Name: name, URL: "https://" + name})
	}
	countOnce(nodes)
	members := membersBy(committee, nodes)
	if len(members) != 3 || members[2].Status == nil || members[0].Error != "its address leads to node-c" || !strings.Contains(members[1].Error, "it leads to node-c") {
		t.Errorf("%+v", members)
	}
}
