package memnet

import (
	"bytes"
	"context"
	"net"
)

// A queuedConn takes all writes at once, as a kernel with large buffers does. A bubble needs that: the HTTP/2 client writes with
// a lock held, and time stands still while a goroutine waits for a lock.
type queuedConn struct {
	net.Conn
	queue  chan []byte
	closed context.Context
	close  context.CancelFunc
}

// WithSendQueue returns a connection whose writes do not wait for the reader.
func WithSendQueue(conn net.Conn) net.Conn {
	c := queuedConn{Conn: conn, queue: make(chan []byte, 4096)}
	c.closed, c.close = context.WithCancel(context.Background())
	go func() {
		for c.closed.Err() == nil {
			select {
			case b := <-c.queue:
				_, _ = conn.Write(b)
			case <-c.closed.Done():
			}
		}
	}()
	return c
}

func (c queuedConn) Write(b []byte) (int, error) {
	select {
	case c.queue <- bytes.Clone(b):
		return len(b), nil
	case <-c.closed.Done():
		return 0, net.ErrClosed
	}
}

func (c queuedConn) Close() error {
	c.close()
	return c.Conn.Close()
}
