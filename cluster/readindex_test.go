package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// An answerGate delays what arrives on the connections that one node has opened.
type answerGate struct {
	mu     sync.Mutex
	opened chan struct{} // nil while answers pass
}

func (g *answerGate) shut() (open func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened = make(chan struct{})
	return sync.OnceFunc(func() { close(g.opened) })
}

// guard puts the gate into the connections of a node.
func (g *answerGate) guard(config *Config) {
	dial := config.dial
	config.dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return gatedConn{conn, g}, nil
	}
}

type gatedConn struct {
	net.Conn
	gate *answerGate
}

func (c gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.gate.mu.Lock()
	opened := c.gate.opened
	c.gate.mu.Unlock()
	if opened != nil {
		<-opened
	}
	return n, err
}

// makeLead moves the leadership to a node.
func (c *committee) makeLead(i int) {
	c.t.Helper()
	if leader := c.leader(); leader != i {
		name := c.members[i].Name()
		if err := c.members[leader].raft.Load().LeadershipTransferToServer(raft.ServerID(name), raft.ServerAddress(name)).Error(); err != nil {
			c.t.Fatal(err)
		}
	}
	c.awaitLeaderAmong(i)
}

// awaitLeaderAmong waits until one of some nodes accepts commands, and returns it.
func (c *committee) awaitLeaderAmong(nodes ...int) (leader int) {
	c.t.Helper()
	c.eventuallyIn(time.Minute, fmt.Sprintf("one of the nodes %d leads", nodes), func() error {
		for _, leader = range nodes {
			if c.members[leader].activeLeadership() != nil {
				return nil
			}
		}
		return errors.New("none does")
	})
	return leader
}

// A deposed leader that receives the answers to its earlier messages does not serve a linearizable read. Its timeout is
// long, so that it still leads in its own view, as a leader does that has just been paused.
func TestDeposedLeaderServesNoLinearizableRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gate answerGate
		c := newCommitteeOfSlowBlocks(t, 3, func(config *Config) {
			config.RaftTimeout = time.Second
			if strings.HasSuffix(config.Dir, "n0") {
				config.RaftTimeout = 6 * time.Second
				gate.guard(config)
			}
		}).startAll()
		c.makeLead(0)
		sleepInBubble(2 * time.Second)
		open := gate.shut()
		defer open()
		sleepInBubble(700 * time.Millisecond)
		c.net.isolate(func(a, _ int) bool { return a == 0 })
		defer c.net.heal()
		written := c.must(c.awaitLeaderAmong(1, 2), c.deposit("after the election"))[0].Outcome.Entry
		if c.members[0].activeLeadership() == nil {
			t.Fatal("the old leader has stepped down too early for this test")
		}
		time.AfterFunc(time.Millisecond, open)
		if entry, err := c.members[0].ReadIndex(t.Context(), true); err == nil {
			t.Errorf("the deposed leader reads at entry %d, and entry %d was acknowledged before", entry, written)
		}
	})
}

// readTimes returns the shortest and the longest time that one of many overlapping reads at a node takes.
func (c *committee) readTimes(i int, linearizable bool) (least, most time.Duration) {
	var mu sync.Mutex
	var reads sync.WaitGroup
	least = time.Hour
	for range 60 {
		reads.Go(func() {
			began := time.Now()
			entry, err := c.members[i].ReadIndex(c.t.Context(), linearizable)
			if err == nil {
				err = c.members[i].WaitApplied(c.t.Context(), entry)
			}
			if err != nil {
				c.t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			least = min(least, time.Since(began))
			most = max(most, time.Since(began))
		})
		sleepInBubble(11 * time.Millisecond)
	}
	reads.Wait()
	return least, most
}

// awaitQuiet waits until an idle node applies a tick, and until the messages about it have arrived.
func (c *committee) awaitQuiet(i int) {
	<-c.members[i].Changed()
	sleepInBubble(time.Second)
}

// Reads take the fewest round trips that their guarantee allows, also when they overlap.
func TestRoundTripsOfReads(t *testing.T) {
	const roundTrip = 250 * time.Millisecond
	for _, test := range []struct {
		nodes      int
		atFollower time.Duration // round trips of a linearizable read
	}{{3, 1}, {5, 2}} {
		t.Run(fmt.Sprint(test.nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeOfSlowBlocks(t, test.nodes, defaultRaft)
				c.net.spread(test.nodes, slowlink.Shape{RoundTrip: roundTrip})
				leader := c.startAll().leader()
				for _, read := range []struct {
					node         int
					linearizable bool
					trips        time.Duration
				}{{leader, true, 1}, {c.other(leader), true, test.atFollower}, {c.other(leader), false, 1}} {
					c.awaitQuiet(leader)
					least, most := c.readTimes(read.node, read.linearizable)
					if want := read.trips * roundTrip; least < want || most > want+roundTrip/6 {
						t.Errorf("%+v at leader %d: reads take from %s to %s, want %s", read, leader, least, most, want)
					}
				}
			})
		})
	}
}

// With a hostile member among five, three answers prove nothing: two of them may be all the honest ones.
func TestLinearizableReadNeedsKMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 5, defaultRaft).startAll()
		leader := c.leader()
		c.net.isolate(func(a, _ int) bool { return a == (leader+1)%5 })
		defer c.net.heal()
		if _, err := c.members[leader].ReadIndex(t.Context(), true); err != nil {
			t.Errorf("with four of five members: %v", err)
		}
		c.net.isolate(func(a, _ int) bool { return a == (leader+2)%5 })
		for _, node := range []int{leader, (leader + 3) % 5} {
			if entry, err := c.members[node].ReadIndex(t.Context(), true); err == nil {
				t.Errorf("three of five members confirm entry %d for node %d", entry, node)
			}
		}
	})
}
