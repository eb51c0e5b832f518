//go:build system

package transport_test

import (
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
)

const slowMeter = "slow"

// limitedCommittee takes five readings of a meter at once and two more each second, and three reads of an auditor.
func limitedCommittee(t *testing.T) *threeNodes {
	rates, err := ratelimit.Table{}.With(fsm.CommandNames(), "submit_reading=120/5", "reads@auditor=1/3")
	if err != nil {
		t.Fatal(err)
	}
	return &threeNodes{rates: rates}
}

// noMissedReadings allows no reading that is as old as a meter's interval.
func noMissedReadings(g *genesis.Genesis) {
	g.Markets[0].MaxReadingAgeMs, g.Markets[0].SkewMs = 60_000, 24*3_600_000
}

// mustPost requires that the first node accepts a command at the first attempt.
func (s *story) mustPost(t *testing.T, e envelope.Envelope) {
	t.Helper()
	response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+"/v1/commands", "", e.JSON())
	if response.StatusCode != http.StatusOK || !decode[api.Outcome](t, text).Accepted {
		t.Fatalf("%d %s", response.StatusCode, text)
	}
}

// registerSlowMeter returns a function that signs the meter's readings. The measurements are ahead of the
// cluster's time, so that the meter has missed none.
func (s *story) registerSlowMeter(t *testing.T) func(lane string, nonce uint64) envelope.Envelope {
	s.mustPost(t, s.signedBy(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{
		{Meter: slowMeter, Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 60_000, Decimals: 3, CountsFrom: 1},
	}}, time.Hour, "alice", "bob"))
	start := time.Now()
	return func(lane string, nonce uint64) envelope.Envelope {
		e, err := s.Signer("sunny").Build(&fsm.SubmitReading{
			Market: energy, Meter: slowMeter, Register: nonce, MeasuredAt: start.Add(time.Duration(nonce) * 30 * time.Second).UnixMilli(),
		}, lane, nonce, time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
}

// A client that sends too fast waits, and loses nothing.
func TestSystemClientWaitsForRateLimits(t *testing.T) {
	s := &story{threeNodes: limitedCommittee(t), web: insecure(t)}
	s.found(t, noMissedReadings)
	onLane := s.registerSlowMeter(t)
	s.mustPost(t, onLane("m/"+slowMeter, 1))
	var batch []envelope.Envelope
	for nonce := range testrun.Size[uint64](10, 20) {
		batch = append(batch, onLane("m/"+slowMeter, nonce+2))
	}
	for i, r := range s.Client("sunny").SubmitBatch(s.Context(), batch) {
		if r.Err != nil {
			t.Errorf("reading %d is lost: %v", i+1, r.Err)
		}
	}
	if _, err := s.Client("sunny").Submit(s.Context(), onLane("0", 22)); err != nil {
		t.Errorf("a single reading is lost: %v", err)
	}
}

// A meter that sends too fast is told how long to wait, by every node. Its nonces stay unused.
func TestSystemRateLimits(t *testing.T) {
	limitedCommittee(t).inBubble(t, noMissedReadings, rateLimits)
}

func rateLimits(t *testing.T, s *story) {
	onLane := s.registerSlowMeter(t)
	reading := func(nonce uint64) envelope.Envelope { return onLane("m/"+slowMeter, nonce) }

	s.mustPost(t, reading(1))

	// All of them at once are too fast, and each node forwards them to the same leader.
	var batch []envelope.Envelope
	for nonce := range uint64(20) {
		batch = append(batch, reading(nonce+2))
	}
	for i := range s.Nodes {
		var body []byte
		for _, e := range batch {
			body = append(append(body, e.JSON()...), '\n')
		}
		_, text := s.do(t, http.MethodPost, s.Nodes[i].URL+"/v1/commands:batch", "", body)
		accepted, limited := 0, 0
		for _, line := range splitLines(text) {
			got := decode[api.BatchLine](t, line)
			switch {
			case got.Outcome != nil && got.Outcome.Accepted && limited == 0:
				accepted++
			case got.Problem != nil && got.Problem.Code == "RateLimited" && got.Problem.Fields["retry_after_s"] != "":
				limited++
			default:
				t.Fatalf("node %d: after %d accepted and %d limited lines: %s", i, accepted, limited, line)
			}
		}
		if accepted+limited != len(batch) || limited == 0 {
			t.Errorf("node %d: %d accepted and %d limited", i, accepted, limited)
		}
	}
	for _, e := range batch {
		<-time.After(time.Second / 2)
		s.mustPost(t, e)
	}

	// A single command gets the status and the headers.
	var singles sync.WaitGroup
	var limited atomic.Pointer[envelope.Envelope]
	for lane := range uint64(fsm.NumberedLanes) {
		e := onLane(strconv.FormatUint(lane, 10), 22+lane)
		singles.Go(func() {
			response, text := s.do(t, http.MethodPost, s.Nodes[lane%3].URL+"/v1/commands", "", e.JSON())
			if response.StatusCode == http.StatusOK {
				return
			}
			p := decode[api.Problem](t, text)
			if response.StatusCode != 429 || p.Logged || p.Fields["subject"] != slowMeter || p.Fields["per_minute"] != "120" ||
				response.Header.Get("RateLimit-Limit") != "5" || response.Header.Get("RateLimit-Remaining") != "0" || response.Header.Get("Retry-After") != "1" {
				t.Errorf("%d %v %s", response.StatusCode, response.Header, text)
			}
			limited.Store(&e)
		})
	}
	singles.Wait()
	if limited.Load() == nil {
		t.Fatal("no single command was limited")
	}
	<-time.After(time.Second)
	s.mustPost(t, *limited.Load())

	for range 3 {
		if response, text := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/markets", s.token(t, "ada"), nil); response.StatusCode != 200 {
			t.Fatalf("%d %s", response.StatusCode, text)
		}
	}
	if response, text := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/markets", s.token(t, "ada"), nil); response.StatusCode != 429 || response.Header.Get("Retry-After") == "" {
		t.Errorf("a read too many: %d %s", response.StatusCode, text)
	}
	// Tiles count only by their bytes, so that a first backup is not held to the limit on reads.
	s.Until("a checkpoint", func() bool {
		response, _ := s.do(t, http.MethodGet, s.Nodes[0].URL+"/checkpoint", "", nil)
		return response.StatusCode == 200
	})
	if response, text := s.do(t, http.MethodGet, s.Nodes[0].URL+"/tile/entries/000.p/1", s.token(t, "ada"), nil); response.StatusCode != 200 {
		t.Errorf("a tile after too many reads: %d %s", response.StatusCode, text)
	}
}

func splitLines(text []byte) (lines [][]byte) {
	for start, i := 0, 0; i < len(text); i++ {
		if text[i] == '\n' {
			lines, start = append(lines, text[start:i]), i+1
		}
	}
	return lines
}
