package transport

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/transport/api"
)

// hanging is a body that does not end before it is released.
type hanging struct {
	reached chan<- struct{}
	letGo   <-chan struct{}
}

func (h hanging) Read([]byte) (int, error) {
	h.reached <- struct{}{}
	<-h.letGo
	return 0, io.EOF
}

// Unfinished bodies use a limited amount of memory, first per address and then in total,
// and free it at their end.
func TestBodyMemoryIsLimited(t *testing.T) {
	srv := closedServer(t, Limits{})
	const length = 1 << 20
	srv.bodies.ofEach, srv.bodies.inAll = 2*length, 16*length
	post := func(address string, body io.Reader) int {
		r := httptest.NewRequest(http.MethodPost, "/v1/commands:batch", body)
		r.RemoteAddr = address
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, r)
		if w.Code == http.StatusServiceUnavailable && w.Header().Get("Retry-After") == "" {
			t.Error("it is not said when to try again")
		}
		return w.Code
	}
	const one, other, third = "192.0.2.1:1", "192.0.2.2:1", "192.0.2.9:1"
	letGo, reached := make(chan struct{}), make(chan struct{})
	var held sync.WaitGroup
	hang := func(address string) {
		for range srv.bodies.ofEach / length {
			held.Go(func() {
				post(address, io.MultiReader(bytes.NewReader(make([]byte, length)), hanging{reached, letGo}))
			})
			<-reached
		}
	}
	hang(one)
	if got := post(one, bytes.NewReader([]byte("{}"))); got != http.StatusServiceUnavailable {
		t.Errorf("an address that holds all it may: %d", got)
	}
	if got := post(other, bytes.NewReader([]byte("{}"))); got == http.StatusServiceUnavailable {
		t.Errorf("another address: %d", got)
	}
	for _, address := range []string{"192.0.2.3:1", "192.0.2.4:1", "192.0.2.5:1", "192.0.2.6:1"} {
		hang(address)
	}
	if got := post(third, bytes.NewReader(make([]byte, length))); got != http.StatusServiceUnavailable {
		t.Errorf("a node that holds all it may for strangers: %d", got)
	}
	if got := post(third, bytes.NewReader([]byte("{}"))); got == http.StatusServiceUnavailable {
		t.Errorf("a small body: %d", got)
	}
	srv.proofs.add(addressOf(third), "ada", time.Now())
	if got := post(third, bytes.NewReader(make([]byte, length))); got == http.StatusServiceUnavailable {
		t.Errorf("a large body from an address that has proven a key: %d", got)
	}
	close(letGo)
	held.Wait()
	if got := post(one, bytes.NewReader([]byte("{}"))); got == http.StatusServiceUnavailable || srv.bodies.open+srv.bodies.reserved != 0 || len(srv.bodies.byAddress) != 0 {
		t.Errorf("when all are over: %d, and %d bytes are held", got, srv.bodies.open)
	}
}

func postPacked(srv *Server, name string, body []byte) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/v1/commands:batch", bytes.NewReader(body))
	r.Header.Set("Content-Encoding", name)
	w := httptest.NewRecorder()
	srv.ServeHTTP(w, r)
	return w
}

// The size, the memory and the budget of a packed body are those of its unpacked bytes.
func TestPackedBodiesCountUnpacked(t *testing.T) {
	for _, name := range []string{coding.Zstd, coding.Gzip} {
		synctest.Test(t, func(t *testing.T) { // no budget refills
			srv := closedServer(t, Limits{})
			expect := func(body []byte, status int, text string) {
				t.Helper()
				if w := postPacked(srv, name, body); w.Code != status || !strings.Contains(w.Body.String(), text) {
					t.Errorf("%s: %d %.300s, want %d with %q", name, w.Code, w.Body, status, text)
				}
			}
			expect(coding.Pack(name, []byte("{}\n{}\n{}\n")), http.StatusOK, `"line":3`)
			expect([]byte("{}\n{}\n{}\n{}\n"), http.StatusBadRequest, "does not match its Content-Encoding")
			expect(coding.Pack(name, make([]byte, maxBatchBytes+1)), http.StatusRequestEntityTooLarge, "when it is unpacked")
			left, _ := srv.budgets.take(addressOf("192.0.2.1:1"), 0, time.Now())
			if paid := left.Limit - left.Remaining; paid < maxBatchBytes/bytesPerCheck {
				t.Errorf("%s: a refused body cost %d checks", name, paid)
			}
			srv.bodies.ofEach = 1 << 20
			expect(coding.Pack(name, make([]byte, 2<<20)), http.StatusServiceUnavailable, "in memory")
			if len(srv.bodies.byAddress) != 0 {
				t.Errorf("%s: memory is still held: %v", name, srv.bodies.byAddress)
			}
		})
	}
}

func TestAnUnknownCodingIsRefusedWithTheKnownOnes(t *testing.T) {
	w := postPacked(closedServer(t, Limits{}), "br", []byte("{}"))
	if w.Code != http.StatusUnsupportedMediaType || w.Header().Get("Content-Type") != api.ProblemContentType {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if got := w.Header().Get("Accept-Encoding"); got != "zstd, gzip" {
		t.Errorf("the node announces %q", got)
	}
}

// Another site must not learn from the length of a page what a signed-in browser sees.
func TestAnswersArePackedUnlessAnotherSiteCanSteerThem(t *testing.T) {
	srv := closedServer(t, Limits{})
	for _, c := range []struct{ query, cookie, site, want string }{
		{"", "", "", coding.Zstd},
		{"?q=guess", "", "cross-site", coding.Zstd},
		{"", "session=1", "same-origin", coding.Zstd},
		{"", "session=1", "cross-site", ""},
		{"?q=guess", "session=1", "same-origin", ""},
		{"?q=guess", "tallyvault-zone=UTC", "same-origin", coding.Zstd},
		{"?q=guess", "tallyvault-zone=UTC; session=1", "same-origin", ""},
	} {
		r := httptest.NewRequest(http.MethodGet, "/openapi.json"+c.query, http.NoBody)
		r.Header = http.Header{"Accept-Encoding": {"gzip", "zstd"}, "Cookie": {c.cookie}, "Sec-Fetch-Site": {c.site}}
		w := httptest.NewRecorder()
		srv.ServeHTTP(w, r)
		if got := w.Header().Get("Content-Encoding"); got != c.want || w.Code != http.StatusOK {
			t.Errorf("%+v: status %d in %q", c, w.Code, got)
		}
	}
}
