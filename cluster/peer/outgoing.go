package peer

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// ErrDropped is the error of a connection that the port has closed, because another one to that member was dead.
// A new connection may work.
var ErrDropped = errors.New("the connection was silent, like another one to this member that is dead")

// longRequest is the length from which silence after a request does not show a dead connection. A member of release
// 1.1.1 or earlier sends no receipts.
const longRequest = 64 << 10

// An outgoing connection is one that this node opened to a member.
type outgoing struct {
	net.Conn // of TLS
	raw      net.Conn
	port     *Port
	member   string
	protocol string

	mu       sync.Mutex
	lastRead time.Time
	waits    time.Time // since the first write after the last read
	written  int       // bytes since the last read
	dropped  bool
}

func newOutgoing(conn *tls.Conn, p *Port, member string) *outgoing {
	return &outgoing{
		Conn: conn, raw: conn.NetConn(), port: p, member: member, protocol: conn.ConnectionState().NegotiatedProtocol, lastRead: time.Now(),
	}
}

// Read implements net.Conn.
func (c *outgoing) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.mu.Lock()
		c.lastRead = time.Now()
		c.written = 0
		c.mu.Unlock()
	}
	return n, c.failed(err)
}

// Write implements net.Conn.
func (c *outgoing) Write(b []byte) (int, error) {
	c.mu.Lock()
	if c.written == 0 {
		c.waits = time.Now()
	}
	c.written += len(b)
	c.mu.Unlock()
	n, err := c.Conn.Write(b)
	return n, c.failed(err)
}

// failed returns the error to report. After a timeout it drops the other silent connections to the member.
func (c *outgoing) failed(err error) error {
	if err == nil {
		return nil
	}
	c.mu.Lock()
	dropped := c.dropped
	began := c.lastRead
	if c.written > 0 {
		began = c.waits
	}
	c.mu.Unlock()
	if dropped {
		return ErrDropped
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.port.dropSilent(c, began)
	}
	return err
}

// silentSince reports whether nothing has arrived after a time.
func (c *outgoing) silentSince(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.lastRead.After(t)
}

// dropIfSilent closes the connection if nothing has arrived after a time.
func (c *outgoing) dropIfSilent(since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.lastRead.After(since) && c.written < longRequest {
		c.dropped = true
		_ = c.raw.Close()
	}
}

// dropSilent follows a connection that has waited in vain since a time. A router that forgets one connection forgets them
// all, and each would cost its own timeout. So it closes the others that were silent for the second half of that wait.
func (p *Port) dropSilent(dead *outgoing, began time.Time) {
	since := began.Add(time.Since(began) / 2)
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.dialled {
		if c != dead && c.member == dead.member {
			c.dropIfSilent(since)
		}
	}
}

// Close ends the connection.
func (c *outgoing) Close() error {
	c.port.mu.Lock()
	delete(c.port.dialled, c)
	c.port.mu.Unlock()
	return c.Conn.Close()
}
