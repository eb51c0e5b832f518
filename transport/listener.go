package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// limitedListener limits the open connections, in total and for each address. If a limit is
// reached, it closes another connection for a new one; see replaceable. If there is none to
// close, it closes the new one at once, so that the client tries another node; in the
// kernel's queue it would just wait.
type limitedListener struct {
	net.Listener
	slots *quota
	// pay charges an address for a handshake; false means that it has no budget left.
	pay               func(netip.Prefix) bool
	refused, replaced prometheus.Counter

	mu        sync.Mutex
	byAddress map[netip.Prefix]map[*countedConn]bool
}

func (srv *Server) limitConnections(listener net.Listener) *limitedListener {
	limits := srv.config.Limits
	return &limitedListener{
		Listener: listener,
		slots:    newQuota("connections", limits.Connections, limits.ConnectionsPerAddress, limits.ConnectionsPerAddress, srv.proofs),
		pay: func(address netip.Prefix) bool {
			_, ok := srv.budgets.take(address, handshakePrice, time.Now())
			return ok
		},
		refused: srv.metrics.turnedAway, replaced: srv.metrics.replaced,
		byAddress: map[netip.Prefix]map[*countedConn]bool{},
	}
}

// Accept returns the next connection that is within the limits.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if admitted := l.admit(conn, addressOf(conn.RemoteAddr().String())); admitted != nil {
			return admitted, nil
		}
		l.refused.Inc()
		conn.Close()
	}
}

// admit returns nil if there is no slot for the connection.
func (l *limitedListener) admit(conn net.Conn, address netip.Prefix) *countedConn {
	if !l.pay(address) {
		return nil
	}
	slot := l.slots.holding(address, time.Now())
	for !slot.take(1) {
		other := l.replaceable(address, time.Now())
		if other == nil {
			return nil
		}
		l.replaced.Inc()
		_ = other.Close()
	}
	transfer.LimitUnsent(conn) // so that the writes of an answer show the progress of the link
	c := &countedConn{Conn: conn, slot: slot}
	c.leave = sync.OnceFunc(func() { l.leave(c) })
	c.changed.Store(time.Now().UnixNano())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byAddress[address] == nil {
		l.byAddress[address] = map[*countedConn]bool{}
	}
	l.byAddress[address][c] = true
	return c
}

func (l *limitedListener) leave(c *countedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	address := c.slot.address
	if delete(l.byAddress[address], c); len(l.byAddress[address]) == 0 {
		delete(l.byAddress, address)
	}
	c.slot.release()
}

// Ranks of connections that can be replaced, the first ones first.
const (
	idleStranger = iota
	busyStranger
	idleProven
	busyProven
)

// Connections that an address may have more than a newcomer before it can lose those with
// a running request.
const (
	strangersLead = 2
	provenLead    = 64
)

// replaceable returns the connection to close for a new one of the given address, or nil.
// Connections without a running request go first, then those with one if their address has
// many more than the newcomer. Addresses that have proven a key come last. Among equals, the
// address with the most connections loses the one that has not changed for longest.
func (l *limitedListener) replaceable(newcomer netip.Prefix, now time.Time) *countedConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	mine := len(l.byAddress[newcomer])
	if mine >= l.slots.ofEach {
		idle, _ := longestUnchanged(l.byAddress[newcomer], true)
		return idle
	}
	var best *countedConn
	rank, crowd := 0, 0
	consider := func(c *countedConn, r, n int) {
		if c == nil {
			return
		}
		if best == nil || cmp.Or(cmp.Compare(r, rank), cmp.Compare(crowd, n), cmp.Compare(c.changed.Load(), best.changed.Load())) < 0 {
			best, rank, crowd = c, r, n
		}
	}
	for address, conns := range l.byAddress {
		idle, busy := longestUnchanged(conns, false)
		idleRank, busyRank, lead := idleStranger, busyStranger, strangersLead
		if _, proven := l.slots.proofs.principalOf(address, now); proven {
			idleRank, busyRank, lead = idleProven, busyProven, provenLead
		}
		consider(idle, idleRank, len(conns))
		if len(conns) > mine+lead {
			consider(busy, busyRank, len(conns))
		}
	}
	return best
}

// longestUnchanged returns the connection that has been idle for longest, and the one that
// has been busy for longest. Without reserved ones, closing either makes room for anybody.
func longestUnchanged(conns map[*countedConn]bool, reserved bool) (idle, busy *countedConn) {
	for c := range conns {
		if c.slot.reserved > 0 && !reserved {
			continue
		}
		longest := &idle
		if c.running.Load() > 0 {
			longest = &busy
		}
		if *longest == nil || c.changed.Load() < (*longest).changed.Load() {
			*longest = c
		}
	}
	return idle, busy
}

// countedConn is a connection that uses a slot until it is closed.
type countedConn struct {
	net.Conn
	slot    *holding
	leave   func()
	running atomic.Int32 // running requests
	changed atomic.Int64 // when it last became idle or busy, in Unix nanoseconds
	refused atomic.Int32 // requests refused for lack of a budget
	begun   atomic.Bool  // whether the client has sent anything
}

// plainHTTP is the answer to a request without TLS.
const plainHTTP = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n" +
	"This API needs TLS: begin its address with https:// instead of http://.\n"

var errPlainHTTP = errors.New("the client has sent a request without TLS")

// Read implements net.Conn. It looks at the first bytes: a TLS connection begins with a record of type
// 22, and a request without TLS with the letters of its method.
func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.begun.Swap(true) && b[0] >= 'A' && b[0] <= 'Z' {
		_, _ = c.Write([]byte(plainHTTP))
		return 0, errPlainHTTP
	}
	return n, err
}

// Close implements net.Conn. Only the first call frees the slot.
func (c *countedConn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}

// count adds to the number of running requests.
func (c *countedConn) count(n int32) {
	if running := c.running.Add(n); running == 0 || running == n {
		c.changed.Store(time.Now().UnixNano())
	}
}

type connKey struct{}

// withConn makes the connection known to its requests, also to those of HTTP/2.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// connOf returns the connection of a request, or nil in tests without one.
func connOf(r *http.Request) *countedConn {
	c, _ := r.Context().Value(connKey{}).(*countedConn)
	return c
}
