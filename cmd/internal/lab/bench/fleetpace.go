package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// gatherFor is how long a gateway gathers readings at the real pace.
	gatherFor = time.Second
	// pollResources is shorter than the time between two snapshots.
	pollResources = 5 * time.Second
)

// FleetPace has the figures of some time in which each meter reports every half hour.
type FleetPace struct {
	Rate                 // from the moment when a gateway has a reading to its acceptance
	FinalP99Ms float64   `json:"final_p99_ms"`
	Settled    int       `json:"settled"`
	Snapshots  int       `json:"snapshots"` // of the leader
	AtNodes    NodeTimes `json:"at_nodes"`
}

// reportAtPace lets the meters report in turn, and measures the three times of [FleetRun].
func (r *fleetRun) reportAtPace(ctx context.Context) error {
	paced, stop := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer stop()
	for i, g := range r.gateways {
		reporting.Go(func() {
			if err := r.keepPace(paced, g, gatherFor*time.Duration(i)/time.Duration(len(r.gateways))); err != nil {
				r.fail(err)
			}
		})
	}
	published := new(finality)
	reporting.Go(func() { published.watch(paced, r.watchers[r.leader]) })
	epoch := time.Duration(r.Genesis.EpochBlocks) * time.Duration(r.Genesis.BlockMs) * time.Millisecond
	whole := epoch + r.config.For
	parts := []pacePart{
		{name: "waiting", out: &r.out.Waiting, step: r.untilSettled(1)},
		{name: "settling", out: &r.out.Settling, step: r.untilSettled(r.config.Meters)},
		{name: "steady", out: &r.out.Steady, step: func(_ stageCounts, elapsed time.Duration) (bool, string) {
			return elapsed >= whole, fmt.Sprintf("%v of %v at the real pace", elapsed.Round(time.Second), whole)
		}},
	}
	last, err := r.mark(ctx)
	for i := 0; i < len(parts) && err == nil; i++ {
		parts[i].from = last
		err = r.profiled(ctx, parts[i].name, func(ctx context.Context) error { return r.runPart(ctx, &parts[i]) })
		last = parts[i].to
	}
	for i := 0; i < len(parts) && err == nil; i++ {
		err = r.sumUp(ctx, parts[i], published)
	}
	return err
}

// A pacePart is one of the times at the real pace. Each begins where the one before it ended.
type pacePart struct {
	name     string
	out      *FleetPace
	step     paceStep
	from, to paceMark
}

// A paceMark has the totals at one moment.
type paceMark struct {
	at      time.Time
	settled int
	nodes   []scrape
}

func (r *fleetRun) mark(ctx context.Context) (m paceMark, err error) {
	m.at, m.settled = time.Now(), r.seen.now().settled
	m.nodes, err = r.scrapeAll(ctx)
	return m, err
}

// A paceStep reports whether a part of the run is over, or else its progress.
type paceStep func(counts stageCounts, elapsed time.Duration) (done bool, progress string)

// untilSettled is over when so many of the readings that all meters reported at once are settled.
func (r *fleetRun) untilSettled(readings int) paceStep {
	return func(c stageCounts, _ time.Duration) (bool, string) {
		return c.firstSettled >= readings, fmt.Sprintf("%d of %d readings settled", c.firstSettled, r.config.Meters)
	}
}

// keepPace gives a gateway the later readings of its meters, evenly spread over each half hour, until ctx ends.
func (r *fleetRun) keepPace(ctx context.Context, g *gateway, delay time.Duration) error {
	next, rounds := time.Now().Add(delay), int(realInterval/gatherFor)
	for round := 0; wait.Sleep(ctx, time.Until(next)) == nil; round++ {
		part := round % rounds
		meters := g.meters[part*len(g.meters)/rounds : (part+1)*len(g.meters)/rounds]
		r.seen.expect(meters, next)
		if err := g.report(meters, r.timeOf(r.first+1+round/rounds)); err != nil {
			return err
		}
		next = next.Add(gatherFor)
	}
	return nil
}

// runPart waits until a part is over, and marks its end.
func (r *fleetRun) runPart(ctx context.Context, p *pacePart) error {
	side, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() { r.watchResources(side, p.out) })
	err := r.await(ctx, func(c stageCounts) (bool, string) { return p.step(c, time.Since(p.from.at)) })
	if err == nil {
		p.to, err = r.mark(ctx)
	}
	return err
}

// sumUp waits until the readings that the gateways got in a part are final, and computes its figures.
func (r *fleetRun) sumUp(ctx context.Context, p pacePart, published *finality) error {
	err := r.await(ctx, func(stageCounts) (bool, string) {
		return !r.seen.waitsSince(p.to.at), "the last readings wait for their response"
	})
	if err != nil {
		return err
	}
	samples, latency := r.seen.answeredBetween(p.from.at, p.to.at)
	final, err := published.latencies(ctx, samples)
	if err != nil {
		return err
	}
	p.out.Rate, p.out.FinalP99Ms = rateOf(len(samples), p.to.at.Sub(p.from.at), latency), milliseconds(final.quantile(99))
	p.out.Settled, p.out.AtNodes = p.to.settled-p.from.settled, nodeTimesBetween(p.from.nodes, p.to.nodes)
	return nil
}

// watchResources counts the leader's snapshots, and keeps the most memory of a node and an agent, until ctx ends.
func (r *fleetRun) watchResources(ctx context.Context, out *FleetPace) {
	newest := float64(time.Now().Unix())
	for range wait.Ticks(ctx, pollResources) {
		if at, err := r.nodes[r.leader].gauge(ctx, snapshotGauge); err == nil && at > newest {
			newest = at
			out.Snapshots++
		}
		r.out.NodeMemory = max(r.out.NodeMemory, mostMemory(r.nodes))
		r.out.AgentMemory = max(r.out.AgentMemory, mostMemory(r.agents))
	}
}

func (p FleetPace) writeText(say func(format string, args ...any), title string) {
	say("%s: %s in %.0f s, with %s and %s", title, phrase.Count(uint64(p.Readings), "reading"), p.Seconds,
		phrase.Count(uint64(p.Settled), "settlement"), phrase.Count(uint64(p.Snapshots), "snapshot"))
	if p.Readings == 0 {
		say("  no meter was due in this time; use more --meters or a longer --settle-every")
		return
	}
	say("  answered within %.0f ms (p50), %.0f ms (p99); final within %.0f ms (p99)", p.P50Ms, p.P99Ms, p.FinalP99Ms)
	p.AtNodes.writeText(say)
}
