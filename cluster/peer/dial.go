package peer

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// keepAlive makes TCP probe an idle connection every five seconds, and end it after
// three unanswered probes.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3}

// An UnreachableError means that no connection to a member could be opened, so nothing
// was sent to it.
type UnreachableError struct {
	Member string
	Err    error
}

func (e *UnreachableError) Error() string { return "reach " + e.Member + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Err }

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: keepAlive}
	return dialer.DialContext(ctx, "tcp", address)
}

// dial opens an authenticated connection to a member. It returns an [*UnreachableError]
// on failure.
func (p *Port) dial(ctx context.Context, member, protocol string) (net.Conn, error) {
	conn, err := p.connect(ctx, member, protocol)
	if err != nil {
		return nil, &UnreachableError{member, err}
	}
	if protocol == protocolRaft {
		return &answerReader{Conn: conn, member: member, values: values{answers: true}, refused: p.excess}, nil
	}
	return conn, nil
}

func (p *Port) connect(ctx context.Context, member, protocol string) (net.Conn, error) {
	m, err := p.memberByName(member)
	if err != nil {
		return nil, err
	}
	if p.isClosed() {
		return nil, net.ErrClosed
	}
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	raw, err := p.dialAddress(ctx, m.Address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, p.clientTLS(m, protocol))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	c := &outgoing{conn, p}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = raw.Close()
		return nil, net.ErrClosed
	}
	p.dialled[c] = struct{}{}
	return c, nil
}

// An outgoing connection is one that this node opened to a member.
type outgoing struct {
	*tls.Conn
	port *Port
}

// Close ends the connection.
func (c *outgoing) Close() error {
	c.port.mu.Lock()
	delete(c.port.dialled, c)
	c.port.mu.Unlock()
	return c.Conn.Close()
}

// A raftStream connects one Raft transport to the port.
type raftStream struct {
	*queue
	port   *Port
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (s *raftStream) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.done:
	case <-s.closed:
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (s *raftStream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

// Dial implements raft.StreamLayer. Raft's address of a server is the member's name.
func (s *raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return s.port.dial(ctx, string(address), protocolRaft)
}

// Raft returns a stream layer for a Raft transport. Closing the layer leaves the port
// open, so that a later layer can replace it. The port refuses Raft's streams until the
// first call: a node may need calls to its peers before it starts Raft, and until then
// no transport would accept the streams.
func (p *Port) Raft() raft.StreamLayer {
	p.raftReady.Store(true)
	return &raftStream{queue: p.raft, port: p, closed: make(chan struct{})}
}

// Calls returns the listener for the HTTP server of calls between nodes.
func (p *Port) Calls() net.Listener { return p.calls }

// Transport returns an HTTP transport for calls to members. The host of a URL is the
// member's name. The scheme is http, since the dialled connection is encrypted already.
func (p *Port) Transport() *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return nil, fmt.Errorf("dial a member: %w", err)
			}
			return p.dial(ctx, host, protocolCalls)
		},
		MaxIdleConnsPerHost:    16,
		MaxConnsPerHost:        MaxPerMember / 2,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 16 << 10,
		DisableCompression:     true,
	}
}
