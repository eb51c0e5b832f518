package cluster

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// electorate returns the members whose votes elect leaders.
func (n *Node) electorate() raftguard.Committee {
	return electorateOf(n.config.Genesis, n.members.file(), n.servers)
}

// electorateOf returns the committee as Raft's guard counts it. It differs from that of the state in
// two ways while the size changes:
//
//   - A lower f counts from the decision on. All remaining nodes apply the decision before the effect.
//     One that misses the effect then needs no signatures of nodes that have left.
//   - A newcomer counts once Raft's configuration has its vote, and a higher f once both do. Raft requests
//     no other votes, so three voters could never collect the four signatures of five nodes.
func electorateOf(g *genesis.Signed, list membersFile, servers func() (raft.Configuration, bool)) raftguard.Committee {
	faulty, most := fsm.FaultyAt(g, list.Changes, fsm.NoEnd), g.Faulty
	var last fsm.Change // the newest one in effect
	for _, c := range list.Changes {
		most = max(most, c.Faulty)
		switch c.Standing {
		case proof.PolicyPending:
			faulty = min(faulty, c.Faulty)
		case proof.PolicyEffective:
			last = c
		}
	}
	c, voting := raftguard.Committee{Confirms: most > 0, Resized: slices.ContainsFunc(list.Changes, fsm.Change.Resizes)}, 0
	for _, m := range list.Members {
		active := m.Standing() == fsm.Active
		due := active && last.Resizes() && slices.Contains(last.New, m.Seat) && lacksVote(servers, m.Name)
		if due {
			faulty = min(faulty, fsm.FaultyAt(g, list.Changes, last.Ended))
		} else if active {
			voting++
		}
		c.Members = append(c.Members, raftguard.Member{Name: m.Name, Key: m.NodeKey, Active: active && !due, Due: due})
	}
	c.Needed, c.Faulty = int(genesis.CosignersFor(voting, faulty)), int(faulty)
	return c
}

// lacksVote reports whether this node knows a configuration of Raft, and a member has no vote in it.
func lacksVote(servers func() (raft.Configuration, bool), name string) bool {
	c, _ := servers()
	return len(c.Servers) > 0 && !slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return string(s.ID) == name && s.Suffrage == raft.Voter })
}
