package transport

import (
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// quota divides a scarce resource of the node, such as connections, among addresses.
//
// A quarter is a reserve for addresses that have proven a key, and one principal gets at
// most a quarter of the reserve, with all of its keys. Another eighth is only for small
// holders. So a few greedy callers exclude neither clients with a key nor strangers.
type quota struct {
	kind   string // plural noun for messages
	inAll  int
	ofEach int // maximum for one address
	small  int // maximum of a small holder
	proofs *proofs

	mu          sync.Mutex
	open        int // in use outside the reserve
	reserved    int // in use within the reserve
	byAddress   map[netip.Prefix]int
	byPrincipal map[string]int // in use within the reserve
}

func newQuota(kind string, inAll, ofEach, small int, p *proofs) *quota {
	return &quota{
		kind: kind, inAll: inAll, ofEach: ofEach, small: small, proofs: p,
		byAddress: map[netip.Prefix]int{}, byPrincipal: map[string]int{},
	}
}

// holding is the part of a quota that one request or connection uses. Its methods must not
// be called concurrently.
type holding struct {
	quota          *quota
	address        netip.Prefix
	principal      string // that has proven a key at the address, or ""
	proven         bool
	open, reserved int
}

func (q *quota) holding(address netip.Prefix, now time.Time) *holding {
	h := &holding{quota: q, address: address}
	h.principal, h.proven = q.proofs.principalOf(address, now)
	return h
}

// take adds n units. It returns false and adds nothing if a limit would be exceeded.
func (h *holding) take(n int) bool {
	q := h.quota
	q.mu.Lock()
	defer q.mu.Unlock()
	held := q.byAddress[h.address] + n
	if held > q.ofEach {
		return false
	}
	reserve := q.inAll / 4
	limit := q.inAll - reserve
	if !h.proven && held > q.small {
		limit -= q.inAll / 8
	}
	switch {
	case q.open+n <= limit:
		q.open += n
		h.open += n
	case h.proven && q.reserved+n <= reserve && q.byPrincipal[h.principal]+n <= max(reserve/4, 1):
		q.reserved += n
		q.byPrincipal[h.principal] += n
		h.reserved += n
	default:
		return false
	}
	q.byAddress[h.address] = held
	return true
}

// release gives everything back. Further calls do nothing.
func (h *holding) release() {
	q := h.quota
	q.mu.Lock()
	defer q.mu.Unlock()
	q.open -= h.open
	q.reserved -= h.reserved
	if q.byPrincipal[h.principal] -= h.reserved; q.byPrincipal[h.principal] == 0 {
		delete(q.byPrincipal, h.principal)
	}
	if q.byAddress[h.address] -= h.open + h.reserved; q.byAddress[h.address] == 0 {
		delete(q.byAddress, h.address)
	}
	h.open, h.reserved = 0, 0
}

// enter takes one unit, or returns the refusal for the caller.
func (q *quota) enter(address netip.Prefix) (leave func(), err error) {
	h := q.holding(address, time.Now())
	if h.take(1) {
		return h.release, nil
	}
	limit := fmt.Sprintf("%d %s per address, %d in total, a quarter of them for addresses that have proven a key", q.ofEach, q.kind, q.inAll)
	p := query.Problem(fsm.RateLimited, fsm.Field{Name: "address", Value: address.String()}, fsm.Field{Name: "limit", Value: limit})
	return nil, huma.ErrorWithHeaders(p, retryAfter(time.Second))
}
