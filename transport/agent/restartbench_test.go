package agent

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	runtimemetrics "runtime/metrics"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

var restartMeters = flag.Int("meters", 5000, "half-hourly roofs of BenchmarkRestart; the log has 60 kB for each")

// BenchmarkRestart lets a voter decide on three days of half-hourly roofs, and then starts an agent with its log.
// It reports the seconds until that agent votes, the memory that each of the two keeps for a meter, and the ratio of
// their largest heaps, garbage included.
func BenchmarkRestart(b *testing.B) {
	const readings = 3 * 48
	meters := *restartMeters
	node, path := newStubNode(b, meters, "energy"), filepath.Join(b.TempDir(), "decisions")
	empty := liveHeap()
	var before int64
	peakBefore := peakHeap(func() {
		w := node.voter(b, path, "energy")
		for step := range readings {
			for page := range slices.Chunk(node.meters, pageSize) {
				decideOn(b, w, node.roofReadings("energy", page, step))
			}
		}
		before = liveHeap()
		w.agent.config.Decisions.Close()
	})
	node.open = node.roofReadings("energy", node.meters[:1], readings)
	var took time.Duration
	var after, peak int64
	for range b.N {
		liveHeap()
		peak = peakHeap(func() {
			began := time.Now()
			stop := node.run(b, path)
			<-node.voted
			took, after = time.Since(began), liveHeap()
			if err := stop(); err != nil {
				b.Fatal(err)
			}
		})
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds(), "s/restart")
	b.ReportMetric(float64(took.Nanoseconds())/float64(meters*readings), "ns/decision")
	b.ReportMetric(float64(before-empty)/float64(meters), "B/meter-before")
	b.ReportMetric(float64(after-empty)/float64(meters), "B/meter-after")
	b.ReportMetric(float64(peak)/1e6, "MB-peak")
	b.ReportMetric(float64(peak)/float64(peakBefore), "peak/peak-before")
}

