package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	defaultFleetBatch = time.Minute
	// fleetWithin bounds each step. By then every meter has its next reading.
	fleetWithin = realInterval
	// gatherFor is how long a gateway gathers readings at the real pace.
	gatherFor = time.Second
	pollFleet = 100 * time.Millisecond
	// fleetJobRounds is the number of times for which the median of a job is taken.
	fleetJobRounds = 3
)

// FleetRun has the figures of meters that report through gateways.
type FleetRun struct {
	// All meters report at once.
	CreditedSeconds float64 `json:"credited_seconds"`
	Deferred        int     `json:"deferred"` // refusals for now, after which a gateway sent the reading again

	// They report at the real pace, while those first readings are settled.
	Pace       Rate    `json:"pace"`
	FinalP99Ms float64 `json:"final_p99_ms"`
	Settled    int     `json:"settled"`
	Snapshots  int     `json:"snapshots"` // of the first node
	Elections  int     `json:"elections"` // in both parts

	Jobs        []Job `json:"jobs"`
	NodeMemory  int64 `json:"node_anonymous_bytes"` // the most that one had at the real pace
	AgentMemory int64 `json:"agent_anonymous_bytes"`
}

// fleetRun is a measurement of a fleet in progress.
type fleetRun struct {
	jobs
	out      *FleetRun
	seen     *stages
	gateways []*gateway
	agents   []*server
}

// runFleet founds a cluster with the energy market of the profile production, and measures a fleet there.
func runFleet(ctx context.Context, c Config, s *Summary) error {
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		return err
	}
	c.SettleEvery = cmp.Or(c.SettleEvery, defaultFleetBatch)
	g.Markets = g.Markets[:1]
	g.Markets[0].BatchIntervalBlocks = uint64(c.SettleEvery.Milliseconds()) / uint64(g.BlockMs)
	own, err := found(c, g)
	if err != nil {
		return fmt.Errorf("bootstrapping a cluster in %s: %w", c.Dir, err)
	}
	s.Fleet = new(FleetRun)
	seen := newStages()
	err = own.withJobs(ctx, c, func(ctx context.Context, j jobs) error {
		return (&fleetRun{jobs: j, out: s.Fleet, seen: seen}).measure(ctx)
	})
	counts, _ := seen.now()
	s.Readings, s.Refused, s.Fleet.Deferred, s.Fleet.Settled = counts.accepted, counts.failed, counts.deferred, counts.settled
	return err
}

func (r *fleetRun) measure(ctx context.Context) error {
	if err := r.register(ctx); err != nil {
		return err
	}
	sending, stop := context.WithCancel(ctx)
	var running errgroup.Group
	defer func() {
		stop()
		_ = running.Wait()    // an error has ended the run
		_ = stopAll(r.agents) // their votes are counted
	}()
	for _, g := range r.gateways {
		running.Go(func() error {
			if err := g.run(sending); err != nil {
				r.fail(fmt.Errorf("gateway of %s: %w", g.parties.Provider, err))
			}
			return nil
		})
	}
	term, err := r.nodes[0].gauge(ctx, termGauge)
	if err != nil {
		return err
	}
	if err := r.profiled(ctx, "at-once", r.reportAtOnce); err != nil {
		return fmt.Errorf("all meters at once: %w", err)
	}
	if err := r.profiled(ctx, "pace", r.reportAtPace); err != nil {
		return fmt.Errorf("at the real pace: %w", err)
	}
	later, err := r.nodes[0].gauge(ctx, termGauge)
	if r.out.Elections = int(later - term); err != nil {
		return err
	}
	return r.timeJobs(ctx)
}

// profiled runs a step with profiles in a folder below the configured directory, if there is one.
func (r *fleetRun) profiled(ctx context.Context, folder string, step func(context.Context) error) error {
	if r.config.Profiles == "" {
		return step(ctx)
	}
	end, err := r.profile(ctx, filepath.Join(r.config.Profiles, folder), r.config.For)
	if err != nil {
		return err
	}
	err = step(ctx)
	return errors.Join(err, end())
}

// register activates the newest rules, and gives each gateway its share of the meters.
func (r *fleetRun) register(ctx context.Context) error {
	leader, err := r.ready(ctx, r.watchers)
	if err = cmp.Or(err, r.ActivateRules(ctx, r.watchers[leader])); err != nil {
		return err
	}
	meters, n := r.config.Meters, r.config.Clients
	r.config.Progress.Printf("registering %s", phrase.Count(uint64(meters), "meter"))
	r.gateways = make([]*gateway, n)
	all, ctx := errgroup.WithContext(ctx)
	for i := range n {
		all.Go(func() (err error) {
			r.gateways[i], err = r.newGateway(ctx, (i+1)*meters/n-i*meters/n, r.seen)
			return err
		})
	}
	return all.Wait()
}

// await shows the progress of a step until it is done. A reading that fails for good ends the run.
func (r *fleetRun) await(ctx context.Context, step func(c stageCounts, waiting int) (done bool, progress string)) error {
	ctx, cancel := context.WithTimeout(ctx, fleetWithin+r.config.SettleEvery+r.config.For)
	defer cancel()
	return poll(ctx, pollFleet, func() (bool, error) {
		counts, waiting := r.seen.now()
		if len(counts.failed) > 0 {
			r.fail(fmt.Errorf("readings were not credited: %v", counts.failed))
		}
		done, progress := step(counts, waiting)
		r.config.Progress.Show(progress)
		return done, fmt.Errorf("only %s", progress)
	})
}

