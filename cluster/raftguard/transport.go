package raftguard

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/peer"
)

// A Transport carries Raft's messages during one run of Raft. The library's own transport does not report who
// has sent a message. So a Transport has one of them for each member that sends messages to this node, and one
// that sends this node's messages.
type Transport struct {
	*raft.NetworkTransport // sends
	guard                  *Guard
	config                 raft.NetworkTransportConfig
	heartbeats             *heartbeats
	messages               chan raft.RPC
	stopping               chan struct{} // closed before Raft stops
	closed                 chan struct{} // closed after Raft has stopped
	stopOnce, closeOnce    sync.Once

	confirming atomic.Bool   // see confirmAgain
	committed  atomic.Uint64 // see Announce

	mu        sync.Mutex
	heartbeat func(raft.RPC)
	preVotes  preVotes
	arriving  *arrival // the latest snapshot
	pipelines map[*pipeline]struct{}
	receivers map[string]*raft.NetworkTransport // by member
}

var (
	_ raft.WithPreVote = (*Transport)(nil) // without it, Raft would not use pre-votes
	_ raft.WithClose   = (*Transport)(nil)
)

// Transport returns a transport over a stream layer of the peer port.
func (g *Guard) Transport(c raft.NetworkTransportConfig) *Transport {
	t := &Transport{
		guard: g, config: c, messages: make(chan raft.RPC), stopping: make(chan struct{}), closed: make(chan struct{}),
		pipelines: map[*pipeline]struct{}{}, receivers: map[string]*raft.NetworkTransport{},
	}
	t.heartbeats = newHeartbeats(c)
	sending := c
	sending.Stream = newInbox(c.Stream)
	sending.MaxRPCsInFlight = pipelineBuffer // each pipeline has a window of its own
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&sending)
	go t.accept()
	return t
}

// accept passes each connection to the transport of the member that opened it.
func (t *Transport) accept() {
	inboxes := map[string]*inbox{}
	for {
		conn, err := t.config.Stream.Accept()
		if err != nil {
			return // the stream layer is closed
		}
		from := conn.(*peer.Conn).Peer
		in := inboxes[from]
		if in == nil {
			in = newInbox(t.config.Stream)
			inboxes[from] = in
			go t.receive(from, in)
		}
		select {
		case in.conns <- conn:
		case <-t.closed:
			_ = conn.Close()
			return
		}
	}
}

// An inbox is a stream layer that accepts only the connections that it is given.
type inbox struct {
	raft.StreamLayer
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newInbox(s raft.StreamLayer) *inbox {
	return &inbox{StreamLayer: s, conns: make(chan net.Conn), done: make(chan struct{})}
}

// Accept implements net.Listener.
func (i *inbox) Accept() (net.Conn, error) {
	select {
	case c := <-i.conns:
		return c, nil
	case <-i.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It does not close the stream layer below.
func (i *inbox) Close() error {
	i.once.Do(func() { close(i.done) })
	return nil
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.messages }

// SetHeartbeatHandler implements raft.Transport.
func (t *Transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heartbeat = handle
}

func (t *Transport) heartbeatHandler() func(raft.RPC) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.heartbeat
}

// Stop ends elections under way, which would otherwise delay the end of Raft.
func (t *Transport) Stop() { t.stopOnce.Do(func() { close(t.stopping) }) }

// Close implements raft.WithClose. Raft calls it when it has stopped. It also closes pooled connections.
func (t *Transport) Close() error {
	t.Stop()
	t.closeOnce.Do(func() { close(t.closed) })
	err := errors.Join(t.config.Stream.Close(), t.NetworkTransport.Close(), t.heartbeats.sender.Close())
	t.CloseStreams()
	t.mu.Lock()
	unfinished := t.arriving
	t.mu.Unlock()
	t.discard(unfinished)
	return err
}
