package transport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/pacing"
	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// maxRefusedRequests is the number of requests refused for lack of a budget after which a
// connection is closed. It costs much less to turn away a connection than to answer on it.
const maxRefusedRequests = 8

// Limits of the memory for answers that are sent slowly. An answer stays in memory until it is sent. One that finds no room
// is sent all the same, but only within [answerPatience].
const (
	maxAnswerMemory           = 512 << 20
	maxAnswerMemoryPerAddress = 128 << 20
	// shortAnswer bytes pass within that time even at the least rate, so they need no room.
	shortAnswer = int(answerPatience/time.Second) * transfer.ClientRate
)

// ServeHTTP handles every request: it charges, counts and logs the request, and contains a
// panic to it.
func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	begun := time.Now()
	r = srv.withLog(r)
	srv.metrics.underWay.Inc()
	address := addressOf(r.RemoteAddr)
	paced := srv.pacing().Begin(w, r)
	defer paced.Finish()
	packed := srv.packer.Answer(paced, acceptedCodings(r))
	answer := &statusRecorder{
		ResponseWriter: packed,
		owe:            func(checks int) { srv.budgets.owe(address, checks, time.Now()) },
		hold:           func(length int) func() { return srv.holdAnswer(address, paced, length) },
		policyChanges:  srv.policyChanges,
	}
	if conn := connOf(r); conn != nil {
		conn.count(1)
		defer conn.count(-1)
	}
	answer.Header().Set("X-Content-Type-Options", "nosniff")
	defer func() {
		defer srv.metrics.underWay.Dec()
		srv.handlePanic(recover(), answer, r)
		packed.Finish()
		srv.recordRequest(answer, r, time.Since(begun))
	}()
	if err := srv.chargeRequest(address, r.Header.Get("Authorization")); err != nil {
		srv.refuseRequest(answer, r, err)
		return
	}
	srv.mux.ServeHTTP(answer, r)
}

// holdAnswer takes room for bytes that are being sent.
func (srv *Server) holdAnswer(address netip.Prefix, paced *pacing.Answer, length int) (release func()) {
	memory := srv.answers.holding(address, time.Now())
	if !memory.take(min(length, srv.answers.ofEach)) {
		paced.Fix()
	}
	return memory.release
}

// acceptedCodings returns the codings in which the answer may be packed, as the header Accept-Encoding lists them.
//
// The length of a packed page shows whether text from the request also occurs in its records (the attack BREACH). Another
// site can make a signed-in browser send such text: with a link, or in a query that the page repeats when it reloads itself.
// Those pages stay unpacked. No site can make a client send its token.
func acceptedCodings(r *http.Request) string {
	signedIn := len(r.Cookies()) > len(r.CookiesNamed(zone.Cookie))
	if signedIn && (fromOtherSite(r) || r.URL.RawQuery != "") {
		return ""
	}
	return strings.Join(r.Header.Values("Accept-Encoding"), ",")
}

// policyChanges returns the value of [api.HeaderPolicyChanges]. A server that only describes or checks requests has no node.
func (srv *Server) policyChanges() int {
	if srv.config.Node == nil {
		return 0
	}
	return srv.config.Node.PolicyChanges()
}

// chargeRequest charges a request to its address before any work is done for it. An address
// without a proven key can prove one with a token on any request.
func (srv *Server) chargeRequest(address netip.Prefix, authorization string) error {
	now := time.Now()
	if err := srv.charge(address, requestPrice, now); err != nil {
		return err
	}
	if _, proven := srv.proofs.principalOf(address, now); !proven && authorization != "" {
		// An invalid token is refused later, if the route needs one.
		_, _ = srv.checkToken(&Credentials{Authorization: authorization, address: address})
	}
	return nil
}

func (srv *Server) refuseRequest(w http.ResponseWriter, r *http.Request, err error) {
	p, header := srv.problemFor(logOf(r).Logger, err)
	if conn := connOf(r); conn != nil && conn.refused.Add(1) >= maxRefusedRequests {
		header.Set("Connection", "close") // HTTP/2 ends the connection too
	}
	writeProblem(w, p, header)
}

// handlePanic answers with an internal error if the handler has sent nothing yet. It lets
// http.ErrAbortHandler pass, which aborts the connection on purpose.
func (srv *Server) handlePanic(thrown any, w *statusRecorder, r *http.Request) {
	if thrown == nil {
		return
	}
	if err, ok := thrown.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(thrown)
	}
	log := logOf(r)
	log.Error("panic while answering a request", "http_method", r.Method, "path", loggedPath(r), "panic", thrown)
	if w.status == 0 {
		writeProblem(w, problemOfStatus(http.StatusInternalServerError, "internal error").(*api.Problem), nil)
	}
}

func (srv *Server) recordRequest(w *statusRecorder, r *http.Request, took time.Duration) {
	route := r.Pattern
	if route == "" || route == "/" {
		route = "other"
	}
	status := cmp.Or(w.status, http.StatusOK)
	srv.metrics.answered(route, status, took)
	log := logOf(r)
	if !log.Enabled(context.Background(), slog.LevelDebug) {
		return
	}
	log.LogAttrs(context.Background(), slog.LevelDebug, "request",
		slog.String("http_method", r.Method), slog.String("path", loggedPath(r)), slog.Int("status", status),
		slog.Duration("took", took), slog.String("address", r.RemoteAddr))
}

// loggedPath returns the path of a request without the secret of a link.
func loggedPath(r *http.Request) string {
	if strings.HasPrefix(r.URL.Path, sessionPath) {
		return sessionPath
	}
	return r.URL.Path
}

// statusRecorder remembers the status of an answer, and charges for its length.
type statusRecorder struct {
	http.ResponseWriter
	status        int
	owe           func(checks int)
	unpaid        int // bytes
	hold          func(length int) (release func())
	policyChanges func() int
}

// begin completes the header. It does so only now, because the committee may change while a request waits.
func (w *statusRecorder) begin(status int) {
	if w.status == 0 {
		w.status = status
		w.Header().Set(api.HeaderPolicyChanges, strconv.Itoa(w.policyChanges()))
	}
}

// WriteHeader implements http.ResponseWriter.
func (w *statusRecorder) WriteHeader(status int) {
	w.begin(status)
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *statusRecorder) Write(b []byte) (int, error) {
	w.begin(http.StatusOK)
	if w.unpaid += len(b); w.unpaid >= bytesPerCheck {
		w.owe(w.unpaid / bytesPerCheck)
		w.unpaid %= bytesPerCheck
	}
	if len(b) > shortAnswer {
		defer w.hold(len(b))()
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap gives http.ResponseController access to flushing.
func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// writeProblem sends a problem document.
func writeProblem(w http.ResponseWriter, p *api.Problem, header http.Header) {
	body, err := json.Marshal(p)
	if err != nil {
		panic("transport: encoding a problem document: " + err.Error())
	}
	maps.Copy(w.Header(), header)
	w.Header().Set("Content-Type", api.ProblemContentType)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(p.Status)
	// The client may have disconnected; then there is nothing left to do.
	_, _ = w.Write(append(body, '\n'))
}
