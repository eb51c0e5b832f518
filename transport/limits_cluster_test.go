//go:build system

package transport_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// An address without budget receives the time at which it can continue.
func TestSystemChecksAreBudgeted(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	u := c.another(t, transport.Config{Limits: transport.Limits{ChecksPerSecond: 0.01, ChecksBurst: 1024}}, nil).url
	forged := c.Reading(1, 1, base)
	forged.Signatures[0].Sig[0] ^= 1
	lines := bytes.Repeat(append(forged.JSON(), '\n'), 960)
	response, text := s.do(t, "POST", u+"/v1/commands:batch", "", lines)
	if response.StatusCode != 200 || strings.Count(string(text), "SignatureInvalid") == 0 || response.Header.Get("RateLimit-Remaining") != "60" { // the handshake has cost 4
		t.Fatalf("%d %v %.200s", response.StatusCode, response.Header, text)
	}
	for status, n := 403, 0; status != 429; n++ {
		response, text := s.do(t, "POST", u+"/v1/commands", "", forged.JSON())
		if status = response.StatusCode; status != 403 && n == 0 || n > 60 {
			t.Fatalf("single command %d: %d %s", n, response.StatusCode, text)
		}
	}
	for path, body := range map[string][]byte{"/v1/commands": forged.JSON(), "/v1/commands:batch": lines} {
		response, text := s.do(t, "POST", u+path, "", body)
		p := decode[api.Problem](t, text)
		if response.StatusCode != 429 || p.Code != "RateLimited" || p.Logged || response.Header.Get("Retry-After") == "" || response.Header.Get("RateLimit-Limit") != "1024" {
			t.Errorf("%s: %d %v %s", path, response.StatusCode, response.Header, text)
		}
	}
	if response, _ := s.do(t, "GET", u+"/v1/markets", s.token(t, "ada"), nil); response.StatusCode != 429 {
		t.Errorf("a token was checked: %d", response.StatusCode)
	}
	for _, path := range []string{"/v1/nodes", "/v1/genesis"} {
		if response, _ := s.do(t, "GET", u+path, "", nil); response.StatusCode != 429 {
			t.Errorf("%s: %d", path, response.StatusCode)
		}
	}
	// Another server of the same node has budgets of its own.
	if _, err := c.Client("").Submit(c.Context(), c.Reading(1, 1, base)); err != nil {
		t.Error(err)
	}
}

// A request that the caller cancels at once, which resets its HTTP/2 stream, is charged too.
func TestSystemCancelledRequestsAreCharged(t *testing.T) {
	c := start(t, nil)
	s := &story{threeNodes: c, web: insecure(t)}
	h := c.another(t, transport.Config{Limits: transport.Limits{ChecksPerSecond: 0.01, ChecksBurst: 1024}}, nil)
	if response, _ := s.do(t, "GET", h.url+"/v1/nodes", "", nil); response.StatusCode != 200 {
		t.Fatal(response.Status)
	}
	for sum(t, h.registry, "tallyvault_http_requests_total", "") < 1024 && s.Context().Err() == nil {
		for range 2 {
			ctx, cancel := context.WithCancel(s.Context())
			ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { cancel() }})
			r, err := http.NewRequestWithContext(ctx, "GET", h.url+"/v1/events", nil)
			if err != nil {
				t.Fatal(err)
			}
			if response, err := s.web.Do(r); err == nil {
				response.Body.Close()
			}
			cancel()
		}
	}
	// After several refusals the node also closes the connection.
	if response, err := s.web.Get(h.url + "/v1/nodes"); err == nil {
		response.Body.Close()
		if response.StatusCode != 429 {
			t.Errorf("after 1,024 cancelled requests: %s", response.Status)
		}
	}
}

// publicRecords is the rule in genesis that opens all records.
func publicRecords(g *genesis.Genesis) { g.PublicRecords = true }

