package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// grow starts two new nodes, and returns them with the command that admits them.
func (c *committee) grow(faulty uint32, peers ...int) ([]int, *fsm.Command) {
	c.t.Helper()
	fresh := []int{c.addNewcomer(peers...), c.addNewcomer(peers...)}
	body := fsm.AddNodes{ThresholdHeader: c.threshold(), Faulty: &faulty}
	for _, i := range fresh {
		body.Nodes = append(body.Nodes, c.joins[i].Newcomer)
		c.start(i)
	}
	return fresh, c.command(body, "add_nodes", "alice", "bob")
}

func (c *committee) shrinkCommand(faulty uint32, one, other int) *fsm.Command {
	body := fsm.RemoveNodes{ThresholdHeader: c.threshold(), Nodes: []string{c.name(one), c.name(other)}, Faulty: &faulty}
	return c.command(body, "remove_nodes", "alice", "bob")
}

// awaitRemoved waits until nodes have ended because the committee became smaller.
func (c *committee) awaitRemoved(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		m := c.members[i]
		c.members[i] = nil
		if removed, ok := errors.AsType[*RemovedError](m.exit(c.t)); !ok || !removed.Shrunk {
			c.t.Fatalf("node %d ended with: %v", i, removed)
		}
	}
}

// runningNodes returns the nodes that run.
func (c *committee) runningNodes() (nodes []int) {
	for i, m := range c.members {
		if m != nil {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// checkCommittee checks that the running nodes are the committee, that k of them cosign, and that the genesis
// leads to its policy. It also goes on without its leader.
func (c *committee) checkCommittee(k int) {
	c.t.Helper()
	nodes := c.runningNodes()
	c.awaitVoters(nodes...)
	c.awaitAgreement()
	gone := c.leader()
	c.kill(gone)
	leader := c.leader()
	leaf := c.must(leader, c.deposit(fmt.Sprint("after change ", len(c.members[leader].View().Changes()))))[0].Outcome.Leaf
	c.start(gone)
	for _, i := range nodes {
		c.awaitReady(i)
		c.checkProof(i, leaf)
	}
	c.awaitAgreement()
	steps, _, err := c.members[leader].PolicyChain()
	if err != nil {
		c.t.Fatal(err)
	}
	history, err := proof.VerifyChain(c.genesis.Policy(), steps)
	if err != nil {
		c.t.Fatal(err)
	}
	if p := history.Newest().Policy; p.K != k || len(p.Witnesses) != len(nodes) {
		c.t.Fatalf("the chain leads to %d of %d nodes, want %d of %d", p.K, len(p.Witnesses), k, len(nodes))
	}
}

// killAfter kills a node as soon as its state fulfils a condition.
func (c *committee) killAfter(i int, reached func(*fsm.View) bool) {
	for m := c.members[i]; ; {
		changed := m.replica.viewChanged.next()
		if reached(m.View()) {
			c.kill(i)
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Minute):
			c.t.Fatalf("node %d stays at entry %d", i, m.View().Number())
		}
	}
}

// The leader dies for good when five nodes begin to count, and only three have a vote in Raft.
func TestLeaderDiesWhileGrowing(t *testing.T) {
	for faulty := range uint32(2) {
		t.Run(fmt.Sprint("f=", faulty), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 3).startAll()
				leader := c.leader()
				fresh, cmd := c.grow(faulty)
				c.must(leader, cmd)
				c.killAfter(leader, func(v *fsm.View) bool { return len(v.Policy().Witnesses) == 5 })
				c.awaitVoters(0, 1, 2, 3, 4)
				last := c.must(c.leader(), c.deposit("without the leader"))
				c.checkProof(fresh[0], last[0].Outcome.Leaf)
			})
		})
	}
}

// A node that stays misses the effect. When it returns, the nodes that would have confirmed the entries are gone.
func TestNodeMissesShrinking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		leader := c.leader()
		others := slices.DeleteFunc(c.runningNodes(), func(i int) bool { return i == leader })
		c.must(leader, c.shrinkCommand(0, others[0], others[1]))
		late := c.members[others[2]]
		decided := c.members[leader].View().Changes()[0].Decided
		if _, err := late.finality.awaitCosignature(t.Context(), decided+1); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the leader receives the cosignature
		c.kill(others[2])
		c.awaitRemoved(others[0], others[1])
		c.must(leader, c.deposits("meanwhile", 3)...)
		c.start(others[2])
		c.checkCommittee(2)
	})
}

func TestElectorateWhileTheSizeChanges(t *testing.T) {
	g := newCommittee(t).genesis
	var members []fsm.Member
	for seat, name := range strings.Split("abcde", "") {
		m := fsm.Member{Seat: uint8(seat), Until: fsm.NoEnd}
		m.Name = name
		members = append(members, m)
	}
	grown := fsm.Change{New: []uint8{3, 4}, Faulty: 1, Standing: proof.PolicyEffective, Ended: 9}
	shrinking := fsm.Change{Old: []uint8{0, 1}, Standing: proof.PolicyPending}
	cancelled := fsm.Change{Old: []uint8{0, 1}, Standing: proof.PolicyCancelled, Ended: 19}
	for _, test := range []struct {
		voters         string
		changes        []fsm.Change
		needed, faulty int
	}{
		{"abc", []fsm.Change{grown}, 2, 0},
		{"abcd", []fsm.Change{grown}, 3, 0},
		{"abcde", []fsm.Change{grown}, 4, 1},
		{"", []fsm.Change{grown}, 4, 1},
		{"abcde", []fsm.Change{grown, shrinking}, 3, 0},
		{"abcde", []fsm.Change{grown, cancelled}, 4, 1},
	} {
		var configuration raft.Configuration
		for _, name := range test.voters {
			configuration.Servers = append(configuration.Servers, raft.Server{ID: raft.ServerID(name), Suffrage: raft.Voter})
		}
		got := electorateOf(g, membersFile{Members: members, Changes: test.changes}, func() (raft.Configuration, bool) { return configuration, true })
		if got.Needed != test.needed || got.Faulty != test.faulty || !got.Confirms {
			t.Errorf("voters %q after %d changes: k = %d, f = %d, confirms %v", test.voters, len(test.changes), got.Needed, got.Faulty, got.Confirms)
		}
	}
}
