//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The load comes from gateways. Each sends the readings of its own meters through its own
// client.
const (
	gateways     = 10
	metersEach   = 20
	sendEvery    = 100 * time.Millisecond
	mostAtOnce   = 256 // of the readings that waited while no node responded
	decideWithin = 90 * time.Second
	interval     = 10 * time.Second // between two readings of a meter
	step         = 500              // of a register
	decimals     = 3
	capacity     = 1_000_000
	history      = 6 * 24 * time.Hour
)

// load sends readings at a fixed rate and records the answers.
type load struct {
	testbed  *testbed
	who      trial.Parties
	gateways []*gateway
	answers  *answerLog
	reads    laneReads

	stop   context.CancelFunc
	agents context.CancelFunc
	group  errgroup.Group
	done   sync.Once
}

// gateway sends the readings of some meters, in order.
type gateway struct {
	load   *load
	number int
	api    *client.Client
	signer command.Signer
	rate   float64
	meters []*meter
	next   int // index of the next meter
}

type meter struct {
	name  string
	nonce uint64
	since time.Time
}

// newLoad registers provider, payer and meters, and starts gateways, readers and oracle
// agents.
func newLoad(r *testbed, rate int) *load {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	api, err := r.committee.Client(r.committee.Admins[0], r.committee.URLs...)
	if err != nil {
		r.t.Fatal(err)
	}
	defer api.Close()
	l := &load{testbed: r}
	if l.who, err = r.committee.RegisterParties(ctx, api, "faults"); err != nil {
		r.t.Fatal(err)
	}
	if l.answers, err = openAnswerLog(filepath.Join(r.dir, "answers")); err != nil {
		r.t.Fatal(err)
	}
	var rows []fsm.MeterRow
	for g := range gateways {
		rows = append(rows, l.gateway(g, float64(rate)/gateways)...)
	}
	if err := r.committee.RegisterMeters(ctx, api, market, rows); err != nil {
		r.t.Fatal(err)
	}
	l.start()
	return l
}

// gateway adds a gateway and returns the rows of its meters. Each gateway tries another
// node first.
func (l *load) gateway(number int, rate float64) (rows []fsm.MeterRow) {
	urls := l.testbed.committee.URLs
	first := number % len(urls)
	api, err := l.testbed.committee.Client(l.who.Key, append(append([]string{}, urls[first:]...), urls[:first]...)...)
	if err != nil {
		l.testbed.t.Fatal(err)
	}
	g := &gateway{load: l, number: number, api: api, rate: rate, signer: command.Signer{Key: l.who.Key, Cluster: l.testbed.committee.Genesis.Cluster}}
	for m := range metersEach {
		name := fmt.Sprintf("f%s-%02d%03d", l.who.Suffix, number, m)
		g.meters = append(g.meters, &meter{name: name, since: time.Now().Add(-history)})
		rows = append(rows, fsm.MeterRow{
			Meter: name, Provider: l.who.Provider, Payer: l.who.Payer, Capacity: capacity,
			IntervalMs: interval.Milliseconds(), Decimals: decimals, CountsFrom: 1,
		})
	}
	l.gateways = append(l.gateways, g)
	return rows
}

func (l *load) start() {
	sending, stop := context.WithCancel(context.Background())
	attesting, quiet := context.WithCancel(context.Background())
	l.stop, l.agents = stop, quiet
	l.testbed.t.Cleanup(func() { _ = l.end() })
	for _, g := range l.gateways {
		l.group.Go(func() error { return g.run(sending) })
	}
	l.startReaders(sending)
	l.testbed.attest(attesting, &l.group)
}

// attest runs an agent for every oracle until ctx ends. The agents accept all readings.
func (r *testbed) attest(ctx context.Context, group *errgroup.Group) {
	r.t.Helper()
	for _, key := range r.committee.Oracles {
		api, err := r.committee.Client(key, r.committee.URLs...)
		if err != nil {
			r.t.Fatal(err)
		}
		oracle, err := agent.New(agent.Config{
			Client: api, Key: key, Cluster: r.committee.Genesis.Cluster,
			Policy: agent.Policy{Default: agent.Abstain, Rules: []agent.Rule{{Market: market, Meter: "*"}}},
		})
		if err != nil {
			r.t.Fatal(err)
		}
		group.Go(func() error {
			defer api.Close()
			return oracle.Run(ctx)
		})
	}
}

