package cluster

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// errHeld ends Raft's attempts to connect before the node's directory is confirmed.
var errHeld = errors.New("this node does not take part yet")

// A raftHold keeps Raft from sending and receiving until enough peers have confirmed the node's directory.
type raftHold struct {
	needed   int
	released chan struct{}

	mu        sync.Mutex
	confirmed map[string]bool
}

func newRaftHold(faulty int) *raftHold {
	return &raftHold{needed: faulty + 1, released: make(chan struct{}), confirmed: map[string]bool{}}
}

// confirm counts the confirmation of a peer. It returns true for the one that releases Raft.
func (h *raftHold) confirm(peer string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.confirmed[peer] {
		return false
	}
	h.confirmed[peer] = true
	if len(h.confirmed) != h.needed {
		return false
	}
	close(h.released)
	return true
}

// stream returns a stream layer that begins to work when the hold is released.
func (h *raftHold) stream(s raft.StreamLayer) raft.StreamLayer {
	return &heldStream{StreamLayer: s, hold: h, closed: make(chan struct{})}
}

type heldStream struct {
	raft.StreamLayer
	hold   *raftHold
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (s *heldStream) Accept() (net.Conn, error) {
	select {
	case <-s.hold.released:
		return s.StreamLayer.Accept()
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer.
func (s *heldStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	select {
	case <-s.hold.released:
		return s.StreamLayer.Dial(address, timeout)
	default:
		return nil, errHeld
	}
}

// Close implements net.Listener.
func (s *heldStream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return s.StreamLayer.Close()
}