// reportAtOnce gives all gateways a reading of each meter, and waits until all are credited. The agents start when the
// market is full, or has all readings. So every large fleet meets the limit of open readings.
func (r *fleetRun) reportAtOnce(ctx context.Context) (err error) {
	began, all := time.Now(), r.config.Meters
	var storing errgroup.Group
	for _, g := range r.gateways {
		storing.Go(func() error { return g.report(g.meters, 1) })
	}
	err = r.await(ctx, func(c stageCounts, _ int) (bool, string) {
		return c.deferred > 0 || c.accepted == all, fmt.Sprintf("%d of %d readings accepted", c.accepted, all)
	})
	if err == nil {
		r.agents, err = r.startAgents(ctx, r.config, r.fail)
	}
	if err = cmp.Or(storing.Wait(), err); err != nil {
		return err
	}
	err = r.await(ctx, func(c stageCounts, _ int) (bool, string) {
		closed, _ := closedUpTo(ctx, r.watchers[0], settleMarket) // the next look may succeed
		return int(closed) == all, fmt.Sprintf("%d of %d readings credited, %d accepted, %d deferred", closed, all, c.accepted, c.deferred)
	})
	r.out.CreditedSeconds = time.Since(began).Round(time.Millisecond).Seconds()
	return err
}

// reportAtPace lets the meters report in turn, each after half an hour, until all first readings are settled.
func (r *fleetRun) reportAtPace(ctx context.Context) error {
	side, stop := context.WithCancel(ctx)
	defer stop()
	published, began := &finality{}, time.Now()
	go published.watch(side, r.watchers[0])
	paced, end := context.WithCancel(ctx)
	var reporting errgroup.Group
	for i, g := range r.gateways {
		reporting.Go(func() error { return r.keepPace(paced, g, gatherFor*time.Duration(i)/time.Duration(len(r.gateways))) })
	}
	reporting.Go(func() error { return r.watchResources(paced) })
	err := r.await(ctx, func(c stageCounts, _ int) (bool, string) {
		return c.settled >= r.config.Meters && time.Since(began) >= r.config.For, fmt.Sprintf("%d of %d readings settled", c.settled, r.config.Meters)
	})
	end()
	elapsed := time.Since(began)
	err = cmp.Or(reporting.Wait(), err, r.await(ctx, func(_ stageCounts, waiting int) (bool, string) {
		return waiting == 0, fmt.Sprintf("%d readings wait for their response", waiting)
	}))
	if err != nil {
		return err
	}
	final, err := published.latencies(ctx, r.seen.samples)
	if err != nil {
		return err
	}
	r.out.Pace = rateOf(len(r.seen.samples), elapsed, &r.seen.latency)
	r.out.FinalP99Ms = milliseconds(final.quantile(99))
	return nil
}

// keepPace gives a gateway the second readings of its meters, evenly spread over half an hour, until ctx ends.
func (r *fleetRun) keepPace(ctx context.Context, g *gateway, delay time.Duration) error {
	next, rounds := time.Now().Add(delay), int(realInterval/gatherFor)
	for round := 0; round < rounds && wait.Sleep(ctx, time.Until(next)) == nil; round++ {
		meters := g.meters[round*len(g.meters)/rounds : (round+1)*len(g.meters)/rounds]
		r.seen.expect(meters, next)
		if err := g.report(meters, 2); err != nil {
			return err
		}
		next = next.Add(gatherFor)
	}
	return nil
}

// watchResources counts the first node's snapshots, and keeps the most memory of a node and an agent, until ctx ends.
func (r *fleetRun) watchResources(ctx context.Context) error {
	newest := float64(time.Now().Unix())
	for range wait.Ticks(ctx, 5*time.Second) {
		if at, err := r.nodes[0].gauge(ctx, snapshotGauge); err == nil && at > newest {
			newest = at
			r.out.Snapshots++
		}
		r.out.NodeMemory = max(r.out.NodeMemory, mostMemory(r.nodes))
		r.out.AgentMemory = max(r.out.AgentMemory, mostMemory(r.agents))
	}
	return nil
}

// timeJobs times what an admin and an operator wait for.
func (r *fleetRun) timeJobs(ctx context.Context) error {
	pages, err := r.openPages(ctx)
	if err != nil {
		return err
	}
	defer pages.stop() //nolint:errcheck // it only reads
	reads := []job{{"status", r.verb(ctx, "status")}, {"the first page", func() error { return fetch(ctx, pages.ops, os.DevNull) }}}
	if err := r.time(&r.out.Jobs, reads, fleetJobRounds, func() error { return nil }); err != nil {
		return err
	}
	return r.time(&r.out.Jobs, []job{{"a restart", func() error { return r.restart(ctx) }}}, 1, func() error { return nil })
}

func (f *FleetRun) writeText(say func(format string, args ...any), s Summary) {
	say("%s at once, through %s: all credited in %.1f s", phrase.Count(uint64(s.Meters), "meter"), phrase.Count(uint64(s.Clients), "gateway"), f.CreditedSeconds)
	say("  the full market deferred %s", phrase.Count(uint64(f.Deferred), "reading"))
	say("at the real pace: %s in %.0f s, beside %s and %s", phrase.Count(uint64(f.Pace.Readings), "reading"), f.Pace.Seconds,
		phrase.Count(uint64(f.Settled), "settlement"), phrase.Count(uint64(f.Snapshots), "snapshot"))
	say("  answered within %.0f ms (p50), %.0f ms (p99); final within %.0f ms (p99)", f.Pace.P50Ms, f.Pace.P99Ms, f.FinalP99Ms)
	say("  most memory of a node: %d MB; of an agent: %d MB", f.NodeMemory/1e6, f.AgentMemory/1e6)
	say("%s", phrase.Count(uint64(f.Elections), "election"))
	for _, job := range f.Jobs {
		say("%s: %.2f s", job.Name, job.Seconds)
	}
}
