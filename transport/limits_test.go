package transport

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// unshared returns budgets without the common one of strangers.
func unshared(limits Limits) *budgets {
	b := newBudgets(limits, newProofs())
	b.strangers = rate.NewLimiter(rate.Inf, 0)
	return b
}

func TestBudgetsAreSeparateAndRefill(t *testing.T) {
	b := unshared(Limits{ChecksPerSecond: 10, ChecksBurst: 20})
	now := time.UnixMilli(1_764_000_000_000)
	one, two := addressOf("192.0.2.1:1000"), addressOf("192.0.2.2:1000")
	if left, ok := b.take(one, 20, now); !ok || left.Remaining != 0 || left.Limit != 20 || left.Reset != 2*time.Second {
		t.Fatalf("first take: %+v, %v", left, ok)
	}
	left, ok := b.take(one, 5, now)
	if ok || left.Wait != time.Second {
		t.Fatalf("empty budget: %+v, %v", left, ok)
	}
	if h := left.headers(); h.Get("Retry-After") != "1" || h.Get("Ratelimit-Remaining") != "0" || h.Get("Ratelimit-Limit") != "20" || h.Get("Ratelimit-Reset") != "2" {
		t.Errorf("headers %v", h)
	}
	if _, ok := b.take(two, 20, now); !ok {
		t.Error("one address used up another's budget")
	}
	if left, ok := b.take(one, 5, now.Add(time.Second)); !ok || left.Remaining != 5 {
		t.Errorf("after a second: %+v, %v", left, ok)
	}
}

func TestBudgetsForgetIdleAddressesAndAreBounded(t *testing.T) {
	b := unshared(Limits{ChecksPerSecond: 1, ChecksBurst: 2})
	now := time.UnixMilli(1_764_000_000_000)
	address := func(i int) netip.Prefix {
		return addressOf(fmt.Sprintf("10.%d.%d.%d:1", i>>16, i>>8&255, i&255))
	}
	for i := range maxAddresses {
		b.take(address(i), 1, now)
	}
	if len(b.accounts) != maxAddresses {
		t.Fatalf("%d addresses remembered", len(b.accounts))
	}
	// All known addresses are busy, so new ones share one budget.
	if _, ok := b.take(address(maxAddresses), 2, now); !ok {
		t.Error("the first newcomer was refused")
	}
	if _, ok := b.take(address(maxAddresses+1), 1, now); ok {
		t.Error("newcomers do not share a budget")
	}
	if len(b.accounts) != maxAddresses {
		t.Errorf("%d addresses remembered", len(b.accounts))
	}
	later := now.Add(time.Minute)
	if _, ok := b.take(address(maxAddresses+2), 2, later); !ok || len(b.accounts) != 1 {
		t.Errorf("idle addresses are kept: %d", len(b.accounts))
	}
}

func TestAddressOf(t *testing.T) {
	for remote, want := range map[string]string{
		"192.0.2.7:443":              "192.0.2.7/32",
		"[::ffff:192.0.2.7]:443":     "192.0.2.7/32",
		"[2001:db8:1:2:3:4:5:6]:443": "2001:db8:1:2::/64",
		"[fe80::1%eth0]:443":         "fe80::/64",
		"":                           "invalid Prefix",
		"pipe":                       "invalid Prefix",
	} {
		if got := addressOf(remote).String(); got != want {
			t.Errorf("addressOf(%q) = %s, want %s", remote, got, want)
		}
	}
}

// When the table of addresses is full, not every request of a further address searches
// the whole table.
func TestIdleAddressSearchIsLimited(t *testing.T) {
	b := unshared(Limits{ChecksPerSecond: 1000, ChecksBurst: 1024})
	now := time.Unix(1_764_000_000, 0)
	address := func(n int) netip.Prefix { return addressOf(fmt.Sprintf("10.%d.%d.%d:1", n>>16, n>>8&255, n&255)) }
	for n := range maxAddresses {
		b.take(address(n), 100, now)
	}
	for _, tt := range []struct {
		after time.Duration
		own   bool
	}{{0, false}, {sweepEvery / 2, false}, {sweepEvery, true}} {
		if own := b.accountOf(address(maxAddresses), false, now.Add(tt.after)) != b.overflow; own != tt.own {
			t.Errorf("after %s: a budget of its own: %v", tt.after, own)
		}
	}
}

// Strangers share a budget, so that many of them cannot exhaust the node. Addresses with a
// key do not depend on it, and every stranger can still do enough to prove one.
func TestStrangersShareABudget(t *testing.T) {
	b := newBudgets(Limits{ChecksPerSecond: 100, ChecksBurst: 1024}, newProofs())
	now := time.UnixMilli(1_764_000_000_000)
	address := func(i int) netip.Prefix { return addressOf(fmt.Sprintf("192.0.2.%d:1", i)) }
	total := 0
	for i := range 64 {
		for range 512 {
			if _, ok := b.take(address(i), 1, now); ok {
				total++
			}
		}
	}
	if most := 1024 + 64*modestBurst; total > most || total < 1024 {
		t.Errorf("64 strangers used %d checks, at most %d are allowed", total, most)
	}
	left, ok := b.take(address(63), 1, now)
	if ok || !left.Shared || left.Wait != time.Second {
		t.Errorf("a greedy stranger: %+v, %v", left, ok)
	}
	newcomer := address(100)
	if _, ok := b.take(newcomer, handshakePrice+16*requestPrice, now); !ok {
		t.Error("a newcomer cannot prove a key with its first reads side by side")
	}
	if _, ok := b.take(newcomer, 900, now); ok {
		t.Error("a newcomer used more than the common budget has")
	}
	b.proofs.add(newcomer, "ada", now)
	if _, ok := b.take(newcomer, 100, now); !ok {
		t.Error("a proven address depends on strangers")
	}
}

