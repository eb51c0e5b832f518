package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/internal/wait"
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
	summary  *Summary // receives the figures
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
	profiles   string        // directory for profiles; empty for none
	comparison *comparison   // gets the same bytes after each window; nil for none
	deferred   *deferredWork // is awaited after each window; nil if nobody waits for it

	sent    atomic.Int64 // accepted so far, with baselines
	spans   spans
	closed  atomic.Int64
	elapsed time.Duration // of the clock
	used    []usage       // by the nodes while the clock ran
	driver  float64       // processor time of this process while it ran
}

// newPhase returns a phase for new meters in a market. perCore estimates the readings a second. Its profiles lie
// in a folder below the configured directory.
func (r rig) newPhase(market, mark, folder string, perCore int) *phase {
	p := &phase{rig: r, fleet: newFleet(market, mark, r.parties, r.config.Meters), estimate: perCore * runtime.NumCPU()}
	p.fleet.perSignature = r.config.PerSignature
	if r.config.Profiles != "" && r.cluster.ownsNodes() {
		p.profiles = filepath.Join(r.config.Profiles, folder)
	}
	return p
}

// sendBaselines sends the first reading of each meter, outside the clock.
func (p *phase) sendBaselines(ctx context.Context) error {
	requests, err := p.fleet.sign(ctx, p.signer, min(p.config.Clients, 16), 128, 0)
	if err != nil {
		return err
	}
	_, err = p.send(ctx, drive{}, requests)
	return err
}

// send sends requests, and waits until every node has applied them. It adds refused, repeated and lost
// readings to the summary.
func (p *phase) send(ctx context.Context, d drive, requests [][]request) (*counts, error) {
	d.sender, d.onAccepted = p.sender, p.count
	t, err := d.run(ctx, requests)
	addTo(p.summary.Refused, t.refused)
	addTo(p.summary.Resent, t.resent)
	p.summary.Lost += t.lost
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
	for left, want := p.next(); want > 0; left, want = p.next() {
		before := p.elapsed
		t, err := p.signAndSend(ctx, left, want)
		if err != nil {
			return nil, err
		}
		sum.add(t)
		if t.accepted == 0 {
			break
		}
		if p.comparison != nil {
			if err := p.comparison.turn(ctx, t.sent); err != nil {
				return nil, err
			}
			turn := &p.comparison.turns[len(p.comparison.turns)-1]
			turn.Readings, turn.ReadingsPerS = t.accepted, float64(t.accepted)/(p.elapsed-before).Seconds()
		}
	}
	return sum, p.countMissing(ctx)
}

// countMissing counts the readings as lost that were accepted but are not in the state. Only a cluster of the
// bench's own can be checked, because nobody else sends readings there.
func (p *phase) countMissing(ctx context.Context) error {
	now, err := marketOf(ctx, p.watchers[0], p.fleet.market)
	if err == nil && p.cluster.ownsNodes() {
		p.summary.Lost += max(int(p.sent.Load())-int(now.LastReading-p.row.LastReading), 0)
	}
	return err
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

// signAndSend signs readings and sends them. The clock runs from then until every node has applied them.
func (p *phase) signAndSend(ctx context.Context, left time.Duration, want int) (*counts, error) {
	p.config.Progress.Show(fmt.Sprintf("%s: signing %d readings", p.fleet.market, want))
	requests, err := p.fleet.sign(ctx, p.signer, p.config.Clients, p.config.Batch, want)
	if err != nil {
		return nil, err
	}
	profiled, err := p.profile(ctx)
	if err != nil {
		return nil, err
	}
	before, driver := p.usage(), ownCPUSeconds()
	began := time.Now()
	p.spans.start()
	d := drive{single: p.config.Batch == 1, until: began.Add(left)}
	if p.open > 0 {
		d.gate = func(ctx context.Context) error { return p.awaitOpen(ctx, p.open-1) }
	}
	t, err := p.send(ctx, d, requests)
	if err == nil && p.open > 0 {
		err = p.awaitOpen(ctx, 0)
	}
	p.elapsed = p.spans.stop()
	if err == nil && p.open > 0 && p.config.SettleEvery > 0 {
		err = p.awaitSettled(ctx)
	}
	p.driver += ownCPUSeconds() - driver
	for i, now := range p.usage() {
		now.cpuSeconds += p.used[i].cpuSeconds - before[i].cpuSeconds
		p.used[i] = now
	}
	if err == nil && p.deferred != nil {
		err = p.catchUp(ctx)
	}
	return t, errors.Join(err, profiled())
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
	last := p.done()
	for range wait.Ticks(ctx, 250*time.Millisecond) {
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