// If the genesis opens all records, no read needs a token.
func TestSystemPublicRecords(t *testing.T) {
	c := &threeNodes{change: func(config *transport.Config) { config.ReadHeaderTimeout = 250 * time.Millisecond }}
	c.inBubble(t, publicRecords, func(t *testing.T, s *story) {
		for _, path := range []string{"/v1/markets", "/v1/accounts", "/v1/status", "/v1/digest", "/v1/treasury/export"} {
			if response, text := s.do(t, "GET", c.Nodes[1].URL+path, "", nil); response.StatusCode != 200 {
				t.Errorf("%s: %d %s", path, response.StatusCode, text)
			}
		}
		// A long poll may last longer than the time limit for receiving a request, here a
		// second, also with HTTP/1.1.
		s.web = c.webInMemory(t, false)
		begun := time.Now()
		response, text := s.do(t, "GET", c.Nodes[1].URL+"/v1/readings?market=energy&wait=2", "", nil)
		if took := time.Since(begun); response.StatusCode != 200 || response.ProtoMajor != 1 || took < 2*time.Second {
			t.Errorf("answered after %s: %d %s", took, response.StatusCode, text)
		}
	})
}

// A read that asks for a distant entry waits for 30 s and is then refused. It never gets an older state.
func TestSystemDistantIndex(t *testing.T) {
	new(threeNodes).inBubble(t, publicRecords, func(t *testing.T, s *story) {
		begun := time.Now()
		response, text := s.do(t, "GET", s.Nodes[0].URL+"/v1/accounts?consistency=stale&min_index=999999999", "", nil)
		if response.StatusCode != 503 || !strings.Contains(string(text), "the request timed out") {
			t.Errorf("%d %s", response.StatusCode, text)
		}
		if took := time.Since(begun); took != 30*time.Second {
			t.Errorf("the node waited for %s", took)
		}
	})
}

// FuzzSystemRequests sends arbitrary paths and queries to a real node. The answer must be a
// document or a problem, and never an internal error.
func FuzzSystemRequests(f *testing.F) {
	for _, seed := range []string{
		"/v1/readings?market=energy&after=18446744073709551615&limit=1000", "/v1/meters?after=%00", "/v1/accounts?after=payer/city",
		"/v1/keys?after=ffffffffffffffffffffffffffffffff", "/v1/lanes?key=00000000000000000000000000000000&lane=m/x",
		"/v1/receipts/18446744073709551615", "/v1/receipts/0.tlog-proof", "/tile/5/000", "/tile/0/x999/999/999.p/1",
		"/v1/readings/energy/18446744073709551616", "/v1/settlements/energy/1", "/v1/policy?format=text", "//v1//nodes", "/v1/commands/%2e%2e",
		"/v1/markets?consistency=stale&min_index=0", "/v1/providers?after=zzzz&limit=1",
		"/v1/explain/energy/1", "/v1/explain/settlement%2Fenergy%2F18446744073709551616", "/v1/explain//", "/v1/explain/disbursement/",
		"/v1/explain/" + strings.Repeat("ab", 32), "/v1/providers/sunny/position?after=energy/0", "/v1/schemas/..%2fx", "/reference?x=1",
		"/v1/treasury/disbursements?status=draft,,&from_epoch=18446744073709551615", "/v1/treasury/disbursements?since=-9223372036854775808&before=18446744073709551615",
		"/v1/treasury/timeline?disbursement=" + strings.Repeat("00", 32), "/v1/treasury/history?before=0&limit=1000", "/v1/treasury/withdrawals?after=0",
		"/v1/events?kind=none", "/v1/events?after=-1", "/v1/events?market=" + strings.Repeat("x", 65),
	} {
		f.Add(seed)
	}
	c := startWith(f, func(config *transport.Config) {
		config.Limits = transport.Limits{ChecksPerSecond: 1e9, ChecksBurst: 1e9}
	}, publicRecords)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	f.Cleanup(transport.CloseIdleConnections)
	f.Fuzz(func(t *testing.T, target string) {
		if strings.Contains(target, "wait") || strings.Contains(target, "min_index") {
			t.Skip("waiting is tested elsewhere")
		}
		r, err := http.NewRequest("GET", c.Nodes[0].URL+"/"+strings.TrimPrefix(target, "/"), nil)
		if err != nil {
			t.Skip("no URL")
		}
		response, err := transport.RoundTrip(r)
		if err != nil {
			t.Skip("no request")
		}
		defer response.Body.Close()
		problem := response.Header.Get("Content-Type") == api.ProblemContentType
		if response.StatusCode >= 500 || (response.StatusCode == 404 && !problem) {
			t.Errorf("%q: %d", target, response.StatusCode)
		}
	})
}
