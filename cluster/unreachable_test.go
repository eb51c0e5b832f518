package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

func TestALeaderThatNobodyCanCallIsReplaced(t *testing.T) {
	for _, nodes := range testrun.Size([]int{3}, []int{3, 5, 7}) {
		for _, wall := range []simWall{wallRejects, wallDrops} {
			synctest.Test(t, func(t *testing.T) {
				c, _ := startApart(t, nodes, 20*time.Millisecond)
				defer c.net.heal()
				closed, began := c.leader(), time.Now()
				var others []int
				for i := 1; i < nodes; i++ {
					others = append(others, (closed+i)%nodes)
					c.net.block((closed+i)%nodes, closed, wall)
				}
				next := c.awaitLeaderAmong(others...)
				c.must(others[0], c.deposit("after"))
				if t.Logf("%d nodes write again after %s", nodes, time.Since(began)); time.Since(began) > 15*time.Second {
					t.Error("that is too late")
				}
				term := c.members[next].Status().Term
				if sleepInBubble(2 * unreachableFor); c.members[next].Status().Term != term {
					t.Error("the former leader disturbs the others")
				}
			})
		}
	}
}

// The follower has commands under way when its link fails, and clients keep sending more.
func TestOneFollowerWithABadLinkBlamesNobody(t *testing.T) {
	for _, fault := range []struct {
		name  string
		lasts time.Duration
		begin func(n *simNet, follower, leader int)
	}{
		{"rejected calls", 35 * time.Second, func(n *simNet, follower, leader int) { n.block(follower, leader, wallRejects) }},
		{"dropped calls", 35 * time.Second, func(n *simNet, follower, leader int) { n.block(follower, leader, wallDrops) }},
		{"no network", 10 * time.Second, func(n *simNet, follower, _ int) { n.isolate(func(a, _ int) bool { return a == follower }) }},
	} {
		for _, nodes := range testrun.Size([]int{3}, []int{3, 5}) {
			t.Run(fmt.Sprint(fault.name, nodes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, _ := startApart(t, nodes, 0)
					defer c.net.heal()
					leader := c.leader()
					before, follower := c.members[leader].Status(), c.other(leader)
					for range 2 { // two outages must not add up
						fault.begin(c.net, follower, leader)
						for began := time.Now(); time.Since(began) < fault.lasts; sleepInBubble(time.Second) {
							_, err := c.members[follower].Submit(t.Context(), []*fsm.Command{c.deposit(time.Now().String())})
							mustSucceed(t, err)
						}
						if c.members[follower].Ready() == nil {
							t.Error("a node that can pass on no command is ready")
						}
						c.net.reset(follower) // its commands are lost
						c.net.heal()
						sleepInBubble(15 * time.Second)
						c.staysHealthy(20*time.Second, before.Node, before.Term)
					}
				})
			})
		}
	}
}

// A leader that withholds commands cannot hide behind short silences.
func TestExcusedCommandsAddUpWhileNothingIsApplied(t *testing.T) {
	var f forwardedCommands
	now, by := time.Unix(1_000, 0), leaderTerm{"node-a", 3}
	for range 2 {
		f.sent = map[fsm.Identity]forwardedCommand{{}: {to: by, at: now.Add(15 * time.Second)}}
		if now = now.Add(40 * time.Second); f.excuseAll(by.term, now) {
			f.refuse(by, true, 7, now)
		}
	}
	if got := f.refusedFor(by); got != 40*time.Second {
		t.Errorf("refused for %s", got)
	}
	if f.refuse(by, true, 8, now); f.refusedFor(by) != 0 {
		t.Error("refusals count although the committee applies commands")
	}
}

// Short outages follow each other, and nothing is applied between them.
func TestAFlappingLinkBlamesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startApart(t, 3, 0)
		defer c.net.heal()
		sleepInBubble(distrustFor) // all nodes lacked a leader at the start
		leader := c.leader()
		before, follower := c.members[leader].Status(), c.other(leader)
		for i := range 3 {
			c.net.block(follower, leader, wallRejects)
			sleepInBubble(time.Second)
			_, err := c.members[follower].Submit(t.Context(), []*fsm.Command{c.deposit(fmt.Sprint(i))})
			mustSucceed(t, err)
			c.net.heal()
			sleepInBubble(18 * time.Second)
		}
		c.staysHealthy(time.Second, before.Node, before.Term)
	})
}
