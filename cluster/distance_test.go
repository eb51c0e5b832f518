package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// betweenContinents is the round trip between any two nodes of a far committee.
const betweenContinents = 250 * time.Millisecond

// startFarCommittee returns nodes on different continents, with their leader. Their connections are open.
func startFarCommittee(t *testing.T, nodes int) (c *committee, leader int) {
	t.Helper()
	c = newCommitteeOfSlowBlocks(t, nodes, defaultRaft)
	c.net.spread(nodes, slowlink.Shape{RoundTrip: betweenContinents})
	leader = c.startAll().leader()
	c.finalAfter(c.other(leader), c.deposit("first"))
	sleepInBubble(3 * time.Second)
	return c, leader
}

// startWithFarFollower returns near nodes with their leader, and the last node behind a slow link.
func startWithFarFollower(t *testing.T, nodes int, shape slowlink.Shape, prepare func(int, *Node)) (c *committee, leader int) {
	t.Helper()
	far := nodes - 1
	c = newCommitteeOfSlowBlocks(t, nodes, defaultRaft)
	c.prepare = prepare
	c.net.line(far, shape)
	if c.startAll().leader() == far {
		if _, err := c.members[far].StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return c, c.leader()
}

// finalAfter submits a command on a node, and returns the times until its outcome and until it is final there.
func (c *committee) finalAfter(node int, cmd *fsm.Command) (written, final time.Duration) {
	c.t.Helper()
	began := time.Now()
	leaf := c.must(node, cmd)[0].Outcome.Leaf
	written = time.Since(began)
	c.awaitFinal(node, leaf+1)
	return written, time.Since(began)
}

func inRoundTrips(d time.Duration) float64 { return float64(d) / float64(betweenContinents) }

// Every write counts, so also those that meet a tick.
func TestRoundTripsOfAFinalReceipt(t *testing.T) {
	for _, nodes := range testrun.Size([]int{3, 5}, []int{3, 5, 7}) {
		synctest.Test(t, func(t *testing.T) {
			c, leader := startFarCommittee(t, nodes)
			for forwarded, node := range []int{leader, c.other(leader)} {
				var written, final time.Duration
				for _, cmd := range c.deposits(fmt.Sprint("at ", node), 10) {
					w, f := c.finalAfter(node, cmd)
					written, final = max(written, w), max(final, f)
				}
				report := fmt.Sprintf("%d nodes, forwarded %d times: a write takes %.2f round trips, and is final after %.2f",
					nodes, forwarded, inRoundTrips(written), inRoundTrips(final))
				t.Log(report)
				if more := float64(forwarded); inRoundTrips(written) > 1.1+more || inRoundTrips(final) > 2.2+more {
					t.Error(report)
				}
			}
		})
	}
}

// Each client sends its next write when it has the outcome of the last. They begin spread over a round trip, so that
// they do not share entries by chance.
func TestManyClientsAtADistance(t *testing.T) {
	const clients, each = 64, 4
	for _, nodes := range testrun.Size([]int{3}, []int{3, 5, 7}) {
		synctest.Test(t, func(t *testing.T) {
			c, leader := startFarCommittee(t, nodes)
			for forwarded, node := range []int{leader, c.other(leader)} {
				var running, waiting sync.WaitGroup
				took, final := make([]time.Duration, clients*each), make([]time.Duration, clients*each)
				commands := c.deposits(fmt.Sprint("at ", node), clients*each)
				for client := range clients {
					running.Go(func() {
						for i := client * each; i < (client+1)*each; i++ {
							began := time.Now()
							leaf := c.must(node, commands[i])[0].Outcome.Leaf
							took[i] = time.Since(began)
							waiting.Go(func() {
								c.awaitFinal(node, leaf+1)
								final[i] = time.Since(began)
							})
						}
					})
					sleepInBubble(betweenContinents / clients / 2)
				}
				running.Wait()
				waiting.Wait()
				var sum time.Duration
				for _, d := range took {
					sum += d
				}
				rate := clients / (sum.Seconds() / (clients * each))
				slowest := inRoundTrips(slices.Max(final))
				report := fmt.Sprintf("%d nodes, forwarded %d times: %.0f writes a second, final after at most %.2f round trips", nodes, forwarded, rate, slowest)
				t.Log(report)
				if rate < []float64{235, 123}[forwarded] || slowest > 3.2+float64(forwarded) {
					t.Error(report)
				}
			}
		})
	}
}

// keepWriting makes a write at short intervals until the returned function is called, so that each cut has a successor.
func (c *committee) keepWriting(node int) (stop func()) {
	stopped := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case now := <-time.After(cutEvery / 2):
				c.must(node, c.deposit(now.String()))
			}
		}
	})
	return func() {
		close(stopped)
		writing.Wait()
	}
}

