package bench

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// appliedWithin bounds the wait for slow nodes, and for open readings.
const appliedWithin = 2 * time.Minute

// The most readings a second that a core can accept, estimated. They decide how many to
// sign in advance: too few cost a pause of the clock, too many cost time to sign.
const (
	batchesPerCore = 14_000
	singlesPerCore = 6_000
	settledPerCore = 6_000
	manyFaster     = 4 // with many readings under one signature
)

// rig is the equipment of every phase.
type rig struct {
	config   Config
	cluster  *cluster
	parties  trial.Parties
	signer   command.Signer // the provider's
	sender   *sender
	watchers []*client.Client // of one node each
	leader   int              // index of the leader at the start
}

// phase sends the readings of one fleet.
type phase struct {
	rig
	fleet      *fleet
	estimate   int // readings a second
	open       int // most readings that may be open; 0 if none gets closed
	held       int // readings of earlier phases that the market holds open
	pending    int // run until so many are open; 0 runs for the configured time
	row        api.Market
	profiles   string      // directory for profiles of the next window; empty for none
	comparison *comparison // gets the same bytes after each window; nil for none

	sent    atomic.Int64 // accepted so far, with baselines
	spans   spans
	closed  atomic.Int64
	elapsed time.Duration // of the clock
	last    time.Duration // of the clock, before the last window
	used    []usage       // by the nodes while the clock ran
	driver  float64       // processor time of this process while it ran
}

// sendBaselines sends the first reading of each meter, outside the clock.
func (p *phase) sendBaselines(ctx context.Context) (*counts, error) {
	requests, err := p.fleet.sign(ctx, p.signer, min(p.config.Clients, 16), 128, 0)
	if err != nil {
		return nil, err
	}
	d := drive{sender: p.sender, onAccepted: p.count}
	t, err := d.run(ctx, requests)
	if err != nil {
		return t, err
	}
	return t, p.awaitApplied(ctx, t.entry)
}

// count counts accepted readings.
func (p *phase) count(n int) {
	p.sent.Add(int64(n))
	if p.open == 0 {
		p.spans.count(n)
	}
}

// countClosed sets the number of closed readings. Where oracles attest, a reading counts only then.
func (p *phase) countClosed(all int64) {
	p.spans.count(int(all - p.closed.Load()))
	p.closed.Store(all)
}

// done returns the number of readings that count so far.
func (p *phase) done() int64 {
	if p.open > 0 {
		return p.closed.Load()
	}
	return p.sent.Load()
}

// run signs and sends window after window. It ends when the time is used up, enough
// readings are open, or the market is full.
func (p *phase) run(ctx context.Context) (*counts, error) {
	sum := newCounts()
	p.used = make([]usage, len(p.cluster.nodes))
	for {
		left, want := p.next()
		if want <= 0 {
			return sum, nil
		}
		t, err := p.signAndSend(ctx, left, want)
		sum.add(t)
		if err != nil || t.accepted == 0 {
			return sum, err
		}
		if p.comparison == nil {
			continue
		}
		if err := p.repeatAsPuts(ctx, t); err != nil {
			return sum, err
		}
	}
}

// next returns the time limit and the number of readings of the next window; no readings
// if the phase is over.
func (p *phase) next() (left time.Duration, want int) {
	left = p.config.For - p.elapsed
	if p.comparison != nil {
		left = min(left, p.config.For/minTurns)
	}
	if want = int(left.Seconds()*float64(p.estimate)) + 1; p.pending > 0 {
		left, want = MaxFor, p.pending-int(p.sent.Load())
	}
	if left <= 0 || want <= 0 {
		return 0, 0
	}
	want = min(want, window)
	if p.open > 0 {
		return left, want
	}
	room := p.fleet.room(int(p.row.MaxPendingPerMeter), int(p.row.MaxLiveReadings), p.held+int(p.sent.Load()))
	if want = min(want, room-p.config.Clients*p.config.Batch); want <= 0 {
		p.config.Progress.Printf("the market is full of open readings; the clock stops after %v", p.elapsed.Round(time.Millisecond))
	}
	return left, want
}

