package peer

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A Conn is a connection that a member opened to this node.
type Conn struct {
	net.Conn
	Peer string // name of the member
	port *Port
	once sync.Once

	raw      net.Conn
	protocol string
	lastRead atomic.Int64 // in Unix nanoseconds
	calls    atomic.Int64 // under way, if the port shares connections
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.lastRead.Store(time.Now().UnixNano())
	}
	return n, err
}

func (c *Conn) silentFor() time.Duration { return time.Since(time.Unix(0, c.lastRead.Load())) }

// Close ends the connection. It no longer counts towards the port's limits.
func (c *Conn) Close() error {
	c.once.Do(func() { c.port.remove(c) })
	return c.Conn.Close()
}

type callerKey struct{}

// WithCaller adds the calling member to a request's context. It is the ConnContext of
// an http.Server that serves [Port.Calls].
func WithCaller(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(*Conn); ok {
		return context.WithValue(ctx, callerKey{}, c)
	}
	return ctx
}

// Caller returns the name of the member that sent the request of this context. It
// returns "" for any other context.
func Caller(ctx context.Context) string {
	if c := connOf(ctx); c != nil {
		return c.Peer
	}
	return ""
}

func connOf(ctx context.Context) *Conn {
	c, _ := ctx.Value(callerKey{}).(*Conn)
	return c
}

// A queue is the net.Listener of one protocol. It passes on the connections that the
// port admitted.
type queue struct {
	self  string
	conns chan *Conn
	done  chan struct{}
	once  sync.Once
}

func newQueue(self string) *queue {
	return &queue{self: self, conns: make(chan *Conn), done: make(chan struct{})}
}

// deliver waits until the connection is accepted, and reports whether it was. The
// caller holds a handshake slot meanwhile, so connections that no server accepts cannot
// pile up.
func (q *queue) deliver(c *Conn) bool {
	select {
	case q.conns <- c:
		return true
	case <-q.done:
		return false
	}
}

// Accept implements net.Listener.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It does not close the port's own listener.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.done) })
	return nil
}

// Addr implements net.Listener. It returns the node's name, which is the node's address
// among its peers.
func (q *queue) Addr() net.Addr { return name(q.self) }

// name is a node's name as a network address.
type name string

// Network implements net.Addr.
func (name) Network() string { return "tallyvault" }

// String implements net.Addr.
func (n name) String() string { return string(n) }
