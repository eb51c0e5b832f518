package conditions

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// nodesKnowing returns how many running active nodes have a program that knows the rules with
// a number, and the active nodes whose program does not. Nodes that never answered are in neither.
func (s *Sight) nodesKnowing(rules uint32) (know int, behind []string) {
	active := waiting.ActiveMembers(s.View)
	count := func(node string, reached bool, status cluster.Status) {
		switch {
		case !slices.Contains(active, node) || status.KnownRules == 0:
		case status.KnownRules < rules:
			behind = append(behind, node)
		case reached:
			know++
		}
	}
	count(s.Node, true, s.Status)
	for _, p := range s.Status.Peers {
		count(p.Name, p.Reached, p.Status)
	}
	return know, behind
}

// nodesBehind finds the nodes that stop, or have stopped, because of new rules.
func (s *Sight) nodesBehind() (found []Finding) {
	rules, release := s.Rules(), s.Release()
	text := "%s stopped, because its release does not support protocol version %d, which the committee runs."
	if next, decided := s.Raise(); decided {
		rules, release = next.Number, next.Release
		text = "%s will stop when protocol version %d becomes active, because its release does not support it."
	}
	_, behind := s.nodesKnowing(rules)
	for _, node := range behind {
		sentence := fmt.Sprintf(text, node, rules)
		found = append(found, Finding{Object: node, Sentence: sentence + " Install release " + release + " or a newer one."})
	}
	return found
}

// isActiveOnPeers reports whether more peers follow some rules than can be Byzantine, so that this node only lags.
func (s *Sight) isActiveOnPeers(rules uint32) bool {
	following := 0
	for _, p := range s.Status.Peers {
		if p.Status.Rules >= rules {
			following++
		}
	}
	return following > s.Faulty()
}

// inactiveRules finds rules that the admins can activate.
func (s *Sight) inactiveRules() []Finding {
	next := s.Rules() + 1
	if s.mayBeOutdated() || s.isActiveOnPeers(next) {
		return nil
	}
	know, behind := s.nodesKnowing(next)
	if _, decided := s.Raise(); decided || know < s.K() {
		return nil
	}
	sentence := fmt.Sprintf("The committee runs protocol version %d, and %s can run version %d.", s.Rules(), phrase.Count(uint64(know), "node"), next)
	if len(behind) > 0 {
		sentence += " First upgrade " + strings.Join(behind, ", ") + "."
	}
	return []Finding{{Object: Committee, Sentence: sentence}}
}