// signAndSend signs readings and sends them.
func (p *phase) signAndSend(ctx context.Context, left time.Duration, want int) (*counts, error) {
	p.config.Progress.Show(fmt.Sprintf("%s: signing %d readings", p.fleet.market, want))
	requests, err := p.fleet.sign(ctx, p.signer, p.config.Clients, p.config.Batch, want)
	if err != nil {
		return newCounts(), err
	}
	return p.measure(ctx, requests, left)
}

// repeatAsPuts stores the bytes of the last window in etcd.
func (p *phase) repeatAsPuts(ctx context.Context, t *counts) error {
	took := p.elapsed - p.last
	if err := p.comparison.turn(ctx, t.sent); err != nil {
		return err
	}
	last := &p.comparison.turns[len(p.comparison.turns)-1]
	last.Readings, last.ReadingsPerS = t.accepted, float64(t.accepted)/took.Seconds()
	return nil
}

// measure sends signed readings. The clock runs until every node has applied them.
func (p *phase) measure(ctx context.Context, requests [][]request, left time.Duration) (*counts, error) {
	profiled, err := p.profile(ctx, left)
	if err != nil {
		return newCounts(), err
	}
	before, driver := p.usage(), ownCPUSeconds()
	began := time.Now()
	p.spans.start()
	d := drive{sender: p.sender, single: p.config.Batch == 1, until: began.Add(left), onAccepted: p.count}
	if p.open > 0 {
		d.gate = p.gate
	}
	t, err := d.run(ctx, requests)
	if err == nil {
		err = p.awaitApplied(ctx, t.entry)
	}
	if err == nil && p.open > 0 {
		err = p.awaitClosed(ctx)
	}
	p.last = p.elapsed
	p.elapsed = p.spans.stop()
	if err == nil && p.open > 0 && p.config.SettleEvery > 0 {
		err = p.awaitSettled(ctx)
	}
	p.driver += ownCPUSeconds() - driver
	for i, now := range p.usage() {
		now.cpuSeconds += p.used[i].cpuSeconds - before[i].cpuSeconds
		p.used[i] = now
	}
	return t, errors.Join(err, profiled())
}

// usage returns the resources of all nodes so far; zero where the system cannot tell.
func (p *phase) usage() []usage {
	out := make([]usage, len(p.cluster.nodes))
	for i, n := range p.cluster.nodes {
		if u, err := usageOf(n.process.Pid); err == nil {
			out[i] = u
		}
	}
	return out
}

// awaitApplied waits until every node has applied an entry.
func (p *phase) awaitApplied(ctx context.Context, entry uint64) error {
	ctx, cancel := context.WithTimeout(ctx, appliedWithin)
	defer cancel()
	for i, w := range p.watchers {
		err := poll(ctx, 2*time.Millisecond, func() (bool, error) {
			status, err := w.Status(ctx)
			if err != nil {
				return false, err
			}
			return uint64(status.Index) >= entry, fmt.Errorf("it has applied %d entries of %d", status.Index, entry)
		})
		if err != nil {
			return fmt.Errorf("waiting for %s: %w", p.cluster.URLs[i], err)
		}
	}
	return nil
}

// marketRow reads the market's row from a node.
func (p *phase) marketRow(ctx context.Context) (api.Market, error) {
	return marketOf(ctx, p.watchers[0], p.fleet.market)
}

func marketOf(ctx context.Context, node *client.Client, market string) (api.Market, error) {
	list, err := client.Read(ctx, node, api.GetMarkets, nil)
	if err != nil {
		return api.Market{}, err
	}
	var names []string
	for _, m := range list.Markets {
		if m.Market == market {
			return m, nil
		}
		names = append(names, m.Market)
	}
	return api.Market{}, fmt.Errorf("the cluster has no market %q, only %q", market, names)
}

// show updates the line of figures until ctx ends.
func (p *phase) show(ctx context.Context) {
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for last := p.done(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			now := p.done()
			line := fmt.Sprintf("%s: %d readings answered, %d/s", p.fleet.market, now, 4*(now-last))
			if p.open > 0 {
				line = fmt.Sprintf("%s: %d readings closed, %d/s, %d open", p.fleet.market, now, 4*(now-last), p.sent.Load()-now)
			}
			if now > last {
				p.config.Progress.Show(line)
			}
			last = now
		}
	}
}
