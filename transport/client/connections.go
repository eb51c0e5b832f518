package client

import (
	"context"
	"crypto/x509"
	"net"
	"net/url"
	"sync"

	"github.com/tallyvault/tallyvault/transport/internal/nodeconn"
)

// Connections keeps the connections to nodes, and their signed pins. Clients of one program can share it, so that only the
// first one waits for a handshake. Each client still checks each connection against its own genesis. The zero value is
// ready, and safe for concurrent use.
type Connections struct {
	// DialContext, if set, opens sockets instead of package net. Set it before the first use.
	DialContext func(ctx context.Context, network, address string) (net.Conn, error)

	mu        sync.Mutex
	pools     map[poolKey]*nodeconn.Pool
	pins      map[pinsKey]*pinStore
	preferred string // URL of the node that answered last
}

// A poolKey separates connections whose certificates are checked in different ways.
type poolKey struct {
	url    string
	pinned bool
	ca     *x509.CertPool
}

type pinsKey struct {
	cluster [16]byte
	file    string
}

// poolOf returns the connections to a URL. If pinned, they accept any certificate, and each request must check it.
func (s *Connections) poolOf(u *url.URL, pinned bool, ca *x509.CertPool) *nodeconn.Pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := poolKey{url: u.String(), pinned: pinned, ca: ca}
	if s.pools == nil {
		s.pools = map[poolKey]*nodeconn.Pool{}
	}
	if s.pools[key] == nil {
		s.pools[key] = nodeconn.NewPool(nodeconn.Config{URL: u, AnyCertificate: pinned, CA: ca, Dial: s.DialContext})
	}
	return s.pools[key]
}

// pinsOf returns the signed pins of a cluster's nodes. They are saved beside the chain file, if there is one.
func (s *Connections) pinsOf(cluster [16]byte, chainFile string) *pinStore {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := pinsKey{cluster: cluster}
	if chainFile != "" {
		key.file = chainFile + pinsSuffix
	}
	if s.pins == nil {
		s.pins = map[pinsKey]*pinStore{}
	}
	if s.pins[key] == nil {
		s.pins[key] = &pinStore{path: key.file}
	}
	return s.pins[key]
}

func (s *Connections) prefer(url string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.preferred = url
}

func (s *Connections) isPreferred(e *endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return e.base == s.preferred
}

// Close closes idle connections. Clients can go on, with new ones.
func (s *Connections) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, pool := range s.pools {
		pool.CloseIdle()
	}
}

// Close closes idle connections, unless they belong to Config.Connections.
func (c *Client) Close() {
	if c.ownConnections {
		c.config.Connections.Close()
	}
}

// Connect begins to connect to all nodes, and returns at once. Call it early if later requests need several nodes, so
// that the handshakes run beside other work. The work ends with ctx.
func (c *Client) Connect(ctx context.Context) {
	for _, e := range c.endpoints() {
		go func() {
			x := e.pool.Begin(ctx, nodeconn.Limits{Patience: c.config.Timeout})
			defer x.End()
			_ = x.Admit(e.admission(x, new(string))) // a request will meet the same error, and report it
		}()
	}
}