// Every request is charged when it starts, even if it is cancelled, and long answers cost more.
func TestEveryRequestIsCharged(t *testing.T) {
	srv := closedServer(t, Limits{ChecksPerSecond: 0.001, ChecksBurst: maxBatchLines})
	conn := &countedConn{}
	get := func(path string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r = r.WithContext(withConn(r.Context(), conn))
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, r)
		return w
	}
	remaining := func() int {
		left, _ := srv.budgets.take(addressOf("192.0.2.1:1"), 0, time.Now()) // the address of httptest
		return left.Remaining
	}
	if w := get("/openapi.json"); w.Code != http.StatusOK || remaining() != maxBatchLines-requestPrice-w.Body.Len()/bytesPerCheck || w.Body.Len() < bytesPerCheck {
		t.Errorf("%d: %d bytes left a budget of %d", w.Code, w.Body.Len(), remaining())
	}
	for remaining() > 0 {
		if w := get("/unknown"); w.Code != http.StatusNotFound {
			t.Fatalf("with budget left: %d %s", w.Code, w.Body)
		}
	}
	for n := 1; n <= maxRefusedRequests; n++ {
		w := get("/unknown")
		if w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") == "" {
			t.Fatalf("without a budget: %d %v", w.Code, w.Header())
		}
		if closed := w.Header().Get("Connection") == "close"; closed != (n == maxRefusedRequests) {
			t.Errorf("refusal %d closes the connection: %v", n, closed)
		}
	}
	if n := conn.running.Load(); n != 0 {
		t.Errorf("%d requests seem to run", n)
	}
}

// The bytes of a body are paid for before anything parses them, and they are not charged
// again as signature checks.
func TestBodiesAreCharged(t *testing.T) {
	srv := closedServer(t, Limits{ChecksPerSecond: 0.001, ChecksBurst: maxBatchLines})
	post := func(path string, length int) int {
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, strings.NewReader(strings.Repeat("x", length))))
		return w.Code
	}
	left := maxBatchLines
	for _, tt := range []struct {
		path           string
		checks, status int
	}{
		{"/v1/commands:batch", 600, http.StatusOK},
		{"/v1/commands", 20, http.StatusBadRequest},
		{"/v1/commands:batch", 500, http.StatusTooManyRequests},
	} {
		if status := post(tt.path, tt.checks*parsedPerCheck); status != tt.status {
			t.Errorf("%s with a body for %d checks: %d, want %d", tt.path, tt.checks, status, tt.status)
		}
		if tt.status == http.StatusTooManyRequests {
			left -= requestPrice
		} else {
			left -= tt.checks
		}
		if now, _ := srv.budgets.take(addressOf("192.0.2.1:1"), 0, time.Now()); now.Remaining != left {
			t.Errorf("%s with a body for %d checks leaves %d, want %d", tt.path, tt.checks, now.Remaining, left)
		}
	}
}

func BenchmarkOneAddressMore(b *testing.B) {
	budgets := unshared(Limits{ChecksPerSecond: 0.001, ChecksBurst: 1024})
	now := time.Unix(1_764_000_000, 0)
	for n := range maxAddresses {
		budgets.take(addressOf(fmt.Sprintf("10.%d.%d.%d:1", n>>16, n>>8&255, n&255)), 100, now)
	}
	more := addressOf("192.0.2.1:1")
	for b.Loop() {
		budgets.take(more, 0, now)
	}
}

// slowReader takes an answer at the least rate, until its deadline.
type slowReader struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (s *slowReader) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return nil
}

func (s *slowReader) Write(p []byte) (int, error) {
	<-time.After(time.Duration(len(p)) * time.Second / transfer.ClientRate)
	if time.Now().After(s.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return s.ResponseRecorder.Write(p)
}

// A long answer may take its time while there is room for it. Without room it is sent too, but not slowly.
func TestMemoryForSlowAnswersIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := closedServer(t, Limits{})
		long := make([]byte, 3*shortAnswer)
		srv.mux.HandleFunc("/long", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(long) })
		srv.answers.ofEach = len(long)
		readsWhole := func(address string) bool {
			r := httptest.NewRequest(http.MethodGet, "/long", http.NoBody)
			r.RemoteAddr = address
			w := &slowReader{httptest.NewRecorder(), time.Now().Add(workTimeout)}
			srv.ServeHTTP(w, r)
			return w.Body.Len() == len(long)
		}
		first := make(chan bool)
		go func() { first <- readsWhole("192.0.2.1:1") }()
		synctest.Wait()
		if w, _ := ask(srv, http.MethodGet, "/long", ""); w.Body.Len() != len(long) {
			t.Errorf("a fast reader got %d bytes", w.Body.Len())
		}
		if readsWhole("192.0.2.1:2") {
			t.Error("an address holds more than its room")
		}
		if !readsWhole("192.0.2.2:1") || !<-first || len(srv.answers.byAddress) != 0 {
			t.Errorf("an answer with room was cut, or keeps its room: %v", srv.answers.byAddress)
		}
	})
}
