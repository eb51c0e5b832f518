//go:build system

package transport_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// An agent keeps one request for readings open, and votes soon after one arrives. It continues when
// the node or something before it ends that request.
func TestSystemAgentWaitsForReadings(t *testing.T) {
	r := runner{t, start(t, nil)}
	r.c.World()
	var requests atomic.Int64
	var broken atomic.Bool
	t.Cleanup(r.attester(r.c.through("oracle-a", 0, func(w http.ResponseWriter, request *http.Request) bool {
		if request.URL.Path != "/v1/feed" {
			return false
		}
		requests.Add(1)
		if broken.CompareAndSwap(true, false) {
			http.Error(w, "no node behind this proxy", http.StatusBadGateway)
			return true
		}
		return false
	}), 1_000_000, nil))
	nonce := uint64(0)
	vote := func() {
		t.Helper()
		nonce++
		if _, err := r.c.Client("").Submit(r.c.Context(), r.c.Reading(nonce, 5000+nonce, base.Add(time.Duration(nonce)*time.Minute))); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		r.c.Until(fmt.Sprintf("a vote on reading %d", nonce), func() bool { return len(r.reading(int(nonce)).Votes) == 1 })
		if took := time.Since(begun); testrun.TooSlow(took, 10*time.Second) {
			t.Errorf("voted after %s", took)
		}
	}
	vote()
	before, begun := requests.Load(), time.Now()
	for range 5 {
		vote()
	}
	// One answer for each reading, the request that follows it, and the empty answers of a slow run.
	if most := 6 + int64(time.Since(begun)/(10*time.Second)); requests.Load()-before > most {
		t.Errorf("%d requests for 5 readings", requests.Load()-before)
	}
	broken.Store(true) // for the request after the next answer
	vote()
	vote()
	if broken.Load() {
		t.Error("no request failed")
	}
}