// startReaders starts linearizable reads from every node.
func (l *load) startReaders(ctx context.Context) {
	for _, url := range l.testbed.committee.URLs {
		for range readersEach {
			node, err := l.testbed.committee.Client(l.testbed.committee.Admins[0], url)
			if err != nil {
				l.testbed.t.Fatal(err)
			}
			random := rand.New(rand.NewPCG(l.testbed.random.Uint64(), 2))
			l.group.Go(func() error {
				defer node.Close()
				l.readLanes(ctx, node, random)
				return nil
			})
		}
	}
}

// end stops the gateways, waits until every reading sent has an outcome, and returns the
// errors. A second call does nothing.
func (l *load) end() (err error) {
	l.done.Do(func() {
		l.stop()
		sent := make(chan struct{})
		time.AfterFunc(2*time.Second, func() { close(sent) }) // for the agents to see the last readings
		<-sent
		l.agents()
		err = errors.Join(l.group.Wait(), l.answers.close())
	})
	return err
}

// run sends the readings that are due, ten times a second, until ctx ends.
func (g *gateway) run(ctx context.Context) error {
	defer g.api.Close()
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	began, sent := time.Now(), 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		due := min(int(g.rate*time.Since(began).Seconds())-sent, mostAtOnce)
		if due <= 0 {
			continue
		}
		sent += due
		// Readings sent get an outcome even if the load ends meanwhile.
		deciding, cancel := context.WithTimeout(context.Background(), decideWithin)
		err := g.send(deciding, due)
		cancel()
		if err != nil {
			return err
		}
	}
}

// send sends readings in batches, or singly for every third gateway.
func (g *gateway) send(ctx context.Context, n int) error {
	for n > 0 {
		part := n
		if g.number%3 == 2 {
			part = min(n, len(g.meters)) // one of each meter, so that all can be pending at a time
		}
		envelopes, acts := make([]envelope.Envelope, part), make([]submission, part)
		for i := range part {
			var err error
			if envelopes[i], acts[i], err = g.reading(); err != nil {
				return err
			}
		}
		var results []client.Result
		if g.number%3 == 2 {
			results = g.singly(ctx, envelopes)
		} else {
			results = g.api.SubmitBatch(ctx, envelopes)
		}
		if err := g.load.answers.record(acts, results); err != nil {
			return err
		}
		n -= part
	}
	return nil
}

func (g *gateway) singly(ctx context.Context, envelopes []envelope.Envelope) []client.Result {
	results := make([]client.Result, len(envelopes))
	var all sync.WaitGroup
	for i, e := range envelopes {
		all.Go(func() { results[i].Outcome, results[i].Err = g.api.Submit(ctx, e) })
	}
	all.Wait()
	return results
}

// reading signs the next reading of the next meter.
func (g *gateway) reading() (envelope.Envelope, submission, error) {
	m := g.meters[g.next]
	g.next = (g.next + 1) % len(g.meters)
	m.nonce++
	now := time.Now()
	e, err := g.signer.Build(&fsm.SubmitReading{
		Market: market, Meter: m.name, Register: m.nonce * step,
		MeasuredAt: m.since.Add(time.Duration(m.nonce) * interval).UnixMilli(),
		Quality:    fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	}, "m/"+m.name, m.nonce, now, time.Hour)
	return e, submission{meter: m.name, nonce: m.nonce, id: e.Identity(), began: now}, err
}

// mustEnd ends the load. The test fails if a reading has no outcome.
func (l *load) mustEnd(t *testing.T) {
	t.Helper()
	if err := l.end(); err != nil {
		t.Errorf("the load: %v", err)
	}
}
