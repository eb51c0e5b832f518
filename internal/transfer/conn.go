package transfer

import (
	"errors"
	"net"
	"sync"
	"time"
)

// Step is the most that one write passes on before its progress counts.
const Step = 16 << 10

// A Conn is a connection whose deadlines move with its bytes. The time up to a deadline that is set becomes the patience
// of an [Allowance]. Bytes in either direction count for both deadlines, since an answer cannot come before its request
// has left. Above TLS it sees only whole records, so the patience must be enough for one at the least rate.
type Conn struct {
	net.Conn
	rate int

	mu          sync.Mutex
	read, write *Allowance // nil without a deadline
}

// NewConn returns a connection with a least rate. It calls [LimitUnsent].
func NewConn(conn net.Conn, rate int) *Conn {
	LimitUnsent(conn)
	return &Conn{Conn: conn, rate: rate}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.Moved(n)
	return n, err
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		step := len(p) - written
		if step >= 2*Step { // a TLS record is a little longer than a step, and stays whole
			step = Step
		}
		var n int
		n, err = c.Conn.Write(p[written : written+step])
		written += n
		c.Moved(n)
	}
	return written, err
}

// Moved extends the deadlines that have not passed. Reads and writes call it; so may a protocol in which the peer confirms
// bytes. A connection that cannot set its deadlines fails at its next use.
func (c *Conn) Moved(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n == 0 || c.read == nil && c.write == nil {
		return
	}
	now := time.Now()
	if c.read != nil && now.Before(c.read.Deadline()) {
		_ = c.Conn.SetReadDeadline(c.read.Moved(n, now))
	}
	if c.write != nil && now.Before(c.write.Deadline()) {
		_ = c.Conn.SetWriteDeadline(c.write.Moved(n, now))
	}
}

func (c *Conn) allowanceUntil(deadline time.Time) *Allowance {
	if deadline.IsZero() {
		return nil
	}
	now := time.Now()
	a := Pace{Patience: deadline.Sub(now), Rate: c.rate}.Begin(now)
	return &a
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read = c.allowanceUntil(t)
	return c.Conn.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.write = c.allowanceUntil(t)
	return c.Conn.SetWriteDeadline(t)
}
