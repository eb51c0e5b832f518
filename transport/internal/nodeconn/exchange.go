package nodeconn

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// connectionsTried bounds the connections for one request. Behind a load balancer that closes each after one answer, each
// may lead to another node.
const connectionsTried = 9

// usualDocument is Request.UsualBytes for the documents with which a server proves its key.
const usualDocument = 32 << 10

// Limits are the times of an exchange.
type Limits struct {
	// Patience is the longest time in which nothing moves.
	Patience time.Duration
	// LateAfter is the silence after which the request is late. Two round trips of its connection are added.
	LateAfter time.Duration
}

// A Request is an HTTP request to the pool's server.
type Request struct {
	Method string
	Path   string // with the query; it follows the pool's URL
	Header http.Header
	Body   []byte
	// AnswerBytes is the limit of the unpacked answer.
	AnswerBytes int64
	// UsualBytes, if set, is more than the packed answer of an honest server has. Further bytes do not keep the request
	// from being late.
	UsualBytes int64
	// Delay is how long the server may hold the request. If Quiet, it may have nothing to say, so that does not make it late.
	Delay time.Duration
	Quiet bool
	// Frequent marks answers that are too many to be worth packing for a near client.
	Frequent bool
	// Endless marks a stream of events. Call [Exchange.Heard] for each sign of life.
	Endless bool
	// Admit, if set, checks the server before it gets a byte of the request. It may use [Exchange.Get] for that.
	// After a [*DoubtError] the request tries one more connection.
	Admit func(*Conn) error
	// Turn, if set, is called when the request is ready to leave, and may delay it. That time does not count.
	Turn func(context.Context)
}

// nearRoundTrip is shorter than that of mobile and satellite links. It includes half of the time to compute a handshake.
const nearRoundTrip = 20 * time.Millisecond

// codings returns the codings that the answer may have on a connection with a round trip.
func (r *Request) codings(roundTrip time.Duration) string {
	if r.Frequent && roundTrip < nearRoundTrip {
		return "identity"
	}
	return coding.Accepted
}

// A DoubtError is an error of Request.Admit that may concern one connection only, as after a change of the certificate.
type DoubtError struct{ Err error }

func (e *DoubtError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *DoubtError) Unwrap() error { return e.Err }

// An Exchange is one request with its answer, under the limits of package transfer.
type Exchange struct {
	pool     *Pool
	progress *progress
	sent     atomic.Bool
}

// Begin starts the time of an exchange. The caller must call End, after it has read the answer.
func (p *Pool) Begin(ctx context.Context, limits Limits) *Exchange {
	return &Exchange{pool: p, progress: newProgress(ctx, limits)}
}

// End cancels the request, if it still runs.
func (x *Exchange) End() { x.progress.end() }

// Context returns the context of the exchange. It ends when the request stalls.
func (x *Exchange) Context() context.Context { return x.progress.watch }

// Sent reports whether the server may have received the request.
func (x *Exchange) Sent() bool { return x.sent.Load() }

// Heard gives an endless answer its whole patience again.
func (x *Exchange) Heard() { x.progress.answered() }

// LateAt returns the time from which another server should get the request too: this one has not begun to answer, or
// moves below the least rate. The time moves with the bytes. It may be called from any goroutine.
func (x *Exchange) LateAt() time.Time { return x.progress.lateAt() }

// Overlong reports whether the answer has exceeded Request.UsualBytes. It may be called from any goroutine.
func (x *Exchange) Overlong() bool { return x.progress.isOverlong() }

// Aside runs other work of the caller in the middle of an exchange. That time does not count.
func (x *Exchange) Aside(work func()) {
	before := x.progress.paused.Swap(true)
	defer x.progress.paused.Store(before)
	work()
}

// ErrClosedEarly means that a connection has ended between two requests that should share it.
var ErrClosedEarly = errors.New("the server closes each connection after one response")

// Do sends a request. The body of the response is unpacked, and the caller must close it. Errors are *url.Error.
func (x *Exchange) Do(r Request) (response *http.Response, err error) {
	doubted := false
	for range connectionsTried {
		var again bool
		response, again, err = x.try(r)
		if doubt, ok := errors.AsType[*DoubtError](err); ok {
			again, err = !doubted, doubt.Err
			doubted = true
		}
		if !again || x.Context().Err() != nil {
			break
		}
	}
	if err != nil {
		operation := r.Method[:1] + strings.ToLower(r.Method[1:])
		return nil, &url.Error{Op: operation, URL: x.pool.urlOf(r), Err: err}
	}
	return response, nil
}

