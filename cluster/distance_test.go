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
		c := newCommitteeOfSlowBlocks(t, 3, func(config *Config) { config.RaftTimeout = 2 * time.Second })
		c.net.line(far, slowlink.Shape{RoundTrip: 700 * time.Millisecond})
		if c.startAll().leader() == far {
			if _, err := c.members[far].StepDown(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		leader := c.leader()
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
