package nodeconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const (
	// openWithin limits the opening of a connection, with the proxy and the handshake. That is a few kilobytes.
	openWithin = 15 * time.Second
	// pingAfter is the silence after which a connection is tested. It also keeps routers from forgetting it.
	pingAfter = 10 * time.Second
	// pingWithin is the time for the answer. Both together are below a request's default patience, so that it can be repeated.
	pingWithin = 8 * time.Second
	idleFor    = 90 * time.Second
	// slowestRoundTrip bounds the measured one, because a server can delay its handshake.
	slowestRoundTrip = 1500 * time.Millisecond
	// sharedBy is the number of requests on one HTTP/2 connection. Servers allow at least so many.
	sharedBy = 100
)

// A meter counts the traffic of one connection.
type meter struct {
	bodies atomic.Int32 // that are moving now; an opening counts as one
	bytes  atomic.Int64 // in both directions, while there was one
	reads  atomic.Int64 // arrivals of any bytes
	users  atomic.Int64 // requests that have the connection
}

func (m *meter) count(n int) {
	if m.bodies.Load() > 0 {
		m.bytes.Add(int64(n))
	}
}

// A meteredSocket lies below TLS, so it sees each packet and not only whole records.
type meteredSocket struct {
	net.Conn
	meter *meter
}

// Read implements net.Conn.
func (s meteredSocket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 {
		s.meter.reads.Add(1)
		s.meter.count(n)
	}
	return n, err
}

// Write implements net.Conn.
func (s meteredSocket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	s.meter.count(n)
	return n, err
}

// A Conn is a connection with a finished handshake.
type Conn struct {
	// Certificate is the one that the server has shown.
	Certificate *x509.Certificate
	// Route is the way to the server.
	Route *proxy.Route

	http      *http.ClientConn
	meter     *meter
	roundTrip time.Duration // as the opening suggests
	capacity  int           // requests at the same time
	packs     atomic.Bool   // whether the server accepts packed bodies
	answered  atomic.Bool   // whether it has answered a request

	// These belong to the pool's lock.
	users   int
	retired bool // it takes no more requests, and is closed after the last one
}

// open makes a new connection.
func (p *Pool) open(ctx context.Context, m *meter, route *proxy.Route) (*Conn, error) {
	m.bodies.Add(1)
	defer m.bodies.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	c := &Conn{Route: route, meter: m, capacity: 1}
	transport := p.transportFor(c)
	began := time.Now()
	var err error
	c.http, err = transport.NewClientConn(route.Apply(ctx, transport), p.config.URL.Scheme, p.address())
	if err != nil {
		return nil, route.Explain(err)
	}
	c.roundTrip = min(time.Since(began)/2, slowestRoundTrip)
	return c, nil
}

// address returns host and port.
func (p *Pool) address() string {
	port := p.config.URL.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[p.config.URL.Scheme]
	}
	return net.JoinHostPort(p.config.URL.Hostname(), port)
}

// transportFor returns a transport that opens one connection, and records its handshake there.
func (p *Pool) transportFor(c *Conn) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			socket, err := p.config.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			transfer.LimitUnsent(socket)
			return meteredSocket{socket, c.meter}, nil
		},
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS12,
			RootCAs:            p.config.CA,
			InsecureSkipVerify: p.config.AnyCertificate, // Request.Admit checks the key instead
			VerifyConnection: func(state tls.ConnectionState) error {
				c.Certificate = state.PeerCertificates[0]
				if state.NegotiatedProtocol == "h2" {
					c.capacity = sharedBy
				}
				return nil
			},
		},
		ForceAttemptHTTP2:  true,
		DisableCompression: true,
		IdleConnTimeout:    idleFor,
		HTTP2:              &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingWithin, MaxReadFrameSize: transfer.Step},
	}
}

// hasRoom reports whether the connection can take another request. The caller holds the pool's lock.
func (c *Conn) hasRoom() bool {
	if c.retired || c.users >= c.capacity {
		return false
	}
	return c.capacity == 1 || c.http.Available() > 0
}
