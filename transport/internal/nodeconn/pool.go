package nodeconn

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/proxy"
)

// keptIdle is how many unused connections stay open. Only HTTP/1.1 needs so many.
const keptIdle = 16

// silenceRemembered is how long after an opening without an answer the next one continues its silence.
const silenceRemembered = time.Minute

// Config says how a pool reaches its server.
type Config struct {
	URL *url.URL
	// AnyCertificate leaves the check of the server to each request. Otherwise the authorities in CA vouch for it;
	// nil means the system's.
	AnyCertificate bool
	CA             *x509.CertPool
	// Dial opens a socket. Nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Route chooses the proxy. Nil means that of the environment.
	Route func(*url.URL) (*proxy.Route, error)
}

// A Pool has the connections to one address. It is safe for concurrent use.
type Pool struct {
	config Config

	mu        sync.Mutex
	conns     []*Conn
	roundTrip time.Duration // of the last opening
	openings  []*opening
	capacity  int // of the newest connection

	unanswered *opening // the last one that has ended, if its time ran out
}

// An opening is a connection that is being made.
type opening struct {
	meter   *meter
	route   *proxy.Route
	cancel  context.CancelFunc
	waiting int // requests; belongs to the pool's lock

	silentSince time.Time // its beginning, or that of the unanswered ones before it
	ended       time.Time

	done chan struct{}
	conn *Conn
	err  error
}

// NewPool returns a pool without connections.
func NewPool(c Config) *Pool {
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	if c.Route == nil {
		c.Route = proxy.To
	}
	return &Pool{config: c, capacity: sharedBy}
}

// RoundTrip returns the round trip that the last opening has shown, or 0. It outlasts that connection.
func (p *Pool) RoundTrip() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.roundTrip
}

// SilentSince returns since when the pool has been waiting for a handshake. It returns false if it waits for none.
func (p *Pool) SilentSince() (since time.Time, silent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.openings) == 0 {
		return time.Time{}, false
	}
	return p.openings[0].silentSince, true
}

// take returns a connection for one request, which must release it. It passes the meter of an opening to watch.
func (p *Pool) take(ctx context.Context, watch func(*meter)) (*Conn, error) {
	for ctx.Err() == nil {
		conn, o, err := p.free()
		if conn != nil || err != nil {
			return conn, err
		}
		watch(o.meter)
		select {
		case <-o.done:
		case <-ctx.Done():
		}
		if conn, err := p.leave(o); conn != nil || err != nil {
			return conn, err
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, o.route.Explain(context.Cause(ctx))
		}
	}
	return nil, context.Cause(ctx)
}

// free returns a connection with room, or else the opening to wait for.
func (p *Pool) free() (*Conn, *opening, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = slices.DeleteFunc(p.conns, func(c *Conn) bool { return c.http.Err() != nil })
	if i := slices.IndexFunc(p.conns, (*Conn).hasRoom); i >= 0 {
		p.conns[i].users++
		return p.conns[i], nil, nil
	}
	i := slices.IndexFunc(p.openings, func(o *opening) bool { return o.waiting < p.capacity })
	if i < 0 {
		route, err := p.config.Route(p.config.URL)
		if err != nil {
			return nil, nil, err
		}
		i = len(p.openings)
		p.openings = append(p.openings, p.beginOpening(route))
	}
	p.openings[i].waiting++
	return nil, p.openings[i], nil
}

func (p *Pool) beginOpening(route *proxy.Route) *opening {
	ctx, cancel := context.WithCancel(context.Background())
	o := &opening{meter: new(meter), route: route, cancel: cancel, silentSince: time.Now(), done: make(chan struct{})}
	if last := p.unanswered; last != nil && time.Since(last.ended) < silenceRemembered {
		o.silentSince = last.silentSince
	}
	go func() {
		defer close(o.done)
		defer cancel()
		conn, err := p.open(ctx, o.meter, route)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.openings = slices.DeleteFunc(p.openings, func(other *opening) bool { return other == o })
		o.conn, o.err = conn, err
		o.ended = time.Now()
		p.unanswered = nil
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			p.unanswered = o
		case err != nil:
		case ctx.Err() != nil:
			_ = conn.http.Close()
		default:
			p.conns = append(p.conns, conn)
			p.roundTrip = conn.roundTrip
			p.capacity = conn.capacity
		}
	}()
	return o
}

// leave ends the wait for an opening. It returns neither a connection nor an error if the opening has not ended, or if others
// have filled the connection. It returns one that has failed already, so that the request ends with the reason.
func (p *Pool) leave(o *opening) (*Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	o.waiting--
	if o.conn == nil || o.conn.retired || o.conn.users >= o.conn.capacity {
		return nil, o.err
	}
	o.conn.users++
	return o.conn, nil
}

// retire keeps further requests from a connection.
func (p *Pool) retire(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.retired = true
}

// isOpen reports whether a connection can carry the next request of its user.
func (p *Pool) isOpen(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !c.retired && c.http.Err() == nil
}

// release ends one use of a connection.
func (p *Pool) release(c *Conn) {
	p.mu.Lock()
	c.users--
	surplus := c.users == 0 && (c.retired || p.idle() > keptIdle)
	if surplus {
		p.conns = slices.DeleteFunc(p.conns, func(other *Conn) bool { return other == c })
	}
	p.mu.Unlock()
	if surplus {
		_ = c.http.Close()
	}
}

// idle returns the number of unused connections. The caller holds the lock.
func (p *Pool) idle() (n int) {
	for _, c := range p.conns {
		if c.users == 0 {
			n++
		}
	}
	return n
}

// CloseIdle ends the connections and openings that no request uses. The pool stays usable.
func (p *Pool) CloseIdle() {
	var unused []*Conn
	p.mu.Lock()
	p.conns = slices.DeleteFunc(p.conns, func(c *Conn) bool {
		if c.users == 0 {
			c.retired = true
			unused = append(unused, c)
		}
		return c.users == 0
	})
	p.openings = slices.DeleteFunc(p.openings, func(o *opening) bool {
		if o.waiting == 0 {
			o.cancel()
		}
		return o.waiting == 0
	})
	p.mu.Unlock()
	for _, c := range unused {
		_ = c.http.Close()
	}
}
