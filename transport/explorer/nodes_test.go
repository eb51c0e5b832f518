package explorer

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// A node that answers but is not ready is not called silent, and its row says how far it is.
func TestNodesThatAreNotReady(t *testing.T) {
	status := &api.Status{Facts: api.Facts{Index: 9_000}, Reasons: []string{"there is no leader"}}
	behind := &api.Peer{Seen: true, Reached: true, NotReady: true, Behind: true, Index: 4_000, Lag: 5_000}
	for _, c := range []struct {
		member        member
		state, detail string
	}{
		{member{Node: api.Node{This: true}}, "not ready", "there is no leader"},
		{member{Peer: behind}, "not ready", "5,000 log entries behind"},
		{member{Peer: behind, Node: api.Node{Standing: "joining"}}, "joining", "4,000 of 9,000 log entries"},
		{member{Peer: &api.Peer{Seen: true, Reached: true}}, "reachable", ""},
		{member{Peer: &api.Peer{Seen: true, Reached: true}, Node: api.Node{Standing: "active"}}, "not counted", "link"},
	} {
		m := c.member
		m.describe(status, c.state == "reachable")
		if m.State != c.state || !strings.Contains(m.Detail, c.detail) {
			t.Errorf("want %s, %s: %+v", c.state, c.detail, m)
		}
	}
}
