package bench

import (
	"context"
	"fmt"
	"time"
)

const (
	auditLagGauge = "tallyvault_audit_lag_leaves"
	// auditSlack is the lag of an auditor that counts as none. It looks only every five seconds, and needs less than a tenth
	// of a second for so many leaves.
	auditSlack = 8_192
	// caughtUpWithin bounds the wait for the deferred work of one window.
	caughtUpWithin = 15 * time.Minute
)

// deferredWork is what the nodes took to catch up after the clock had stopped.
type deferredWork struct {
	elapsed    time.Duration
	cpuSeconds []float64 // by node
}

func newDeferredWork(s *cluster) *deferredWork {
	return &deferredWork{cpuSeconds: make([]float64, len(s.nodes))}
}

// catchUp measures the work that the nodes have left after a window. It can include up to five seconds in which an
// auditor waits for its next look.
func (p *phase) catchUp(ctx context.Context) error {
	before, began := p.usage(), time.Now()
	err := p.awaitDeferred(ctx)
	p.deferred.elapsed += time.Since(began)
	for i, now := range p.usage() {
		p.deferred.cpuSeconds[i] += now.cpuSeconds - before[i].cpuSeconds
	}
	return err
}

// awaitDeferred waits for the work that a busy node defers: its index of statements and its audit.
func (r rig) awaitDeferred(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, caughtUpWithin)
	defer cancel()
	if err := awaitIndex(ctx, r.parties, r.watchers); err != nil {
		return fmt.Errorf("waiting for the index of statements: %w", err)
	}
	for _, n := range r.cluster.nodes {
		err := poll(ctx, 200*time.Millisecond, func() (bool, error) {
			lag, err := n.gauge(ctx, auditLagGauge)
			if err != nil {
				return false, err
			}
			return lag <= auditSlack, fmt.Errorf("it lacks %.0f leaves", lag)
		})
		if err != nil {
			return fmt.Errorf("waiting for the audit of %s: %w", n.name, err)
		}
	}
	return nil
}
