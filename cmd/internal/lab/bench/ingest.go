package bench

import (
	"context"
	"time"
)

// newIngestPhase returns a phase whose readings no oracle attests.
func (r rig) newIngestPhase(mark, folder string) *phase {
	market, perCore := ingestMarket, batchesPerCore
	if !r.cluster.ownsNodes() {
		market = r.config.Market
	}
	if r.config.Batch == 1 {
		perCore = singlesPerCore
	} else if r.config.PerSignature > 1 {
		perCore *= manyFaster
	}
	return r.newPhase(market, mark, folder, perCore)
}

// ingest measures readings without oracles.
func (r rig) ingest(ctx context.Context) error {
	p, s := r.newIngestPhase("i", ""), r.summary
	p.pending = p.config.Pending
	if p.config.VsEtcd != nil {
		p.comparison = &comparison{to: p.config.VsEtcd}
		p.deferred = newDeferredWork(p.cluster) // or it would take the processors in etcd's turn
	}
	if err := p.register(ctx); err != nil {
		return err
	}
	before, err := p.diskUsed()
	if err != nil {
		return err
	}
	t, final, err := p.runUntilFinal(ctx)
	if err != nil {
		return err
	}
	if err := p.writeHeapProfiles(ctx); err != nil {
		return err
	}
	after, err := p.diskUsed()
	if err != nil {
		return err
	}
	s.Rate, s.Spans, s.DriverCPU, s.NodeUsage = p.rate(t), p.spans.list(), p.driver, p.nodes()
	s.FinalP50Ms, s.FinalP99Ms, s.FinalSamples = milliseconds(final.quantile(50)), milliseconds(final.quantile(99)), int(final.total)
	s.BytesPerRead = float64(after-before) / float64(max(t.accepted, 1))
	if p.cluster.ownsNodes() { // in somebody else's market other readings are open too, and oracles close them
		s.Pending = int(p.sent.Load())
	}
	if p.comparison != nil {
		s.Etcd = p.comparison.summary()
		s.Etcd.Ratio = s.ReadingsPerS / s.Etcd.PutsPerS
	}
	if leaves, err := p.leaves(ctx); err == nil {
		s.JournalLeaves = leaves
	}
	return nil
}

// rate returns the figures of the readings that the phase has sent.
func (p *phase) rate(t *counts) Rate { return rateOf(t.accepted, p.elapsed, &t.latency) }

func rateOf(readings int, elapsed time.Duration, latency *histogram) Rate {
	return Rate{
		Seconds: elapsed.Round(time.Millisecond).Seconds(), Readings: readings, ReadingsPerS: float64(readings) / elapsed.Seconds(),
		P50Ms: milliseconds(latency.quantile(50)), P99Ms: milliseconds(latency.quantile(99)),
	}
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
func (r rig) ingestAgain(ctx context.Context) error {
	p := r.newIngestPhase("j", "again")
	if r.config.Hold {
		p.held = r.summary.Pending
	}
	if err := p.register(ctx); err != nil {
		return err
	}
	leaves, err := p.leaves(ctx)
	if err != nil {
		return err
	}
	side, stop := context.WithCancel(ctx)
	defer stop()
	go p.show(side)
	t, err := p.run(ctx)
	if err != nil {
		return err
	}
	r.summary.Again = &Again{JournalLeaves: leaves, Rate: p.rate(t), Spans: p.spans.list(), DriverCPU: p.driver, NodeUsage: p.nodes()}
	return p.writeHeapProfiles(ctx)
}

// leaves returns the length of the journal.
func (p *phase) leaves(ctx context.Context) (uint64, error) {
	status, err := p.watchers[p.leader].Status(ctx)
	return uint64(status.TreeSize), err
}

func (p *phase) diskUsed() (int64, error) {
	if !p.cluster.ownsNodes() {
		return 0, nil
	}
	return sizeOf(p.cluster.nodes[0].dir)
}
