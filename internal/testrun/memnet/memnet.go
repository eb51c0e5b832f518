// Package memnet is a network in memory, for servers and clients in a synctest bubble.
// The time of a bubble does not pass while a goroutine waits for a real socket.
package memnet

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
)

// A connection holds so many unread writes of up to chunkBytes in each direction.
const (
	queuedChunks = 256
	chunkBytes   = 16 << 10
)

// Network connects its listeners with their clients. The zero value is an empty network.
type Network struct {
	mu        sync.Mutex
	lastPort  int
	listeners sync.Map // address → *Listener
}

// Listener accepts the connections to one address, and dials the others of its network.
type Listener struct {
	*Network
	address  net.Addr
	arriving chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

func (n *Network) newAddress() net.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastPort++
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: n.lastPort}
}

// Listen returns a listener with a new address.
func (n *Network) Listen() *Listener {
	l := &Listener{Network: n, address: n.newAddress(), arriving: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	n.listeners.Store(l.address.String(), l)
	return l
}

// DialInMemory connects to a listener.
func (n *Network) DialInMemory(ctx context.Context, address string) (net.Conn, error) {
	refused := fmt.Errorf("dial %s in memory: %w", address, syscall.ECONNREFUSED)
	found, ok := n.listeners.Load(address)
	if !ok {
		return nil, refused
	}
	l, from := found.(*Listener), n.newAddress()
	client, near := net.Pipe()
	server, far := net.Pipe()
	select {
	case l.arriving <- conn{server, l.address, from}:
		go carry(near, far)
		go carry(far, near)
		return conn{client, from, l.address}, nil
	case <-l.open.Done():
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// carry copies one direction of a connection. It buffers as a socket does, because both ends of TLS may write at once.
func carry(from, to net.Conn) {
	queue := make(chan []byte, queuedChunks)
	go func() {
		defer close(queue)
		chunk := make([]byte, chunkBytes)
		for {
			n, err := from.Read(chunk)
			if err != nil {
				return
			}
			queue <- bytes.Clone(chunk[:n])
		}
	}()
	for chunk := range queue {
		_, _ = to.Write(chunk) // bytes for a closed end are lost
	}
	to.Close()
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.arriving:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.close()
	return nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.address }

// conn is one end of a connection, with addresses like those of TCP.
type conn struct {
	net.Conn
	local, remote net.Addr
}

func (c conn) LocalAddr() net.Addr  { return c.local }
func (c conn) RemoteAddr() net.Addr { return c.remote }
