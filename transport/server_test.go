package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// ask passes one request directly to a server.
func ask(srv *Server, method, target, body string) (*httptest.ResponseRecorder, api.Problem) {
	w := httptest.NewRecorder()
	srv.ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	var p api.Problem
	_ = json.Unmarshal(w.Body.Bytes(), &p) // p stays empty if the answer is not a problem
	return w, p
}

func TestUnknownPathPointsToReference(t *testing.T) {
	srv := closedServer(t, Limits{})
	for _, request := range []string{"GET /v1/disbursements", "GET /docs", "GET /v1", "POST /rpc", "POST /", "DELETE /v1/markets"} {
		method, target, _ := strings.Cut(request, " ")
		w, p := ask(srv, method, target, "")
		if w.Code != http.StatusNotFound || p.Fields["kind"] != "route" || !strings.Contains(p.Recovery, referencePath) {
			t.Errorf("%s: status %d: %s", request, w.Code, w.Body)
		}
	}
}

// Errors in a request that are found before any state is read all have the same form.
func TestBadRequestsAreProblems(t *testing.T) {
	srv := closedServer(t, Limits{})
	long := strings.Repeat("x", envelope.MaxJSON+1)
	tests := []struct {
		name, method, target, body string
		status                     int
		code                       string
	}{
		{"no route", "GET", "/v1/nothing", "", 404, "NotFound"},
		{"no such method", "DELETE", "/v1/markets", "", 404, "NotFound"},
		{"unknown parameter", "GET", "/v1/markets?sort=up", "", 422, "MalformedPayload"},
		{"limit too large", "GET", "/v1/markets?limit=1001", "", 422, "MalformedPayload"},
		{"limit zero", "GET", "/v1/markets?limit=0", "", 422, "MalformedPayload"},
		{"limit no number", "GET", "/v1/markets?limit=ten", "", 422, "MalformedPayload"},
		{"cursor too long", "GET", "/v1/markets?after=" + strings.Repeat("a", 161), "", 422, "MalformedPayload"},
		{"consistency", "GET", "/v1/markets?consistency=strong", "", 422, "MalformedPayload"},
		{"min_index negative", "GET", "/v1/markets?min_index=-1", "", 422, "MalformedPayload"},
		{"no market", "GET", "/v1/readings", "", 422, "MalformedPayload"},
		{"wait too long", "GET", "/v1/readings?market=energy&wait=31", "", 422, "MalformedPayload"},
		{"number zero", "GET", "/v1/readings/energy/0", "", 422, "MalformedPayload"},
		{"number with sign", "GET", "/v1/readings/energy/+7", "", 422, "MalformedPayload"},
		{"identity short", "GET", "/v1/commands/abcd", "", 422, "MalformedPayload"},
		{"identity upper case", "GET", "/v1/commands/" + strings.Repeat("A", 64), "", 422, "MalformedPayload"},
		{"wait for anything", "GET", "/v1/commands/" + strings.Repeat("a", 64) + "?wait=long", "", 422, "MalformedPayload"},
		{"key id", "GET", "/v1/lanes?key=xyz", "", 422, "MalformedPayload"},
		{"leaf", "GET", "/v1/receipts/abc", "", 400, "MalformedPayload"},
		{"leaf with zeros", "GET", "/v1/receipts/007", "", 400, "MalformedPayload"},
		{"leaf too large", "GET", "/v1/receipts/99999999999999999999.tlog-proof", "", 400, "MalformedPayload"},
		{"leaf query", "GET", "/v1/receipts/7?until=final", "", 400, "MalformedPayload"},
		{"policy query twice", "GET", "/v1/policy?format=text&format=json", "", 400, "MalformedPayload"},
		{"tile level", "GET", "/tile/6/000", "", 400, "MalformedPayload"},
		{"tile spelling", "GET", "/tile/0/0", "", 400, "MalformedPayload"},
		{"tile of data", "GET", "/tile/data/000", "", 400, "MalformedPayload"},
		{"empty command", "POST", "/v1/commands", "", 400, "MalformedPayload"},
		{"no JSON", "POST", "/v1/commands", "hello", 400, "MalformedPayload"},
		{"too large", "POST", "/v1/commands", long, 413, "MalformedPayload"},
		{"no command", "POST", "/v1/commands", `{"payloadType":"x","payload":"","signatures":[]}`, 400, "MalformedPayload"},
		{"empty batch", "POST", "/v1/commands:batch", "", 400, "MalformedPayload"},
		{"batch of too many", "POST", "/v1/commands:batch", strings.Repeat("{}\n", maxBatchLines+1), 413, "MalformedPayload"},
		{"batch too large", "POST", "/v1/commands:batch", strings.Repeat("x", maxBatchBytes+1), 413, "MalformedPayload"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, p := ask(srv, tt.method, tt.target, tt.body)
			if w.Code != tt.status || p.Status != tt.status || p.Code != tt.code {
				t.Fatalf("%d %s: %s, want %d %s", w.Code, p.Code, w.Body, tt.status, tt.code)
			}
			if got := w.Header().Get("Content-Type"); got != api.ProblemContentType {
				t.Errorf("content type %q", got)
			}
			if p.Type == "" || p.Title != p.Code || p.Detail == "" || p.Cause == "" || p.Recovery == "" || p.Runbook == "" || p.Logged {
				t.Errorf("problem %+v", p)
			}
		})
	}
}

