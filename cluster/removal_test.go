package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// runningExcept returns the running nodes without some.
func (c *committee) runningExcept(nodes ...int) []int {
	return slices.DeleteFunc(c.runningNodes(), func(i int) bool { return slices.Contains(nodes, i) })
}

// checkStillRun lets half a minute pass, in which the nodes must not end.
func (c *committee) checkStillRun(nodes ...int) {
	c.t.Helper()
	sleepInBubble(30 * time.Second)
	for _, i := range nodes {
		select {
		case err := <-c.members[i].ended:
			c.setMember(i, nil)
			c.t.Errorf("node %d has ended: %v", i, err)
		default:
		}
	}
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// Raft itself would choose the first server of its configuration, which is the other leaver.
func TestLeaverHandsOverToRemainingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.awaitAgreement()
		leader := c.leader()
		other, term := c.runningExcept(leader)[0], c.members[leader].raftTerm()
		c.must(leader, c.shrinkCommand(0, leader, other))
		c.awaitRemoved(leader, other)
		if elections := c.members[c.leader()].raftTerm() - term; elections != 1 {
			t.Errorf("the handover took %d elections", elections)
		}
		c.checkCommittee(2)
	})
}

// shrinkAndLoseTheRest removes the leader of five and another node. The three others are cut off at the effect, and die.
func (c *committee) shrinkAndLoseTheRest() (leavers, rest []int) {
	leader := c.leader()
	leavers = []int{leader, c.other(leader)}
	rest = c.runningExcept(leavers...)
	c.must(leader, c.shrinkCommand(0, leavers[0], leavers[1]))
	for _, m := range c.members {
		m.members.changed.until(c.t.Context(), func() bool { return !m.members.isActive(c.name(leader)) })
	}
	c.net.isolate(func(a, _ int) bool { return slices.Contains(rest, a) })
	for _, i := range rest {
		c.kill(i)
		c.net.reset(i)
	}
	c.net.heal()
	return leavers, rest
}

func TestLeaversStayUntilReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		leavers, rest := c.shrinkAndLoseTheRest()
		c.checkStillRun(leavers...)
		for _, i := range rest {
			c.start(i)
		}
		c.awaitRemoved(leavers...)
		c.checkCommittee(2)
	})
}

func TestRemovedNodeComesBack(t *testing.T) {
	for _, test := range []struct {
		nodes  int
		faulty []uint32 // after each change
		down   int      // of the remaining nodes
	}{
		{5, []uint32{0}, 1},
		{7, []uint32{1}, 1},
		{7, []uint32{1, 0}, 0},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, test.nodes).startAll()
				c.awaitAgreement()
				var away []int
				for _, faulty := range test.faulty {
					leader := c.leader()
					others := c.runningExcept(leader)
					c.stop(others[0])
					away = append(away, others[0])
					c.must(leader, c.shrinkCommand(faulty, others[0], others[1]))
					c.awaitRemoved(others[1])
					c.awaitVoters(c.runningNodes()...)
				}
				for _, i := range c.runningExcept(c.leader())[:test.down] {
					c.stop(i)
				}
				for _, i := range away {
					c.start(i)
					c.awaitRemoved(i)
				}
			})
		})
	}
}

// The liar reports a committee of which it is the only member.
func TestLiarReportsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		c.awaitAgreement()
		list := membersFile{Members: slices.Clone(c.members[0].members.all())}
		for i := range 4 {
			list.Members[i].Until = 9
		}
		c.attacker().handleCalls("/", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != pathMembers {
				w.WriteHeader(http.StatusForbidden)
			}
			_ = writeJSON(w, list)
		})
		for _, i := range c.runningExcept(0) {
			c.stop(i)
		}
		if told, err := c.members[0].calls.release(t.Context(), c.hostile); err != nil || told[0].Standing() != fsm.Retired {
			t.Fatal(errors.Join(errors.New("the lie does not arrive"), err))
		}
		c.checkStillRun(0)
	})
}
