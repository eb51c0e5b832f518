package agent

import (
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// pageOfOne returns the open reading after a number, of a market with two.
func pageOfOne(t *testing.T, after string) api.Readings {
	s := command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, 32))}
	n, _ := strconv.Atoi(after)
	e, err := s.Build(&fsm.SubmitReading{Market: "energy", Meter: "m", Register: 1000, MeasuredAt: int64(n + 1)}, "m/m", uint64(n)+1, time.UnixMilli(1), time.Minute)
	if err != nil {
		t.Error(err)
	}
	id := e.Identity().String()
	page := api.Readings{
		Last: 2, Commands: []api.SignedCommand{{Signed: api.EnvelopeOf(e)}},
		Readings: []api.Reading{{Market: "energy", Number: api.Uint64(n + 1), Identity: id, Command: id}},
	}
	if n == 0 {
		page.Next = "1"
	}
	return page
}

// voterAt returns a voter that talks to one node.
func voterAt(t *testing.T, node http.HandlerFunc) *marketVoter {
	server := httptest.NewTLSServer(node)
	t.Cleanup(server.Close)
	config := client.Config{URLs: []string{server.URL}, CA: x509.NewCertPool(), NoRetry: true, Timeout: testrun.Deadline(5 * time.Second)}
	config.CA.AddCert(server.Certificate())
	c, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	w := voterWith(10)
	w.agent.config.Client, w.nonce, w.lane = c, 1, "0"
	w.agent.signer = command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, 32))}
	w.agent.references, w.agent.lastAnswer = newSeriesCache(Policy{}, nil, nil, nil), map[string]time.Time{}
	w.facts, w.rowAt = map[string]*Facts{"m": {}}, time.Now()
	return w
}

// While a vote has no outcome yet, the agent requests the next page. After a refused vote it votes on
// the same page again.
func TestNextPageIsRequestedDuringAVote(t *testing.T) {
	pages, votes := make(chan string, 8), 0
	w := voterAt(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == string(api.GetFeed) { // as at a node of release dbe36273
			w.Header().Set("Content-Type", api.ProblemContentType)
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusNotFound, Code: string(fsm.NotFound)})
			return
		}
		if r.Method == http.MethodGet {
			after := r.URL.Query().Get("after")
			pages <- after
			_ = json.NewEncoder(w).Encode(pageOfOne(t, after))
			return
		}
		if votes++; votes < 3 {
			for after := ""; after != "1"; {
				select {
				case after = <-pages:
				case <-r.Context().Done():
					return
				}
			}
		}
		if votes == 1 {
			w.Header().Set("Content-Type", api.ProblemContentType)
			w.WriteHeader(http.StatusForbidden)
			_ = json.NewEncoder(w).Encode(api.Problem{Code: string(fsm.Unauthorized)})
			return
		}
		var sent api.Envelope
		_ = json.NewDecoder(r.Body).Decode(&sent)
		e, _ := sent.Decode()
		_ = json.NewEncoder(w).Encode(api.Outcome{ID: envelope.IdentityOf(e.PayloadType, e.Payload).String(), Accepted: true})
	})
	for step, cursor := range []uint64{0, 1, 2} {
		if err := w.step(t.Context()); (err != nil) != (step == 0) || w.cursor != cursor {
			t.Fatalf("step %d: %v; the cursor is %d, want %d", step, err, w.cursor, cursor)
		}
	}
}