// A program that opens the root gets a list of paths. Browsers get the first page of the explorer.
func TestRoot(t *testing.T) {
	srv := closedServer(t, Limits{})
	for _, accept := range []string{"*/*", ""} {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, r)
		if w.Code != 200 || !strings.Contains(w.Body.String(), `"openapi":"/openapi.json"`) {
			t.Errorf("accepting %q: %d %s", accept, w.Code, w.Body)
		}
	}
}

// Every line of a batch gets an answer, including malformed ones.
func TestBatchOfMalformedLines(t *testing.T) {
	srv := closedServer(t, Limits{})
	w, _ := ask(srv, "POST", "/v1/commands:batch", "hello\n\n{}\n")
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	lines := strings.Split(strings.TrimSuffix(w.Body.String(), "\n"), "\n")
	if len(lines) != 3 {
		t.Fatalf("%d lines: %s", len(lines), w.Body)
	}
	for i, text := range lines {
		var got api.BatchLine
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Fatal(err)
		}
		if got.Line != i+1 || got.Outcome != nil || got.Problem == nil || got.Problem.Code != "MalformedPayload" {
			t.Errorf("line %d: %s", i+1, text)
		}
	}
}

// A panic in one request ends only that request, and its text does not reach the caller.
func TestPanicsAreProblems(t *testing.T) {
	srv := closedServer(t, Limits{}) // without a node, reading the state panics
	w, p := ask(srv, "GET", "/v1/markets", "")
	if w.Code != 500 || p.Code != "Unavailable" || strings.Contains(w.Body.String(), "nil pointer") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// serve runs a server without a node on a socket.
func serve(t *testing.T, srv *Server) (address string, stop func()) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return listener.Addr().String(), serveOn(t, srv, listener)
}

// connectInBubble runs a server without a node on a network in memory, and returns a connection to it.
// On simulated time, no short time limit ends the handshake.
func connectInBubble(t *testing.T, srv *Server) *tls.Conn {
	t.Helper()
	t.Cleanup(func() { <-time.After(time.Minute) }) // net/http waits before it closes a connection
	listener := new(memnet.Network).Listen()
	serveOn(t, srv, listener)
	raw, err := listener.DialInMemory(t.Context(), listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	if err := raw.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	return tls.Client(raw, &tls.Config{InsecureSkipVerify: true})
}

func serveOn(t *testing.T, srv *Server, listener net.Listener) (stop func()) {
	t.Helper()
	identity, err := newIdentity(identityConfig{
		dir: t.TempDir(), hosts: []string{"localhost", "127.0.0.1"}, cluster: srv.config.Genesis.Cluster, node: "node-a",
		nodeKey: srv.config.NodeKey, log: srv.config.Logger,
	}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	srv.identity = identity
	machine, err := fsm.New(srv.config.Genesis)
	if err != nil {
		t.Fatal(err)
	}
	// Without a node there is only the first state to look at.
	view := machine.View()
	srv.conditions = conditions.NewWatcher(func() *conditions.Sight { return &conditions.Sight{View: view} })
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- srv.Run(ctx, listener) }()
	var done bool
	stop = func() {
		if done {
			return
		}
		done = true
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the server ended: %v", err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func dialTLS(t *testing.T, address string, protocols ...string) *tls.Conn {
	t.Helper()
	c, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: protocols})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	return c
}