// try sends a request over one connection. again reports that it has failed, and that another connection may help.
func (x *Exchange) try(r Request) (response *http.Response, again bool, err error) {
	conn, err := x.pool.take(x.Context(), x.progress.follow)
	if err != nil {
		return nil, false, err
	}
	conn.meter.users.Add(1)
	release := sync.OnceFunc(func() {
		conn.meter.users.Add(-1)
		x.pool.release(conn)
	})
	worked := conn.answered.Load()
	if err := x.prepare(conn, r); err != nil {
		broken := worked && conn.http.Err() != nil
		release()
		return nil, broken || errors.Is(err, ErrClosedEarly), err
	}
	worked = conn.answered.Load()
	response, err = x.send(conn, r, &x.sent, release)
	if err != nil {
		release()
	}
	return response, err != nil && worked && (r.Method == http.MethodGet || !x.Sent()), err
}

// prepare checks the server, and waits for the request's turn.
func (x *Exchange) prepare(conn *Conn, r Request) error {
	if r.Admit != nil {
		if err := r.Admit(conn); err != nil {
			if x.Context().Err() == nil {
				x.pool.retire(conn)
			}
			return err
		}
	}
	if r.Turn != nil {
		x.Aside(func() { r.Turn(x.Context()) })
	}
	if conn.answered.Load() && !x.pool.isOpen(conn) {
		return ErrClosedEarly
	}
	return context.Cause(x.Context())
}

// Admit opens a connection and checks its server as a request would, and sends nothing else.
func (x *Exchange) Admit(admit func(*Conn) error) error {
	conn, err := x.pool.take(x.Context(), x.progress.follow)
	if err != nil {
		return err
	}
	defer x.pool.release(conn)
	return x.prepare(conn, Request{Admit: admit})
}

// Get requests a public document over a connection that is being admitted. The caller must close the body of the response.
func (x *Exchange) Get(conn *Conn, path string, limit int64) (*http.Response, error) {
	if conn.answered.Load() && !x.pool.isOpen(conn) {
		return nil, ErrClosedEarly
	}
	r := Request{Method: http.MethodGet, Path: path, AnswerBytes: limit, UsualBytes: usualDocument}
	return x.send(conn, r, new(atomic.Bool), func() {})
}

func (p *Pool) urlOf(r Request) string {
	return strings.TrimSuffix(p.config.URL.String(), "/") + r.Path
}

// send makes one round trip. It sets sent before the server can have the request. Closing the response's body calls closed.
func (x *Exchange) send(conn *Conn, r Request, sent *atomic.Bool, closed func()) (*http.Response, error) {
	ctx := httptrace.WithClientTrace(x.Context(), &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	request, err := http.NewRequestWithContext(ctx, r.Method, x.pool.urlOf(r), http.NoBody)
	if err != nil {
		return nil, err
	}
	if r.Header != nil {
		request.Header = r.Header.Clone()
	}
	request.Header.Set("Accept-Encoding", r.codings(conn.roundTrip))
	defer x.attachBody(request, conn, r.Body)()
	x.progress.sending(conn, r, request.ContentLength)
	heard := conn.meter.reads.Load()
	response, err := conn.http.RoundTrip(request)
	if err != nil {
		silent := r.Delay == 0 && conn.meter.reads.Load() == heard
		if silent && errors.Is(ctx.Err(), context.DeadlineExceeded) { // the caller's limit may be shorter than a ping takes
			x.pool.retire(conn)
		}
		return nil, x.failure(conn, err)
	}
	x.progress.answered()
	conn.answered.Store(true)
	if coding.Choose(response.Header.Get("Accept-Encoding"), coding.Zstd) != "" { // RFC 7694
		conn.packs.Store(true)
	}
	if response.Close {
		x.pool.retire(conn)
	}
	if response.Body, err = x.newAnswerBody(conn, r, response, closed); err != nil {
		return nil, x.failure(conn, err)
	}
	return response, nil
}

// failure returns the reason why a request or its answer broke off, and retires the connection if that may be its fault.
func (x *Exchange) failure(conn *Conn, err error) error {
	cause := context.Cause(x.Context())
	_, stalled := errors.AsType[*transfer.StallError](cause)
	if cause == nil || stalled || conn.capacity == 1 {
		x.pool.retire(conn)
	}
	if cause != nil {
		err = cause
	}
	if cause == nil || stalled {
		return conn.Route.Explain(err)
	}
	return err
}
