package pacing

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// uploads are the bodies that are being read from one connection. The lock also protects their allowances and deadlines.
type uploads struct {
	mu      sync.Mutex
	reading map[*upload]bool
}

type uploadsKey struct{}

// connContext is the type of a server's ConnContext.
type connContext = func(context.Context, net.Conn) context.Context

// withUploads returns a ConnContext that also calls the earlier one, which may be nil.
func withUploads(earlier connContext) connContext {
	return func(ctx context.Context, conn net.Conn) context.Context {
		if earlier != nil {
			ctx = earlier(ctx, conn)
		}
		return context.WithValue(ctx, uploadsKey{}, &uploads{reading: map[*upload]bool{}})
	}
}

// uploadsOf returns the uploads on the connection of a request. A request without one has no siblings.
func uploadsOf(r *http.Request) *uploads {
	if known, ok := r.Context().Value(uploadsKey{}).(*uploads); ok {
		return known
	}
	return &uploads{reading: map[*upload]bool{}}
}

// An upload is the body of a request. Its progress also moves the deadline of the answer, which HTTP/2 enforces from the start.
type upload struct {
	io.ReadCloser
	siblings  *uploads
	allowance transfer.Allowance
	deadline  deadline
	answer    *deadline
	work      time.Duration
	begun     bool
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	if !u.begun {
		u.begin()
	}
	n, err := u.ReadCloser.Read(p)
	u.record(n, err != nil)
	return n, err
}

func (u *upload) begin() {
	u.siblings.mu.Lock()
	defer u.siblings.mu.Unlock()
	u.begun = true
	u.siblings.reading[u] = true
}

// record gives an upload the time for its bytes, and each sibling a share of it.
func (u *upload) record(n int, isLast bool) {
	all := u.siblings
	all.mu.Lock()
	defer all.mu.Unlock()
	if !all.reading[u] {
		return
	}
	now := time.Now()
	share := n / len(all.reading)
	if isLast { // from here on, a read deadline of HTTP/1.1 would cancel the request
		delete(all.reading, u)
		u.answer.moveTo(now.Add(u.work))
	}
	for other := range all.reading {
		earned := share
		if other == u {
			earned = n
		}
		other.deadline.moveTo(other.allowance.Moved(earned, now))
		other.answer.moveTo(now.Add(u.work))
	}
}

// end leaves the deadlines to the answer, also if the handler has not read the whole body.
func (u *upload) end() {
	u.siblings.mu.Lock()
	defer u.siblings.mu.Unlock()
	u.begun = true
	delete(u.siblings.reading, u)
}
