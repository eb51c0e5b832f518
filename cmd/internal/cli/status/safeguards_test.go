package status

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

func atVersion(rules api.Rules, ready bool) clusterStatus {
	return clusterOf([]*nodeStatus{answered("node-a", 3, func(n *nodeStatus) {
		n.Status.Rules, n.Status.Ready = rules, ready
	})}, false)
}

// A new protocol version needs its sentences too.
func TestEveryInactiveVersionHasASafeguard(t *testing.T) {
	latest := fsm.NewestRules().Number
	for active := uint32(1); active <= latest; active++ {
		listed := map[uint32]bool{}
		for _, missing := range atVersion(api.Rules{Active: active, Known: latest}, true).SafeguardsOff {
			listed[missing.Rules] = true
		}
		for version := uint32(1); version <= latest; version++ {
			if listed[version] != (version > active) {
				t.Errorf("version %d is active; version %d is listed: %t", active, version, listed[version])
			}
		}
	}
}

func TestSafeguardsOnTheScreen(t *testing.T) {
	latest := fsm.NewestRules().Number
	for _, c := range []struct {
		name  string
		rules api.Rules
		ready bool
		want  string // "" for no list
	}{
		{"a new cluster", api.Rules{Active: 1, Known: latest}, true, "The admins activate it: tallyvault rules raise --newest --post"},
		{"a node of v1.0.0", api.Rules{}, true, "can withdraw to any bank account"},
		{"an older node", api.Rules{Active: 3, Known: 3}, true, "Upgrade the nodes"},
		{"already approved", api.Rules{Active: latest - 1, Known: latest, Next: &api.NextRules{Rules: latest, FromHeight: 9}}, true, "active at height 9"},
		{"the latest version", api.Rules{Active: latest, Known: latest}, true, ""},
		{"a node that replays its log", api.Rules{Active: 1, Known: latest}, false, ""},
	} {
		s := atVersion(c.rules, c.ready)
		text := s.screen(time.UnixMilli(0), 80)
		if !strings.Contains(text, c.want) || strings.Contains(text, "Safeguards are off") != (c.want != "") {
			t.Errorf("%s: want %q in:\n%s", c.name, c.want, text)
		}
		if piped := s.screen(time.UnixMilli(0), terminal.None); strings.Contains(piped, "Safeguards") {
			t.Errorf("%s: the screen in a pipe has new lines:\n%s", c.name, piped)
		}
	}
}
