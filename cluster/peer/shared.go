package peer

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxSharedCalls limits the calls that are under way on one shared connection. More calls wait.
	maxSharedCalls = 1_024
	// firstSharedCalls is the limit that package http assumes until the other side has stated its own.
	firstSharedCalls = 100
	// maxSharedPerMember limits the shared connections of a member, which needs two. One more ends the quietest.
	maxSharedPerMember = 4
	// A shared connection with a call gets a probe after quietFor without a byte. It is dead after probeFor more.
	quietFor = 2 * time.Second
	probeFor = 4 * time.Second
	// flushFor is the time in which the server writes the end of an answer.
	flushFor = 20 * time.Millisecond
)

var errUnshared = errors.New("the member shares no connections")

// Share lets members send many calls over one connection, with HTTP/2. Call it before Run, with the server of [Port.Calls].
func (p *Port) Share(server *http.Server) {
	p.shares.Store(true)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true) // the port has encrypted it
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxSharedCalls, MaxReadFrameSize: 16 << 10}
	handler := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c := connOf(r.Context()); c != nil && r.ProtoMajor > 1 {
			if c.protocol != protocolShared {
				_ = c.Close() // it would evade maxSharedPerMember
				return
			}
			c.calls.Add(1)
			defer c.calls.Add(-1)
		}
		handler.ServeHTTP(w, r)
	})
	server.RegisterOnShutdown(func() {
		for _, c := range p.connections() {
			if c.protocol == protocolShared {
				go c.closeAfterCalls()
			}
		}
	})
}

// closeAfterCalls closes a shared connection once its last answer has left. Package http would wait a second more.
func (c *Conn) closeAfterCalls() {
	for idle := false; !idle; {
		idle = c.calls.Load() == 0
		select {
		case <-c.port.lifetime.Done():
			return
		case <-time.After(flushFor):
		}
		idle = idle && c.calls.Load() == 0
	}
	_ = c.Close()
}

// mayShare reports whether a shared connection to a member is worth a try.
func (p *Port) mayShare(member string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !time.Now().Before(p.unshared[member])
}

// A sharedSlot holds one shared connection to a member, and replaces it when it has ended.
type sharedSlot struct {
	port   *Port
	member string

	mu      sync.Mutex
	current *sharedConn
}

// A sharedConn is a connection with HTTP/2, or the attempt to open one.
type sharedConn struct {
	opened chan struct{} // closed when the other fields are set
	err    error
	socket *outgoing
	calls  *http.ClientConn

	waiting atomic.Int64 // calls whose answer has not begun
	watched atomic.Bool  // a check for silence is due
}

// send makes a call, on a new connection if the present one has ended.
func (s *sharedSlot) send(request *http.Request) (*http.Response, error) {
	var ended *sharedConn
	for range 2 {
		c := s.replace(ended)
		select {
		case <-c.opened:
		case <-request.Context().Done():
			return nil, &UnreachableError{s.member, request.Context().Err()}
		}
		if c.err != nil {
			return nil, c.err
		}
		if c.takesCall() {
			c.waiting.Add(1)
			defer c.waiting.Add(-1)
			c.watch()
			return c.calls.RoundTrip(request)
		}
		ended = c
	}
	return nil, &UnreachableError{s.member, errors.New("it has closed a new connection")}
}

// replace returns the present connection. It begins to open another if there is none, or only the one that has ended.
func (s *sharedSlot) replace(ended *sharedConn) *sharedConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == ended || s.current == nil {
		s.current = &sharedConn{opened: make(chan struct{})}
		go s.open(s.current)
	}
	return s.current
}

// open does not end with the call that has started it: on a long link the next call needs the connection.
func (s *sharedSlot) open(c *sharedConn) {
	defer close(c.opened)
	if c.err = c.connect(s.port, s.member); c.err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.current = nil
	}
}

func (c *sharedConn) connect(p *Port, member string) (err error) {
	if c.socket, err = p.connect(p.lifetime, member, protocolShared, protocolFramedCalls, protocolCalls); err != nil {
		return &UnreachableError{member, err}
	}
	if c.socket.protocol != protocolShared {
		_ = c.socket.Close()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.unshared[member] = time.Now().Add(recheckSharing)
		return errUnshared
	}
	settings := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return p.carry(c.socket, protocolShared), nil },
		Protocols:              new(http.Protocols),
		HTTP2:                  &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerStream: 256 << 10},
		MaxResponseHeaderBytes: responseHeaderBytes,
		DisableCompression:     true,
	}
	settings.Protocols.SetUnencryptedHTTP2(true)
	if c.calls, err = settings.NewClientConn(p.lifetime, "http", net.JoinHostPort(member, "80")); err != nil {
		_ = c.socket.Close()
		return &UnreachableError{member, err}
	}
	return nil
}

// takesCall reports whether the connection is neither closed nor closing. On a full one the call waits.
func (c *sharedConn) takesCall() bool {
	if c.calls.Err() != nil {
		return false
	}
	return c.calls.Reserve() == nil || c.calls.InFlight() >= firstSharedCalls
}

// watch ends the connection if it stays silent while calls wait. One without such calls costs no traffic.
func (c *sharedConn) watch() {
	if !c.watched.CompareAndSwap(false, true) {
		return
	}
	began := time.Now()
	time.AfterFunc(quietFor, func() {
		if c.socket.silentSince(began) && !c.answersProbe(began) {
			c.socket.port.dropSilent(c.socket, began)
			_ = c.socket.raw.Close()
			return
		}
		c.watched.Store(false)
		if c.waiting.Load() > 0 {
			c.watch()
		}
	})
}

// answersProbe sends a request that every server of package http answers by itself. It reports whether anything arrives.
// A connection that is closed has no need of an answer.
func (c *sharedConn) answersProbe(silentSince time.Time) bool {
	ctx, cancel := context.WithTimeout(c.socket.port.lifetime, probeFor)
	defer cancel()
	probe := &http.Request{Method: http.MethodOptions, URL: &url.URL{Scheme: "http", Host: c.socket.member, Path: "*"}, Header: http.Header{}}
	response, err := c.calls.RoundTrip(probe.WithContext(ctx))
	if err == nil {
		_ = response.Body.Close()
	}
	return ctx.Err() == nil || !c.socket.silentSince(silentSince)
}
