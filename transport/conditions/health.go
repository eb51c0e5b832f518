package conditions

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/health"
	"github.com/tallyvault/tallyvault/transport/api"
)

// HealthOf counts the working nodes from the answers of one or more nodes.
func HealthOf(members []api.Node, needed int, answers ...*api.Status) health.Count {
	c := health.Committee{Needed: needed}
	for _, m := range members {
		if m.Standing == fsm.Active {
			c.Members = append(c.Members, m.Node)
		}
	}
	c.Faulty = max(2*needed-len(c.Members)-1, 0) // two quorums share more than f nodes
	var relayed []health.Report
	for _, s := range answers {
		c.Alarmed = c.Alarmed || slices.Contains(s.Alarms, fsm.AlarmConservation)
		own := health.Report{
			Node: s.Node, Leader: s.Leader, Links: map[string]bool{},
			Fit: s.Ready && !s.SignsNothing, VotesOnly: s.VotesOnly, Incomplete: s.Incomplete,
		}
		for _, p := range s.Peers {
			if own.Links[p.Node] = p.Reached; p.Reached {
				relayed = append(relayed, health.Report{
					Node: p.Node, Leader: p.Leader, Links: s.PeerLinks[p.Node], FromPeer: true,
					Fit: !p.NotReady && !p.SignsNothing, VotesOnly: p.VotesOnly, Incomplete: p.Incomplete || p.MissingLeaves > 0,
				})
			}
		}
		c.Reports = append(c.Reports, own)
	}
	c.Reports = append(c.Reports, relayed...)
	return c.Count()
}

// health counts the working nodes from what this node knows.
func (s *Sight) health() health.Count {
	status := s.Status
	status.Node = s.Node
	return status.Health(s.View).Count()
}

// isCutOff reports whether this node can pass on no command, while the others go on. A node that cannot call out does not
// learn that. But if enough nodes call it, the fault is its own, and they report an outage themselves.
func (s *Sight) isCutOff() bool {
	hasLeader := s.Status.Health(s.View).Reports[0].HasLeader()
	return !hasLeader && !s.starting() && (s.health().Commits || len(s.Status.OnlyCalling) >= s.K())
}

func (s *Sight) cutOff() []Finding {
	if !s.isCutOff() || s.Status.Fork != nil {
		return nil
	}
	cause := "no leader reaches it. Check its firewall and the forward of its peer port"
	if callers := s.Status.OnlyCalling; len(callers) > 0 {
		cause = fmt.Sprintf("it is called by %s, but cannot call back. Check its DNS, its settings for peers, and the firewalls on the way", phrase.List(callers, "and"))
	}
	return []Finding{{Object: s.Node, Sentence: fmt.Sprintf("%s takes no commands, although enough nodes run: %s.", s.Node, cause)}}
}

func (s *Sight) noMajority() []Finding {
	h := s.health()
	if h.Commits || s.starting() || s.isCutOff() {
		return nil
	}
	if s.waitsAfterOutage(h) {
		return nil
	}
	cause := "the nodes have no leader that works and that they can call."
	if len(h.Running) < h.Needed {
		cause = fmt.Sprintf("this node reaches %d of %d nodes, itself included, and %d are needed. %s",
			s.reached(), h.Members, h.Needed, Losable(h.Members, h.Needed))
	}
	return []Finding{{Object: Committee, Since: s.lastTick(), Sentence: "No command is accepted: " + cause}}
}

// waitsAfterOutage reports whether the committee is complete enough, and only waits briefly for its clocks. The CLI gives
// up during no_majority, and must go on trying during this wait.
func (s *Sight) waitsAfterOutage(h health.Count) bool {
	return s.ClockDoubt.Brief && s.Status.Leader != "" && len(h.Running) >= h.Needed
}

func (s *Sight) noSpareNode() []Finding {
	h := s.health()
	if !h.LostReserve() || s.starting() || slices.Contains(s.Status.Alarms, fsm.AlarmConservation) { // that alarm leaves no node ready
		return nil
	}
	return []Finding{{Object: Committee, Since: s.lastLoss(), Sentence: fmt.Sprintf(
		"If one more node fails, no command is accepted: %d of %d nodes work, and %d are needed. %s", len(h.Voters), h.Members, h.Needed, Losable(h.Members, h.Needed))}}
}
