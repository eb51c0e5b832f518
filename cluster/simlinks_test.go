package cluster

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// A slow link carries the connections that are opened after it is laid. So lay it before the nodes start, with the zero
// shape if need be, and change it later with Set. Writes still never block: the sender sees the link as through a relay
// with a large buffer.

// between lays a link between two nodes, for the connections that either one opens. Up is the direction from a to b.
func (n *simNet) between(a, b int, link *slowlink.Link) *slowlink.Link {
	n.change(func() {
		n.links[a][b].slow, n.links[a][b].up = link, true
		n.links[b][a].slow, n.links[b][a].up = link, false
	})
	return link
}

// line lays one link between a node and all others. Up is what the node sends.
func (n *simNet) line(node int, shape slowlink.Shape) *slowlink.Link {
	link := slowlink.New(shape)
	for other := range n.links {
		if other != node {
			n.between(node, other, link)
		}
	}
	return link
}

// spread lays a link of its own between each two of the first nodes.
func (n *simNet) spread(nodes int, shape slowlink.Shape) (links []*slowlink.Link) {
	for a := range nodes {
		for b := range a {
			links = append(links, n.between(a, b, slowlink.New(shape)))
		}
	}
	return links
}

// defaultRaft gives a node in memory the timing of a real one.
func defaultRaft(c *Config) { c.RaftTimeout = 0 }

// connectThroughLink connects two nodes, through their slow link if they have one.
func (n *simNet) connectThroughLink(ctx context.Context, from, to int) (net.Conn, error) {
	n.mu.Lock()
	l := n.links[from][to]
	n.mu.Unlock()
	if l.slow == nil {
		return n.connect(from, to)
	}
	own, dialling := n.pair(from, from)
	var listening net.Conn
	end, err := l.slow.Dial(ctx, func(context.Context) (_ net.Conn, err error) {
		if listening, err = n.connect(from, to); l.up {
			return listening, err
		}
		return dialling, err
	})
	switch {
	case err != nil:
		_ = own.Close()
		_ = dialling.Close()
		return nil, err
	case l.up:
		splice(end, dialling)
	default:
		splice(end, listening)
	}
	return own, nil
}

// splice copies between two connections until one of them ends.
func splice(a, b net.Conn) {
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go forward(a, b)
	go forward(b, a)
}

func TestAWriteTakesOneRoundTripAtTheLeaderAndTwoAtAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 250 * time.Millisecond
		c := newCommitteeOfSlowBlocks(t, 3, defaultRaft)
		c.net.spread(3, slowlink.Shape{RoundTrip: roundTrip})
		c.startAll()
		leader := c.leader()
		for node, trips := range map[int]time.Duration{leader: 1, c.other(leader): 2} {
			fastest := time.Hour
			for range 8 {
				began := time.Now()
				c.must(node, c.deposit(began.String()))
				fastest = min(fastest, time.Since(began))
			}
			if fastest.Round(roundTrip) != trips*roundTrip {
				t.Errorf("a write took %v, want %d round trips", fastest, trips)
			}
		}
	})
}
