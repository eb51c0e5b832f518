package agent

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"sync"
)

// runMarkets restores and runs a voter for each market, until ctx ends. One pass over the decision log serves all
// markets, unless the nodes refuse to answer about one. That one follows later, and does not delay the others.
func (a *Agent) runMarkets(ctx context.Context) error {
	var parts sync.WaitGroup
	defer parts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	parts.Go(func() { a.references.Run(ctx) })
	started := map[string]bool{}
	for len(started) < len(a.config.Policy.Markets()) && ctx.Err() == nil {
		voters := a.prepareVoters(ctx, started)
		if err := a.restore(ctx, voters); err != nil && ctx.Err() == nil {
			return err
		}
		for market, w := range voters {
			started[market] = true
			parts.Go(func() { w.run(ctx) })
		}
		sleep(ctx, pauseOnError)
	}
	<-ctx.Done()
	return nil
}

// prepareVoters returns new voters, by market, that are ready to be restored.
func (a *Agent) prepareVoters(ctx context.Context, except map[string]bool) map[string]*marketVoter {
	voters := map[string]*marketVoter{}
	for i, market := range a.config.Policy.Markets() {
		if except[market] {
			continue
		}
		w := &marketVoter{
			agent: a, market: market, lane: strconv.Itoa(i), decided: map[uint64]ballot{}, facts: map[string]*Facts{},
			evaluator: NewEvaluator(a.config.Policy, a.references.Current()),
			log:       a.config.Logger.With("market", market, "oracle_key", a.signer.KeyID().String()),
		}
		if err := w.prepareRestore(ctx); err == nil {
			voters[market] = w
		} else if ctx.Err() == nil {
			a.config.Logger.Warn("a request failed; retrying", "operation", "the meters of market "+market, "error", err)
		}
	}
	return voters
}

// prepareRestore requests all that the earlier decisions need. The warning about rates needs the facts too.
func (w *marketVoter) prepareRestore(ctx context.Context) error {
	if log := w.agent.config.Decisions; log != nil && log.hasPast {
		if err := w.fetchClosed(ctx); err != nil {
			return err
		}
	} else if !w.evaluator.policy.limitsRates() {
		return nil
	}
	return w.fetchAllFacts(ctx)
}

// fetchClosed requests the number up to which the market's readings are closed. One lying node cannot raise it.
// A later recovery may open some of them again. It then either keeps this oracle's vote, which [marketVoter.voted]
// finds, or loses it, and an attestation of the old era never takes effect.
func (w *marketVoter) fetchClosed(ctx context.Context) error {
	page, err := w.agent.config.Client.Feed(ctx, w.market, 0, url.Values{"limit": {"1"}, "consistency": {"linearizable"}})
	if err != nil {
		return fmt.Errorf("requesting the first open reading: %w", err)
	}
	w.closed = uint64(page.Last)
	if open := page.Readings.Readings; len(open) > 0 {
		w.closed = uint64(open[0].Number) - 1
	}
	return nil
}

// restore gives each voter the decisions of earlier runs in its market.
func (a *Agent) restore(ctx context.Context, voters map[string]*marketVoter) error {
	if a.config.Decisions == nil || len(voters) == 0 {
		return nil
	}
	return a.config.Decisions.replay(func(d Decision) error {
		if w := voters[d.Market]; w != nil {
			w.restore(d)
		}
		return ctx.Err()
	})
}

// restore adds a decision of an earlier run to the history, and keeps its vote if the reading may be open.
func (w *marketVoter) restore(d Decision) {
	if uint64(d.Number) > w.closed {
		w.decided[uint64(d.Number)] = d.ballot()
	}
	reading := d.reading()
	reading.Facts = w.factsOf(d.Meter)
	w.evaluator.Observe(reading)
	w.evaluator.Record(reading, d.verdict())
}
