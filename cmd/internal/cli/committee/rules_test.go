package committee

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A report from before an activation still names the release of the rules that are active now.
func TestOnlyNodesWithTheNextRulesNameTheirRelease(t *testing.T) {
	peer := func(known uint32, release string) []api.Peer {
		return []api.Peer{{Seen: true, KnownRules: known, NextRelease: release}}
	}
	for name, c := range map[string]struct {
		status api.Status
		want   string
	}{
		"an old report of a peer":   {api.Status{Rules: api.Rules{Active: 2, Known: 2}, Peers: peer(2, "v1.1.0")}, ""},
		"an old report of the node": {api.Status{Rules: api.Rules{Active: 2, Known: 2, NextRelease: "v1.1.0"}}, ""},
		"an upgraded peer":          {api.Status{Rules: api.Rules{Active: 2, Known: 2}, Peers: peer(3, "v1.2.0")}, "v1.2.0"},
		"an upgraded node":          {api.Status{Rules: api.Rules{Active: 2, Known: 3, NextRelease: "v1.10.0"}, Peers: peer(2, "v1.9.0")}, "v1.10.0"},
	} {
		if got := rulesIn(c.status).release; got != c.want {
			t.Errorf("%s: the release is %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyATerminalShowsWhatTheNextVersionAdds(t *testing.T) {
	r := rulesIn(api.Status{Node: "ash", CosignersNeeded: 1, Rules: api.Rules{Active: 3, Known: 4}})
	const adds = "Version 4 adds whole bank statements"
	if text := r.text(80); !strings.Contains(text, adds) {
		t.Errorf("on a terminal:\n%s", text)
	}
	if text := r.text(terminal.None); strings.Contains(text, adds) {
		t.Errorf("in a pipe:\n%s", text)
	}
}
