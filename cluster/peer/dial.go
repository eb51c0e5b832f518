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

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// keepAlive makes TCP probe a connection that is idle for half a minute, so that routers remember it. A connection in use
// is found dead much earlier: see the package documentation.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 30 * time.Second, Interval: 10 * time.Second, Count: 3}

const (
	responseHeaderBytes = 16 << 10
	// dialsAtOnce limits the handshakes of a pool. Beyond [MaxHandshakes] of all members, the other port ends some.
	dialsAtOnce = 4
)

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

// dial opens an authenticated connection to a member, with one of the protocols. It returns an [*UnreachableError]
// on failure.
func (p *Port) dial(ctx context.Context, member string, protocols ...string) (net.Conn, error) {
	socket, err := p.connect(ctx, member, protocols...)
	if err != nil {
		return nil, &UnreachableError{member, err}
	}
	conn := p.carry(socket, socket.protocol)
	if isRaft(socket.protocol) {
		return &answerReader{Conn: conn, member: member, values: values{answers: true}, refused: p.excess}, nil
	}
	return conn, nil
}

// carry returns the connection that a protocol uses above TLS. Its deadlines move with its bytes. TLS lies below that
// count, so its padding is no progress.
func (p *Port) carry(secured net.Conn, protocol string) net.Conn {
	paced := transfer.NewConn(secured, transfer.PeerRate)
	if hasFrames(protocol) {
		return newFramed(paced, p.packer)
	}
	return paced
}

// HasFrames reports whether a stream that Raft has dialled leads to a member of a release after 1.1.1.
func HasFrames(stream net.Conn) bool {
	r, ok := stream.(*answerReader)
	if ok {
		_, ok = r.Conn.(*framed)
	}
	return ok
}

func (p *Port) connect(ctx context.Context, member string, protocols ...string) (*outgoing, error) {
	m, err := p.memberByName(member)
	if err != nil {
		return nil, err
	}
	if p.isClosed() {
		return nil, net.ErrClosed
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeWithin)
	defer cancel()
	raw, err := p.dialAddress(ctx, m.Address)
	if err != nil {
		return nil, err
	}
	transfer.LimitUnsent(raw)
	conn := tls.Client(raw, p.clientTLS(m, protocols...))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	c := newOutgoing(conn, p, member)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = raw.Close()
		return nil, net.ErrClosed
	}
	p.dialled[c] = struct{}{}
	return c, nil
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
	return s.port.dial(ctx, string(address), protocolFramedRaft, protocolRaft)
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

// pool returns a transport with at most so many connections to a member.
func (p *Port) pool(connections int) *http.Transport {
	dialling := make(chan struct{}, dialsAtOnce)
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return nil, fmt.Errorf("dial a member: %w", err)
			}
			select {
			case dialling <- struct{}{}:
				defer func() { <-dialling }()
			case <-ctx.Done():
				return nil, &UnreachableError{host, ctx.Err()}
			}
			return p.dial(ctx, host, protocolFramedCalls, protocolCalls)
		},
		MaxIdleConnsPerHost:    connections,
		MaxConnsPerHost:        connections,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: responseHeaderBytes,
		DisableCompression:     true,
	}
}