// The server disconnects a client that sends a header slowly or never finishes it.
func TestSlowHeaderTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := closedServer(t, Limits{})
		srv.config.ReadHeaderTimeout = 200 * time.Millisecond
		c := connectInBubble(t, srv)
		if _, err := fmt.Fprint(c, "GET /v1/markets HTTP/1.1\r\nHost: x\r\nX-Slow: "); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if _, err := bufio.NewReader(c).ReadString('\n'); err == nil || isTimeout(err) {
			t.Errorf("the connection is open after %s: %v", time.Since(begun), err)
		}
	})
}

// The server also disconnects a client that announces a body and does not send it.
func TestSlowBodyTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := closedServer(t, Limits{})
		srv.config.ReadHeaderTimeout = 100 * time.Millisecond
		c := connectInBubble(t, srv)
		if _, err := fmt.Fprint(c, "POST /v1/commands HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{"); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusBadRequest {
			t.Errorf("status %d", response.StatusCode)
		}
	})
}

// The same limit applies to a connection that never completes its handshake.
func TestHandshakeTimeout(t *testing.T) {
	srv := closedServer(t, Limits{})
	srv.config.ReadHeaderTimeout = 200 * time.Millisecond
	address, _ := serve(t, srv)
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("a silent connection was kept: %v", err)
	}
}

func TestLongHeaderIsRefused(t *testing.T) {
	srv := closedServer(t, Limits{})
	address, _ := serve(t, srv)
	c := dialTLS(t, address)
	// The HTTP library reads up to 4 KiB more than the limit before it gives up.
	if _, err := fmt.Fprintf(c, "GET /openapi.json HTTP/1.1\r\nHost: x\r\nX-Long: %s\r\n\r\n", strings.Repeat("a", maxHeaderBytes+8192)); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("status %d", response.StatusCode)
	}
}

func TestHTTP2IsOffered(t *testing.T) {
	address, _ := serve(t, closedServer(t, Limits{}))
	if got := dialTLS(t, address, "h2").ConnectionState().NegotiatedProtocol; got != "h2" {
		t.Errorf("protocol %q", got)
	}
}

func TestServerEndsWithItsContext(t *testing.T) {
	address, stop := serve(t, closedServer(t, Limits{}))
	dialTLS(t, address) // an open connection does not delay the shutdown
	stop()
	if c, err := net.Dial("tcp", address); err == nil {
		c.Close()
		t.Error("the server still listens")
	}
}

func TestOps(t *testing.T) {
	srv := closedServer(t, Limits{})
	ready := fmt.Errorf("not ready: no leader is known")
	o := OpsServer{Ready: func() error { return ready }, Gatherer: srv.config.Registry, Logger: srv.config.Logger}
	ask(srv, "GET", "/v1/nothing", "")
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		o.mux().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		return w
	}
	if w := get("/livez"); w.Code != 200 {
		t.Errorf("livez: %d", w.Code)
	}
	if w := get("/readyz"); w.Code != 503 || w.Body.String() != "not ready: no leader is known\n" {
		t.Errorf("readyz: %d %s", w.Code, w.Body)
	}
	ready = nil
	if w := get("/readyz"); w.Code != 200 {
		t.Errorf("readyz: %d", w.Code)
	}
	if w := get("/metrics"); w.Code != 200 || !strings.Contains(w.Body.String(), `tallyvault_http_requests_total{route="other",status="404"} 1`) {
		t.Errorf("metrics: %d %s", w.Code, w.Body)
	}
	if w := get("/debug/pprof/"); w.Code != 200 || !strings.Contains(w.Body.String(), "/debug/pprof/heap\n") {
		t.Errorf("the list of profiles: %d %s", w.Code, w.Body)
	}
	if w := get("/debug/pprof/heap"); w.Code != 200 || w.Body.Len() == 0 {
		t.Errorf("heap profile: %d", w.Code)
	}
	if w := get("/debug/pprof/profile?seconds=121"); w.Code != 400 {
		t.Errorf("a profile of two minutes and more: %d", w.Code)
	}
	if w := get("/v1/markets"); w.Code != 404 {
		t.Errorf("the operator's listener serves the API: %d", w.Code)
	}
}