// The near nodes make each cut final long before the far one signs it.
func TestFarNodeTakesItsSeat(t *testing.T) {
	for _, roundTrip := range testrun.Size([]time.Duration{900 * time.Millisecond}, []time.Duration{350 * time.Millisecond, 900 * time.Millisecond}) {
		for _, nodes := range testrun.Size([]int{3}, []int{3, 5, 7}) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeOfSlowBlocks(t, nodes, defaultRaft)
				c.net.line(nodes, slowlink.Shape{RoundTrip: roundTrip})
				leader := c.startAll().leader()
				lost := c.other(leader)
				c.stop(lost)
				fresh, replace := c.addReplacement(c.name(lost))
				c.must(leader, replace)
				defer c.keepWriting(leader)()
				c.start(fresh)
				c.eventuallyIn(time.Minute, "the new node has applied the decision", func() error {
					if len(c.members[fresh].View().Members()) == nodes {
						return errors.New("it has not")
					}
					return nil
				})
				c.eventuallyIn(5*roundTrip+cutEvery, "the replacement is in effect", func() error {
					if !c.members[leader].members.isActive(c.name(fresh)) {
						return errors.New("the node is still joining")
					}
					return nil
				})
			})
		}
	}
}

// The log and the other nodes need a far member's signatures, or they would let it start with a directory that has
// forgotten its votes.
func TestSignaturesOfAFarMemberAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const far = 2
		c, leader := startWithFarFollower(t, 3, slowlink.Shape{RoundTrip: 700 * time.Millisecond}, nil)
		stop := c.keepWriting(leader)
		sleepInBubble(time.Second)
		size := c.members[leader].View().TreeSize()
		sleepInBubble(2 * defaultIdleTick)
		for _, near := range c.members[:far] {
			if !near.View().Members()[far].Seen {
				t.Errorf("the log of %s has no signature of the far member", near.Name())
			}
			if known := near.finality.signatures.get(c.name(far)).Size; known < size {
				t.Errorf("%s knows its signature of %d leaves, want at least %d", near.Name(), known, size)
			}
		}
		stop()
		sleepInBubble(3 * time.Second)
		if cosigners := c.members[leader].Cosigners(); len(cosigners) != 3 {
			t.Errorf("the last checkpoint is cosigned by %v", cosigners)
		}
	})
}

// Another size needs the cosignatures of all nodes on one cut, and each far node is late by a time of its own.
func TestFarNodesChangeTheSize(t *testing.T) {
	testrun.FullOnly(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, defaultRaft)
		c.net.line(3, slowlink.Shape{RoundTrip: 320 * time.Millisecond})
		c.net.line(4, slowlink.Shape{RoundTrip: 750 * time.Millisecond})
		leader := c.startAll().leader()
		stop := c.keepWriting(leader)
		_, grow := c.grow(1)
		c.must(leader, grow)
		c.awaitVoters(0, 1, 2, 3, 4)
		stop()
		near := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == leader })
		c.must(leader, c.shrinkCommand(0, near[0], near[1]))
		c.awaitRemoved(near...)
		c.awaitVoters(leader, 3, 4)
		c.finalAfter(4, c.deposit("after"))
	})
}

// New rules need the statements of k nodes. One of the two near nodes has an old program.
func TestFarNodeActivatesRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const far = 2
		c, leader := startWithFarFollower(t, 3, slowlink.Shape{RoundTrip: 850 * time.Millisecond}, func(i int, n *Node) {
			if i == 0 {
				n.clocks.rules = 1
			}
		})
		raise := fsm.RaiseRules{ThresholdHeader: c.threshold(), Rules: 2, Release: "v1.1.0"}
		c.must(leader, c.command(raise, "raise_rules", "alice", "bob"))
		c.eventuallyIn(3*time.Second, "the rules are active", func() error {
			if rules := c.members[far].View().Rules(); rules != 2 {
				return fmt.Errorf("rules %d are", rules)
			}
			return nil
		})
	})
}

// A follower on a narrow link applies the command that it has forwarded long after the leader's answer. Its state shows
// an old time meanwhile. The leader is not to blame for either.
func TestSlowFollowerBlamesNoLeader(t *testing.T) {
	testrun.FullOnly(t)
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			c, leader := startWithFarFollower(t, nodes, slowlink.Shape{RoundTrip: 300 * time.Millisecond, BitsPerSecond: 128_000}, nil)
			slow := c.members[nodes-1]
			began := time.Now()
			c.must(leader, c.deposits("bulk", 7_000)...)
			forwarded := c.deposit("forwarded")
			if _, err := slow.Submit(t.Context(), []*fsm.Command{forwarded}); err != nil {
				t.Fatal(err)
			}
			for c.balance(nodes-1) < c.balance(leader) {
				sleepInBubble(time.Second)
				if alarms := slow.Status().LocalAlarms; len(alarms) > 0 || time.Since(began) > 5*time.Minute {
					t.Fatalf("%d nodes: after %s the alarms are %v", nodes, time.Since(began), alarms)
				}
			}
			if took := time.Since(began); took < 2*forwardTimeout {
				t.Errorf("the follower lags only for %s", took)
			}
		})
	}
}
