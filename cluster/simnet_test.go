package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
)

// A simNet is a network in memory. Everything above it is our own code under test: the
// peer port with its TLS, Raft's transport and the calls between nodes.
//
// It behaves like TCP in a failing network. A cut link loses nothing: it holds its data
// until it is repaired, and by then a connection across it may be dead. Each direction of
// a link is cut and delayed separately. Writes never block, because a blocked writer
// would hold locks, and a bubble's time stops while any goroutine waits for a lock.
type simNet struct {
	changed signal // fires when a link, a listener or a node's power has changed

	mu        sync.Mutex
	listeners []*simListener // by node, nil while its process does not run
	off       []bool         // nodes without power: they neither answer nor refuse connections
	links     [][]simLink    // from, to
	conns     map[*simConn]struct{}
}

// simDelay is the delay of every link, as between two ends of a city.
const simDelay = 2 * time.Millisecond

type simLink struct {
	down  bool
	wall  simWall // for connections that are dialled in this direction
	delay time.Duration
	slow  *slowlink.Link // carries new connections, and replaces the delay; see simlinks_test.go
	up    bool           // this direction is the slow link's Up
}

// A simWall is a firewall. It stops the connections that one node dials, and not those that the other one dials.
type simWall int

const (
	wallOpen simWall = iota
	wallRejects
	wallDrops
)

// block sets the firewall for the calls of one node to another.
func (n *simNet) block(from, to int, wall simWall) {
	if from == to {
		return
	}
	n.change(func() { n.links[from][to].wall = wall })
	for _, c := range n.connections(func(c *simConn) bool { return wall == wallRejects && c.in.dialler == from && c.in.listener == to }) {
		c.reset()
	}
}

func (n *simNet) wall(from, to int) simWall {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[from][to].wall
}

func newSimNet(nodes int) *simNet {
	n := &simNet{listeners: make([]*simListener, nodes), off: make([]bool, nodes), conns: map[*simConn]struct{}{}}
	for range nodes {
		n.links = append(n.links, make([]simLink, nodes))
	}
	n.heal()
	return n
}

// change changes links or power, and wakes all goroutines that wait for such a change.
func (n *simNet) change(f func()) {
	n.mu.Lock()
	f()
	waiting := make([]*simConn, 0, len(n.conns))
	for c := range n.conns {
		waiting = append(waiting, c)
	}
	n.mu.Unlock()
	n.changed.fire()
	for _, c := range waiting {
		c.in.changed.fire()
	}
}

// delay returns the delay from one node to the other, and whether they are connected.
func (n *simNet) delay(from, to int) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[from][to]
	if l.slow != nil || from == to {
		l.delay = 0
	}
	return l.delay, !l.down && !n.off[from] && !n.off[to]
}

// reset breaks all connections of a node, as the kernel does when a process has died or
// when a restarted machine no longer knows them.
func (n *simNet) reset(node int) {
	for _, c := range n.connections(func(c *simConn) bool { return c.local == node || c.remote == node }) {
		c.reset()
	}
}

// cut blocks one direction of a link; heal repairs all links.
func (n *simNet) cut(from, to int) { n.change(func() { n.links[from][to].down = true }) }

func (n *simNet) heal() {
	n.change(func() {
		for _, row := range n.links {
			for to := range row {
				row[to].down, row[to].wall, row[to].delay = false, wallOpen, simDelay
			}
		}
	})
}

// isolate cuts all links between pairs of nodes for which apart returns true.
func (n *simNet) isolate(apart func(a, b int) bool) {
	n.change(func() {
		for from, row := range n.links {
			for to := range row {
				row[to].down = row[to].down || apart(from, to) || apart(to, from)
			}
		}
	})
}

// connected reports whether two nodes are connected in both directions.
func (n *simNet) connected(a, b int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := func(l simLink) bool { return !l.down && l.wall == wallOpen }
	return !n.off[a] && !n.off[b] && open(n.links[a][b]) && open(n.links[b][a])
}

func (n *simNet) connections(which func(*simConn) bool) []*simConn {
	n.mu.Lock()
	defer n.mu.Unlock()
	var list []*simConn
	for c := range n.conns {
		if which(c) {
			list = append(list, c)
		}
	}
	return list
}

// listen returns the listener of a node's peer port.
func (n *simNet) listen(node int) net.Listener {
	l := &simListener{net: n, node: node, conns: make(chan *simConn, 64), done: make(chan struct{})}
	n.change(func() { n.listeners[node] = l })
	return l
}

// dialer returns the function by which a node connects to the address of another.
func (n *simNet) dialer(from int) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		return n.dial(ctx, from, int(address[len("node-")]-'a'))
	}
}

// dial connects two nodes as soon as the links between them allow it.
func (n *simNet) dial(ctx context.Context, from, to int) (net.Conn, error) {
	for {
		changed := n.changed.next()
		forth, out := n.delay(from, to)
		back, in := n.delay(to, from)
		if out && in && n.wall(from, to) != wallDrops {
			if late := forth + back; late > 0 && !pause(ctx, late) {
				return nil, ctx.Err()
			}
			return n.connectThroughLink(ctx, from, to)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-changed:
		}
	}
}

func (n *simNet) connect(from, to int) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[to]
	n.mu.Unlock()
	if l == nil || n.wall(from, to) == wallRejects {
		return nil, syscall.ECONNREFUSED
	}
	here, there := n.pair(from, to)
	select {
	case l.conns <- there:
		return here, nil
	case <-l.done:
		here.reset()
		return nil, syscall.ECONNREFUSED
	}
}