// peakHeap returns the largest size of the heap while a function runs.
func peakHeap(run func()) int64 {
	var peak int64
	done := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		heap := []runtimemetrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		for {
			runtimemetrics.Read(heap)
			peak = max(peak, int64(heap[0].Value.Uint64()))
			select {
			case <-done:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
	run()
	close(done)
	watch.Wait()
	return peak
}

// stubNode is a committee of one node with the same roofs in each market. It never answers a vote.
type stubNode struct {
	lanes  []api.Lane
	config Config
	meters []api.Meter
	voted  chan struct{}

	mu      sync.Mutex
	markets []api.Market
	last    map[string]uint64 // number of each market's newest reading
	open    []api.Reading
}

var stubKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func newStubNode(t testing.TB, meters int, markets ...string) *stubNode {
	n := &stubNode{last: map[string]uint64{}, voted: make(chan struct{}, maxMarkets)}
	for i := range meters {
		n.meters = append(n.meters, api.Meter{Meter: fmt.Sprintf("pv-%07d", i), Capacity: 5000, Decimals: 3, IntervalMs: hourMs / 2})
	}
	example, err := ReadPolicy("../../deploy/examples/oracle_policy.json")
	if err != nil {
		t.Fatal(err)
	}
	policy := Policy{Default: Abstain}
	for _, market := range markets {
		rule := example.Rules[0]
		rule.Market = market
		policy.Rules = append(policy.Rules, rule)
		n.markets = append(n.markets, api.Market{MarketRow: api.MarketRow{
			Market: market, Unit: "kWh", SkewMs: 5 * minuteMs, MaxGapMs: 7 * dayMs, ExpiryBlocks: 3600,
		}})
	}
	server := httptest.NewTLSServer(n)
	t.Cleanup(server.Close)
	trusted := x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	c, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: trusted, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	n.config = Config{Client: c, Key: stubKey, Policy: policy, VoteAtOnce: true}
	return n
}

func (n *stubNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		_ = json.NewDecoder(r.Body).Decode(new(api.Envelope)) // only then the server notices the end of the request
		n.voted <- struct{}{}
		<-r.Context().Done()
		return
	}
	answer := n.answer(r)
	if problem, refused := answer.(api.Problem); refused {
		w.Header().Set("Content-Type", api.ProblemContentType)
		w.WriteHeader(problem.Status)
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (n *stubNode) answer(r *http.Request) any {
	n.mu.Lock()
	defer n.mu.Unlock()
	query := r.URL.Query()
	switch r.URL.Path {
	case string(api.GetKeys):
		return api.Keys{Keys: []api.Key{{Principal: "me", Role: genesis.RoleOracle}}}
	case string(api.GetStatus):
		return api.Status{BlockMs: 1000}
	case string(api.GetMarkets):
		return api.Markets{Markets: n.markets}
	case string(api.GetMeters):
		page := api.Meters{Meters: n.meters[sort.Search(len(n.meters), func(i int) bool { return n.meters[i].Meter > query.Get("after") }):]}
		if len(page.Meters) > pageSize {
			page.Meters, page.Next = page.Meters[:pageSize], page.Meters[pageSize-1].Meter
		}
		return page
	case string(api.GetReadings):
		after, _ := strconv.ParseUint(query.Get("after"), 10, 64)
		page := api.Readings{Last: api.Uint64(n.last[query.Get("market")])}
		for _, open := range n.open {
			if open.Market == query.Get("market") && uint64(open.Number) > after {
				signed := sign(&open)
				page.Readings, page.Commands = append(page.Readings, open), append(page.Commands, signed)
			}
		}
		return page
	case string(api.GetLanes):
		return api.Lanes{Lanes: n.lanes}
	case string(api.GetFeed):
		return api.Problem{Status: http.StatusNotFound, Code: string(fsm.NotFound)}
	}
	return struct{}{}
}

// sign returns the command of a reading, and gives the reading its identity.
func sign(r *api.Reading) api.SignedCommand {
	body := &fsm.SubmitReading{Market: r.Market, Meter: r.Meter, Register: uint64(*r.Register), MeasuredAt: r.MeasuredAt}
	e, err := command.Signer{Key: stubKey}.Build(body, "m/"+r.Meter, uint64(r.Number), time.UnixMilli(r.MeasuredAt), time.Minute)
	if err != nil {
		panic(err)
	}
	r.Identity, r.Command = e.Identity().String(), e.Identity().String()
	return api.SignedCommand{Signed: api.EnvelopeOf(e)}
}

// roofRegister returns the register of a sound roof after a number of half hours.
func roofRegister(step int) api.Base {
	at := time.Date(2026, 8, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(step) * time.Hour / 2)
	value := 1_000_001
	for i := range step + 1 {
		fromNoon := i%48 - 24
		value += max(0, 2000-13*fromNoon*fromNoon)
	}
	return api.Base{Register: api.Uint64(value), MeasuredAt: at.UnixMilli()}
}

// roofReadings numbers a new reading of each of some meters, whose base is the reading before.
func (n *stubNode) roofReadings(market string, meters []api.Meter, step int) []api.Reading {
	page, now, base := make([]api.Reading, 0, len(meters)), roofRegister(step), roofRegister(step-1)
	for _, m := range meters {
		n.last[market]++
		r := reading(n.last[market], uint64(now.Register), now.MeasuredAt)
		r.Market, r.Meter, r.Base = market, strings.Clone(m.Meter), new(base)
		page = append(page, r)
	}
	return page
}

// agent returns an agent with a log that keeps all decisions.
func (n *stubNode) agent(t testing.TB, path string) *Agent {
	config := n.config
	var err error
	if config.Decisions, err = OpenDecisions(path, LogOptions{Files: mostLogFiles}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { config.Decisions.Close() })
	a, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// voter returns a voter with the facts about all meters and a new log.
func (n *stubNode) voter(t testing.TB, path, market string) *marketVoter {
	w := watcherBy(n.config.Policy)
	w.agent, w.market, w.facts = n.agent(t, path), market, map[string]*Facts{}
	w.agent.blockMs, w.agent.config.Decisions.owner = 1000, logHead{logName, logVersion, strings.Repeat("0", 32), "me"}
	if err := w.fetchAllFacts(t.Context()); err != nil {
		t.Fatal(err)
	}
	return w
}

// run starts an agent. The result stops it, and returns its error.
func (n *stubNode) run(t testing.TB, path string) (stop func() error) {
	a, ended := n.agent(t, path), make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { ended <- a.Run(ctx) }()
	return func() error {
		cancel()
		defer a.config.Decisions.Close()
		return <-ended
	}
}

// decideOn takes a page through the voter and into its log, and sends nothing.
func decideOn(t testing.TB, w *marketVoter, page []api.Reading) []Decision {
	_, _, decided := w.vote(page)
	w.unlogged = decided
	if err := w.writeDecisions(); err != nil {
		t.Fatal(err)
	}
	w.finishPage(page, page, nil)
	return decided
}
