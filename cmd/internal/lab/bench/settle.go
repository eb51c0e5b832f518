package bench

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// maxOpen is the most open readings while agents attest. They always find work, and the
// backlog at the end is short.
const maxOpen = 20_000

const pollClosed = 20 * time.Millisecond

// settle measures readings that three agents attest.
func (r rig) settle(ctx context.Context) error {
	p := r.newPhase(settleMarket, "s", "settle", settledPerCore)
	p.open = max(maxOpen, 2*r.config.Meters)
	err := p.withAgents(ctx, []string{settleMarket}, func() error { return p.measureSettling(ctx, r.summary) })
	if err == nil && r.config.Leaves > 0 {
		err = p.lengthen(ctx)
	}
	r.summary.SettledSpans = p.spans.list()
	return err
}

// measureSettling measures while the agents run.
func (p *phase) measureSettling(ctx context.Context, s *Summary) error {
	if err := p.register(ctx); err != nil {
		return err
	}
	if err := p.awaitOpen(ctx, 0); err != nil {
		return err
	}
	if err := p.awaitDeferred(ctx); err != nil { // that of the first phase
		return err
	}
	p.deferred = newDeferredWork(p.cluster)
	defer func() { p.deferred = nil }() // nobody waits while the journal is lengthened
	t, err := p.run(ctx)
	if err != nil {
		return err
	}
	// The first node has shown that all readings are closed. The leader can apply an entry later than a follower.
	if p.config.SettleEvery > 0 {
		rejected, err := client.ReadAll(ctx, p.watchers[0], api.GetRejectedReadings, url.Values{"market": {settleMarket}})
		if err != nil {
			return fmt.Errorf("counting rejected readings: %w", err)
		}
		s.Settled = t.accepted - len(rejected)
	} else if s.Settled, err = countSettlements(ctx, p.watchers[0], settleMarket); err != nil {
		return err
	}
	if s.Settled != t.accepted {
		return fmt.Errorf("%d readings were closed and only %d settled: the oracles rejected some", t.accepted, s.Settled)
	}
	s.SettledSeconds = p.elapsed.Round(time.Millisecond).Seconds()
	s.SettledPerS = float64(s.Settled) / p.elapsed.Seconds()
	s.SettledDriverCPU = microseconds(p.driver, s.Settled)
	s.CaughtUp = &CaughtUp{
		Seconds:     p.deferred.elapsed.Round(time.Millisecond).Seconds(),
		SettledPerS: float64(s.Settled) / (p.elapsed + p.deferred.elapsed).Seconds(),
	}
	for i, n := range p.nodes() {
		if n.CPUSeconds > 0 { // not known on every system
			s.SettledCPU = append(s.SettledCPU, NodeCPU{n.Node, n.Leader, microseconds(n.CPUSeconds, s.Settled)})
			s.CaughtUp.CPU = append(s.CaughtUp.CPU, NodeCPU{n.Node, n.Leader, microseconds(n.CPUSeconds+p.deferred.cpuSeconds[i], s.Settled)})
		}
	}
	return nil
}

// withAgents calls do while agents attest in these markets.
func (p *phase) withAgents(ctx context.Context, markets []string, do func() error) error {
	agents, side := errgroup.WithContext(ctx)
	side, stop := context.WithCancel(side)
	defer func() {
		stop()
		_ = agents.Wait() // Run ends without an error when its context does
	}()
	if err := p.cluster.runAgents(side, agents, markets); err != nil {
		return err
	}
	go p.followClosed(side)
	go p.show(side)
	return do()
}

// runAgents runs an agent for each oracle until ctx ends.
func (s *cluster) runAgents(ctx context.Context, group *errgroup.Group, markets []string) error {
	policy := agent.Policy{Default: agent.Abstain}
	for _, market := range markets {
		policy.Rules = append(policy.Rules, agent.Rule{Market: market, Meter: "*"})
	}
	for _, key := range s.Oracles {
		api, err := s.Client(key, s.URLs...)
		if err != nil {
			return err
		}
		oracle, err := agent.New(agent.Config{Client: api, Key: key, Cluster: s.Genesis.Cluster, Policy: policy})
		if err != nil {
			return err
		}
		group.Go(func() error {
			defer api.Close()
			return oracle.Run(ctx)
		})
	}
	return nil
}

// followClosed updates the number of closed readings until ctx ends.
func (p *phase) followClosed(ctx context.Context) {
	for range wait.Ticks(ctx, pollClosed) {
		if n, err := closedUpTo(ctx, p.watchers[0], p.fleet.market); err == nil {
			p.countClosed(int64(n))
		}
	}
}

// closedUpTo returns the highest number up to which all readings are closed.
func closedUpTo(ctx context.Context, c *client.Client, market string) (uint64, error) {
	query := url.Values{"market": {market}, "limit": {"1"}, "consistency": {"stale"}}
	page, err := client.Read(ctx, c, api.GetReadings, query)
	if err != nil {
		return 0, err
	}
	if len(page.Readings) == 0 {
		return uint64(page.Last), nil
	}
	return uint64(page.Readings[0].Number) - 1, nil
}

// awaitOpen waits until at most so many of the readings sent are open.
func (p *phase) awaitOpen(ctx context.Context, most int) error {
	ctx, cancel := context.WithTimeout(ctx, appliedWithin)
	defer cancel()
	return poll(ctx, pollClosed, func() (bool, error) {
		open := p.sent.Load() - p.closed.Load()
		return open <= int64(most), fmt.Errorf("the oracles leave %d readings open", open)
	})
}

// awaitSettled waits until every meter's last reading is settled.
func (p *phase) awaitSettled(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, appliedWithin+2*p.config.SettleEvery)
	defer cancel()
	query := url.Values{"market": {p.fleet.market}, "limit": {"1000"}}
	return poll(ctx, p.config.SettleEvery/10, func() (bool, error) {
		for {
			page, err := client.Read(ctx, p.watchers[p.leader], api.GetMeters, query)
			if err != nil {
				return false, err
			}
			for _, m := range page.Meters {
				if m.Span != nil {
					return false, fmt.Errorf("%d readings of meter %s are not settled", m.Span.Readings, m.Meter)
				}
			}
			if page.Next == "" {
				return true, nil
			}
			query.Set("after", page.Next)
		}
	})
}

// countSettlements counts the settlements of a market in the index of statements, which also has the released ones.
func countSettlements(ctx context.Context, c *client.Client, market string) (count int, err error) {
	list, err := client.Read(ctx, c, api.GetMarketDays.Of(market), nil)
	if err != nil {
		return 0, fmt.Errorf("counting settlements: %w", err)
	}
	for _, day := range list.Days {
		count += int(day.Settlements)
	}
	return count, nil
}
