package slowlink

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// piecesInFlight bounds the memory of one direction of a connection.
	piecesInFlight = 4096
	// readAhead is how long before the link is free a connection takes its next bytes, so that the link never idles.
	readAhead = 2 * turn
)

// A Dialer opens the far end of a connection.
type Dialer func(context.Context) (net.Conn, error)

// To returns a Dialer for a TCP address.
func To(address string) Dialer {
	return func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", address) }
}

// A connection is one pair of ends that a link carries.
type connection struct {
	link    *Link
	outward direction // of the bytes from the end that has opened it
	ctx     context.Context
	end     context.CancelFunc
	frozen  atomic.Bool
}

// A piece is bytes on their way. One without bytes is the end of the stream.
type piece struct {
	bytes   []byte
	arrives time.Time
}

// Relay carries each connection of a listener to the far end. It closes the listener and all connections when ctx ends, and
// returns then.
func (l *Link) Relay(ctx context.Context, listener net.Listener, dial Dialer) {
	acceptAll(ctx, listener, func(near net.Conn) { l.carry(ctx, up, near, dial) })
}

// acceptAll calls carry for each connection of a listener, until ctx ends and all calls have returned.
func acceptAll(ctx context.Context, listener net.Listener, carry func(net.Conn)) {
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	var carried sync.WaitGroup
	defer carried.Wait()
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		carried.Go(func() { carry(near) })
	}
}

// carry leads one connection to the far end, and returns when it is closed.
func (l *Link) carry(ctx context.Context, outward direction, near net.Conn, dial Dialer) {
	shrinkBuffer(near)
	c := l.newConnection(ctx)
	c.outward = outward
	far, err := c.open(ctx, dial)
	if err != nil {
		_ = near.Close()
		return
	}
	c.carry(near, far)
}

// Dial returns the near end of a new connection, in memory. It stays open after ctx has ended.
func (l *Link) Dial(ctx context.Context, dial Dialer) (net.Conn, error) {
	c := l.newConnection(context.WithoutCancel(ctx))
	far, err := c.open(ctx, dial)
	if err != nil {
		return nil, err
	}
	own, near := net.Pipe()
	go c.carry(near, far)
	return own, nil
}

func (l *Link) newConnection(ctx context.Context) *connection {
	c := &connection{link: l}
	c.ctx, c.end = context.WithCancel(ctx)
	return c
}

// open waits for one round trip, and dials.
func (c *connection) open(ctx context.Context, dial Dialer) (far net.Conn, err error) {
	if sleepUntil(ctx, time.Now().Add(c.link.add(c))) {
		far, err = dial(ctx)
	} else {
		err = ctx.Err()
	}
	if err != nil {
		c.end()
		c.link.remove(c)
		return nil, err
	}
	shrinkBuffer(far)
	return far, nil
}

// shrinkBuffer keeps a socket from taking megabytes that the link has not carried yet, which would hide the link from the sender.
func shrinkBuffer(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetReadBuffer(largestPiece)
	}
}

// carry copies both directions. The end of either one closes both, unless the connection is frozen.
func (c *connection) carry(near, far net.Conn) {
	defer c.link.remove(c)
	context.AfterFunc(c.ctx, func() {
		_ = near.Close()
		_ = far.Close()
	})
	var directions sync.WaitGroup
	directions.Go(func() { c.copy(c.outward, near, far) })
	directions.Go(func() { c.copy(c.outward.opposite(), far, near) })
	directions.Wait()
	c.end()
}

func (c *connection) copy(way direction, from, to net.Conn) {
	flying := make(chan piece, piecesInFlight)
	go c.take(way, from, flying)
	for p := range flying {
		if c.frozen.Load() || !sleepUntil(c.ctx, p.arrives) {
			continue
		}
		if len(p.bytes) == 0 {
			c.end()
		} else {
			_, _ = to.Write(p.bytes) // the other direction reports a closed end, after the bytes that came from it
		}
	}
}

// take reads from one end as fast as the link has room.
func (c *connection) take(way direction, from net.Conn, flying chan<- piece) {
	defer close(flying)
	buffer := make([]byte, largestPiece)
	for {
		n, err := from.Read(buffer[:c.link.pieceBytes()])
		if n > 0 && !c.frozen.Load() && c.ctx.Err() == nil {
			leaves, arrives := c.link.send(way, n)
			flying <- piece{bytes.Clone(buffer[:n]), arrives}
			sleepUntil(c.ctx, leaves.Add(-readAhead))
		}
		if err != nil {
			_, arrives := c.link.send(way, 0)
			flying <- piece{arrives: arrives}
			return
		}
	}
}

// sleepUntil reports whether the time came before ctx ended.
func sleepUntil(ctx context.Context, t time.Time) bool {
	if left := time.Until(t); left > 0 {
		timer := time.NewTimer(left)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