// pair returns the two ends of a new connection.
func (n *simNet) pair(from, to int) (here, there *simConn) {
	a := &simPipe{net: n, from: from, to: to, dialler: from, listener: to}
	b := &simPipe{net: n, from: to, to: from, dialler: from, listener: to}
	here, there = &simConn{local: from, remote: to, in: b, out: a}, &simConn{local: to, remote: from, in: a, out: b}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns[here], n.conns[there] = struct{}{}, struct{}{}
	return here, there
}

type simListener struct {
	net   *simNet
	node  int
	conns chan *simConn
	once  sync.Once
	done  chan struct{}
}

func (l *simListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *simListener) Close() error {
	l.once.Do(func() {
		close(l.done)
		l.net.change(func() {
			if l.net.listeners[l.node] == l {
				l.net.listeners[l.node] = nil
			}
		})
		for {
			select {
			case c := <-l.conns:
				c.reset()
			default:
				return
			}
		}
	})
	return nil
}

func (l *simListener) Addr() net.Addr { return simAddr(l.node) }

type simAddr int

func (simAddr) Network() string  { return "memory" }
func (a simAddr) String() string { return fmt.Sprintf("node-%c:1", 'a'+int(a)) }

// A simPipe is one direction of a connection.
type simPipe struct {
	net      *simNet
	from, to int
	changed  signal

	dialler, listener int // of the connection

	mu       sync.Mutex
	segments []simSegment
	err      error // error for the reader after the last segment
	broken   bool  // data in transit is lost too
	deadline time.Time
}

type simSegment struct {
	data []byte
	at   time.Time // when it arrives
}

// maxHeld limits the data that a cut link holds. More means that the sender never checks
// its connection.
const maxHeld = 256 << 20

func (p *simPipe) write(b []byte) (int, error) {
	delay, _ := p.net.delay(p.from, p.to)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return 0, syscall.EPIPE
	}
	at := time.Now().Add(delay)
	held := 0
	for _, s := range p.segments {
		held += len(s.data)
		if s.at.After(at) {
			at = s.at
		}
	}
	if held+len(b) > maxHeld {
		return 0, errors.New("too much is under way")
	}
	p.segments = append(p.segments, simSegment{append([]byte(nil), b...), at})
	p.changed.fire()
	return len(b), nil
}

// readArrived reads the data that has arrived. If there is none, it returns the time
// until the next segment arrives, or 0 if that is unknown.
func (p *simPipe) readArrived(b []byte) (n int, err error, wait time.Duration) {
	_, passes := p.net.delay(p.from, p.to)
	passes = passes && p.net.wall(p.dialler, p.listener) != wallDrops
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	switch {
	case p.broken:
		return 0, syscall.ECONNRESET, 0
	case !p.deadline.IsZero() && !now.Before(p.deadline):
		return 0, os.ErrDeadlineExceeded, 0
	case passes && len(p.segments) > 0 && !p.segments[0].at.After(now):
		n = copy(b, p.segments[0].data)
		if p.segments[0].data = p.segments[0].data[n:]; len(p.segments[0].data) == 0 {
			p.segments[0].data = nil
			p.segments = p.segments[1:]
		}
		return n, nil, 0
	case passes && len(p.segments) > 0:
		wait = p.segments[0].at.Sub(now)
	case passes && p.err != nil:
		return 0, p.err, 0
	}
	if !p.deadline.IsZero() && (wait == 0 || p.deadline.Sub(now) < wait) {
		wait = p.deadline.Sub(now)
	}
	return 0, nil, wait
}

func (p *simPipe) read(b []byte) (int, error) {
	for {
		changed := p.changed.next()
		n, err, wait := p.readArrived(b)
		if n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
		if wait == 0 {
			<-changed
			continue
		}
		timer := time.NewTimer(wait)
		select {
		case <-changed:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// close accepts no more data. A broken pipe also loses the data in transit.
func (p *simPipe) close(err error, broken bool) {
	p.mu.Lock()
	if p.err == nil {
		p.err = err
	}
	p.broken = p.broken || broken
	p.mu.Unlock()
	p.changed.fire()
}

type simConn struct {
	local, remote int
	in, out       *simPipe
}

func (c *simConn) Read(b []byte) (int, error)  { return c.in.read(b) }
func (c *simConn) Write(b []byte) (int, error) { return c.out.write(b) }

func (c *simConn) Close() error {
	c.out.close(io.EOF, false)
	c.in.close(net.ErrClosed, true)
	n := c.out.net
	n.mu.Lock()
	delete(n.conns, c)
	n.mu.Unlock()
	return nil
}

// reset breaks both directions at once.
func (c *simConn) reset() {
	c.out.close(syscall.ECONNRESET, true)
	c.in.close(syscall.ECONNRESET, true)
}

func (c *simConn) LocalAddr() net.Addr  { return simAddr(c.local) }
func (c *simConn) RemoteAddr() net.Addr { return simAddr(c.remote) }

func (c *simConn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

func (c *simConn) SetReadDeadline(t time.Time) error {
	c.in.mu.Lock()
	same := c.in.deadline.Equal(t)
	c.in.deadline = t
	c.in.mu.Unlock()
	if !same {
		c.in.changed.fire()
	}
	return nil
}

// SetWriteDeadline implements net.Conn; writes never block.
func (c *simConn) SetWriteDeadline(time.Time) error { return nil }
