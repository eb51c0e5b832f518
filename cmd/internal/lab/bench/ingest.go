package bench

import (
	"context"
	"path/filepath"
	"runtime"
	"time"
)

// register registers a fleet's meters, reads the market's row and sends the baselines.
func (p *phase) register(ctx context.Context, s *Summary) (*counts, error) {
	p.config.Progress.Printf("registering %d meters in market %s", len(p.fleet.ids), p.fleet.market)
	setup, cancel := context.WithTimeout(ctx, registration)
	defer cancel()
	if err := p.cluster.registerMeters(setup, p.watchers[p.leader], p.parties, p.fleet); err != nil {
		return nil, err
	}
	var err error
	if p.row, err = p.marketRow(ctx); err != nil {
		return nil, err
	}
	t, err := p.sendBaselines(ctx)
	if t != nil {
		s.addFailures(t)
	}
	return t, err
}

// addFailures adds refused, repeated and lost readings to the summary.
func (s *Summary) addFailures(t *counts) {
	addTo(s.Refused, t.refused)
	addTo(s.Resent, t.resent)
	s.Lost += t.lost
}

// missing returns the number of readings that were accepted but are not in the state.
// Only a cluster of the bench's own can be checked, because nobody else sends readings
// there.
func (p *phase) missing(ctx context.Context) (int, error) {
	now, err := p.marketRow(ctx)
	if err != nil || !p.cluster.ownsNodes() {
		return 0, err
	}
	return int(p.sent.Load()) - int(now.LastReading-p.row.LastReading), nil
}

// newIngestPhase returns a phase whose readings no oracle attests.
func (r rig) newIngestPhase(mark string) *phase {
	p := &phase{rig: r, fleet: newFleet(ingestMarket, mark, r.parties, r.config.Meters), estimate: batchesPerCore * runtime.NumCPU()}
	p.fleet.perSignature = p.config.PerSignature
	if p.config.PerSignature > 1 {
		p.estimate *= manyFaster
	}
	if p.config.Batch == 1 {
		p.estimate = singlesPerCore * runtime.NumCPU()
	}
	if !p.cluster.ownsNodes() {
		p.fleet.market = p.config.Market
	}
	return p
}

// ingest measures readings without oracles. It returns the number that the market then
// holds open.
func (r rig) ingest(ctx context.Context, s *Summary) (held int, err error) {
	p := r.newIngestPhase("i")
	p.pending, p.profiles = p.config.Pending, p.config.Profiles
	if p.config.VsEtcd != nil {
		p.comparison = &comparison{to: p.config.VsEtcd}
	}
	if _, err := p.register(ctx, s); err != nil {
		return 0, err
	}
	before, err := p.diskUsed()
	if err != nil {
		return 0, err
	}
	t, final, err := p.runUntilFinal(ctx)
	s.addFailures(t)
	if err != nil {
		return 0, err
	}
	if err := p.writeHeapProfiles(ctx, ""); err != nil {
		return 0, err
	}
	after, err := p.diskUsed()
	if err != nil {
		return 0, err
	}
	missing, err := p.missing(ctx)
	s.Lost += max(missing, 0)
	s.ingested(p, t, final, after-before)
	if leaves, ask := p.leaves(ctx); ask == nil {
		s.JournalLeaves = leaves
	}
	return s.Pending, err
}

// runUntilFinal runs the phase and waits until a cosigned checkpoint covers all answers.
func (p *phase) runUntilFinal(ctx context.Context) (*counts, *histogram, error) {
	side, stop := context.WithCancel(ctx)
	defer stop()
	published := &finality{}
	go published.watch(side, p.watchers[p.leader])
	go p.show(side)
	t, err := p.run(ctx)
	if err != nil {
		return t, nil, err
	}
	late, cancel := context.WithTimeout(ctx, appliedWithin)
	defer cancel()
	final, err := published.latencies(late, t.samples)
	return t, final, err
}

// ingestAgain repeats ingest with the longer journal.
func (r rig) ingestAgain(ctx context.Context, s *Summary, held int) error {
	p := r.newIngestPhase("j")
	if r.config.Hold {
		p.held = held
	}
	if r.config.Profiles != "" {
		p.profiles = filepath.Join(r.config.Profiles, "again")
	}
	if _, err := p.register(ctx, s); err != nil {
		return err
	}
	var err error
	a := &Again{}
	if a.JournalLeaves, err = p.leaves(ctx); err != nil {
		return err
	}
	side, stop := context.WithCancel(ctx)
	defer stop()
	go p.show(side)
	t, err := p.run(ctx)
	s.addFailures(t)
	if err != nil {
		return err
	}
	missing, err := p.missing(ctx)
	s.Lost += max(missing, 0)
	a.Readings, a.Seconds = t.accepted, p.elapsed.Round(time.Millisecond).Seconds()
	a.ReadingsPerS = float64(t.accepted) / p.elapsed.Seconds()
	a.P50Ms, a.P99Ms = milliseconds(t.latency.quantile(50)), milliseconds(t.latency.quantile(99))
	a.Spans, a.DriverCPU, a.NodeUsage = p.spans.list(), p.driver, p.nodes()
	s.Again = a
	if err != nil {
		return err
	}
	return p.writeHeapProfiles(ctx, "again")
}

// leaves returns the length of the journal.
func (p *phase) leaves(ctx context.Context) (uint64, error) {
	status, err := p.watchers[p.leader].Status(ctx)
	if err != nil {
		return 0, err
	}
	return uint64(status.TreeSize), nil
}

func (p *phase) diskUsed() (int64, error) {
	if !p.cluster.ownsNodes() {
		return 0, nil
	}
	return sizeOf(p.cluster.nodes[0].dir)
}

// ingested adds the results of the first phase to the summary.
func (s *Summary) ingested(p *phase, t *counts, final *histogram, grown int64) {
	s.Seconds, s.Readings = p.elapsed.Round(time.Millisecond).Seconds(), t.accepted
	s.ReadingsPerS = float64(t.accepted) / p.elapsed.Seconds()
	s.P50Ms, s.P99Ms = milliseconds(t.latency.quantile(50)), milliseconds(t.latency.quantile(99))
	s.FinalP50Ms, s.FinalP99Ms = milliseconds(final.quantile(50)), milliseconds(final.quantile(99))
	s.FinalSamples, s.DriverCPU = int(final.total), p.driver
	s.BytesPerRead = float64(grown) / float64(max(t.accepted, 1))
	s.Spans = p.spans.list()
	if p.cluster.ownsNodes() { // in somebody else's market other readings are open too, and oracles close them
		s.Pending = int(p.sent.Load())
	}
	if p.comparison != nil {
		s.Etcd = p.comparison.summary()
	}
	s.NodeUsage = p.nodes()
}

// nodes returns the resources that each node used while the clock ran.
func (p *phase) nodes() []Node {
	var out []Node
	for i, n := range p.cluster.nodes {
		out = append(out, Node{
			Node: n.name, Leader: i == p.leader,
			CPUSeconds: p.used[i].cpuSeconds, RSS: p.used[i].rss, Anonymous: p.used[i].anonymous,
		})
	}
	return out
}
