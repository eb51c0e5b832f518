package peer

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A Traffic is the kind of a call. It decides which connection carries the call.
type Traffic int

const (
	// Control calls are few and short, and must not wait. An answer may be a stream with pauses.
	Control Traffic = iota
	// Load calls come from users, in any number.
	Load
	// Bulk calls have long answers.
	Bulk
)

const (
	// sharedBodyBytes is the longest request on a shared connection.
	sharedBodyBytes = 64 << 10
	// besideControlBytes is how much load may be under way on the connection of the control calls. A link of 1 Mbit/s
	// carries it in a second. Each call counts callBytes more than its body.
	besideControlBytes = 128 << 10
	callBytes          = 256
	// answerWithin is how long a member may work on a call. Callers set shorter limits.
	answerWithin = 2 * time.Minute
	// recheckSharing is how long a member counts as one that shares no connections, unless it opens one itself.
	recheckSharing = 10 * time.Minute
)

var callPace = transfer.Pace{Patience: 15 * time.Second, Rate: transfer.PeerRate}

// A Client is an HTTP transport for calls to members. The host of a URL is the member's name. The scheme is http, since
// the connection is encrypted already. Each call is a transfer that extends the limits of package transfer in its context.
type Client struct {
	port      *Port
	trafficOf func(*http.Request) Traffic

	mu     sync.Mutex
	routes map[string]*route // by member
}

// A route has the connections for calls to one member.
type route struct {
	first, second *sharedSlot
	load          atomic.Int64 // bytes on the first
	// The pools have a connection for each call: for bulk, and for all calls to a member that shares no connections.
	controlPool, loadPool *http.Transport
}

// Client returns a client that sorts calls with a function.
func (p *Port) Client(trafficOf func(*http.Request) Traffic) *Client {
	return &Client{port: p, trafficOf: trafficOf, routes: map[string]*route{}}
}

func (c *Client) routeTo(member string) *route {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.routes[member]
	if r == nil {
		r = &route{
			first: &sharedSlot{port: c.port, member: member}, second: &sharedSlot{port: c.port, member: member},
			controlPool: c.port.pool(MaxPerMember / 8), loadPool: c.port.pool(MaxPerMember / 2),
		}
		c.routes[member] = r
	}
	return r
}

// RoundTrip implements http.RoundTripper.
func (c *Client) RoundTrip(request *http.Request) (*http.Response, error) {
	watch := callPace.Watch(request.Context())
	watch.Hold(answerWithin)
	traffic := c.trafficOf(request)
	response, err := c.send(request.WithContext(watch), traffic, watch)
	if err != nil {
		watch.End()
		return nil, err
	}
	if traffic != Control {
		watch.Resume()
	}
	response.Body = watchedBody{watch.Reader(response.Body), response.Body, watch.End}
	return response, nil
}

// A watchedBody counts its bytes as progress.
type watchedBody struct {
	io.Reader
	source io.Closer
	closed func()
}

// Close implements io.Closer.
func (b watchedBody) Close() error {
	defer b.closed()
	return b.source.Close()
}

// send chooses the connection of a call.
func (c *Client) send(request *http.Request, traffic Traffic, watch *transfer.Watch) (*http.Response, error) {
	member := request.URL.Hostname()
	r := c.routeTo(member)
	short := request.ContentLength >= 0 && request.ContentLength <= sharedBodyBytes
	if traffic != Bulk && short && c.port.mayShare(member) {
		response, err := r.sendShared(request, traffic)
		if !errors.Is(err, errUnshared) {
			return response, err
		}
	}
	pool := r.loadPool
	if traffic == Control {
		pool = r.controlPool
	}
	response, err := pool.RoundTrip(watchUpload(request, watch))
	if err != nil && errors.Is(request.Context().Err(), context.DeadlineExceeded) {
		r.closeIdle() // they may be dead too
	}
	return response, err
}

func (r *route) sendShared(request *http.Request, traffic Traffic) (*http.Response, error) {
	if traffic == Control {
		return r.first.send(request)
	}
	weight := request.ContentLength + callBytes
	if r.load.Add(weight) > besideControlBytes {
		r.load.Add(-weight)
		return r.second.send(request)
	}
	defer r.load.Add(-weight)
	return r.first.send(request)
}

// watchUpload returns a request whose body counts as progress: when it is written, and when the member confirms it.
func watchUpload(request *http.Request, watch *transfer.Watch) *http.Request {
	unconfirmed := int(request.ContentLength)
	confirm := func(bytes int) {
		bytes = min(bytes, unconfirmed)
		unconfirmed -= bytes
		watch.Moved(bytes)
	}
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		if f, ok := got.Conn.(*framed); ok {
			f.onReceipt.Store(&confirm)
		}
	}}
	watched := request.WithContext(httptrace.WithClientTrace(request.Context(), trace))
	if request.ContentLength > sharedBodyBytes {
		watched.Body = watchedBody{watch.Reader(request.Body), request.Body, func() {}}
	}
	return watched
}

func (r *route) closeIdle() {
	r.controlPool.CloseIdleConnections()
	r.loadPool.CloseIdleConnections()
}

// CloseIdleConnections closes the pooled connections without a call. The shared ones end with the port.
func (c *Client) CloseIdleConnections() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.routes {
		r.closeIdle()
	}
}
