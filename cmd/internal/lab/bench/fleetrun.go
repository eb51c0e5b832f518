package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	defaultFleetBatch = time.Minute
	// fleetWithin bounds each step. By then every meter has its next reading.
	fleetWithin = realInterval
	pollFleet   = 100 * time.Millisecond
	// fleetJobRounds is the number of times for which the median of a job is taken.
	fleetJobRounds = 3
)

// FleetRun has the figures of meters that report through gateways.
type FleetRun struct {
	// All meters report at once.
	CreditedSeconds float64 `json:"credited_seconds"`
	Deferred        int     `json:"deferred"` // refusals for now, after which a gateway sent the reading again

	// Then they report at the real pace: first until all those readings are settled, and then for one more batch interval.
	Settling FleetPace `json:"settling"`
	Steady   FleetPace `json:"steady"`

	Elections   int   `json:"elections"`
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
	leader   int // index of the leader at the start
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
	g.EpochBlocks = g.Markets[0].BatchIntervalBlocks // each epoch freezes a state, for a digest and a snapshot
	own, err := found(c, g)
	if err != nil {
		return fmt.Errorf("bootstrapping a cluster in %s: %w", c.Dir, err)
	}
	s.Fleet = new(FleetRun)
	seen := newStages()
	err = own.withJobs(ctx, c, func(ctx context.Context, j jobs) error {
		return (&fleetRun{jobs: j, out: s.Fleet, seen: seen}).measure(ctx)
	})
	counts := seen.now()
	s.Readings, s.Refused, s.Fleet.Deferred = counts.accepted, counts.failed, counts.deferred
	return err
}

func (r *fleetRun) measure(ctx context.Context) error {
	if err := r.register(ctx); err != nil {
		return err
	}
	sending, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer func() {
		stop()
		running.Wait()
		_ = stopAll(r.agents) // their votes are counted
	}()
	for _, g := range r.gateways {
		running.Go(func() {
			if err := g.run(sending); err != nil {
				r.fail(fmt.Errorf("gateway of %s: %w", g.parties.Provider, err))
			}
		})
	}
	term, err := r.nodes[0].gauge(ctx, termGauge)
	if err != nil {
		return err
	}
	if err := r.profiled(ctx, "at-once", r.reportAtOnce); err != nil {
		return fmt.Errorf("all meters at once: %w", err)
	}
	if err := r.reportAtPace(ctx); err != nil {
		return fmt.Errorf("at the real pace: %w", err)
	}
	later, err := r.nodes[0].gauge(ctx, termGauge)
	if err != nil {
		return err
	}
	r.out.Elections = int(later - term)
	return r.timeJobs(ctx)
}

// profiled runs a step with profiles in a folder below the configured directory, if there is one.
func (r *fleetRun) profiled(ctx context.Context, folder string, step func(context.Context) error) error {
	if r.config.Profiles == "" {
		return step(ctx)
	}
	end, err := startProfiles(ctx, filepath.Join(r.config.Profiles, folder), r.nodes)
	if err != nil {
		return err
	}
	err = step(ctx)
	return errors.Join(err, end())
}

// register activates the newest rules, and gives each gateway its share of the meters.
func (r *fleetRun) register(ctx context.Context) (err error) {
	if r.leader, err = r.ready(ctx, r.watchers); err != nil {
		return err
	}
	if err := r.ActivateRules(ctx, r.watchers[r.leader]); err != nil {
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
func (r *fleetRun) await(ctx context.Context, step func(stageCounts) (done bool, progress string)) error {
	ctx, cancel := context.WithTimeout(ctx, fleetWithin+r.config.SettleEvery+r.config.For)
	defer cancel()
	return poll(ctx, pollFleet, func() (bool, error) {
		counts := r.seen.now()
		if len(counts.failed) > 0 {
			r.fail(fmt.Errorf("readings were not credited: %v", counts.failed))
		}
		done, progress := step(counts)
		r.config.Progress.Show(progress)
		return done, errors.New(progress)
	})
}

// reportAtOnce gives all gateways a reading of each meter, and waits until all are credited. The agents start when the
// market is full, or has all readings. So every large fleet meets the limit of open readings.
func (r *fleetRun) reportAtOnce(ctx context.Context) (err error) {
	began, all := time.Now(), r.config.Meters
	var storing sync.WaitGroup
	defer storing.Wait()
	for _, g := range r.gateways {
		storing.Go(func() {
			if err := g.report(g.meters, 1); err != nil {
				r.fail(err)
			}
		})
	}
	err = r.await(ctx, func(c stageCounts) (bool, string) {
		return c.deferred > 0 || c.accepted == all, fmt.Sprintf("%d of %d readings accepted", c.accepted, all)
	})
	if err == nil {
		r.agents, err = r.startAgents(ctx, r.config, r.fail)
	}
	if err != nil {
		return err
	}
	err = r.await(ctx, func(c stageCounts) (bool, string) {
		closed, _ := closedUpTo(ctx, r.watchers[0], settleMarket) // the next look may succeed
		return int(closed) == all, fmt.Sprintf("%d of %d readings credited, %d accepted, %d deferred", closed, all, c.accepted, c.deferred)
	})
	r.out.CreditedSeconds = time.Since(began).Round(time.Millisecond).Seconds()
	return err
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
	say("  none lost or expired; %s sent again because the market was full", phrase.Count(uint64(f.Deferred), "reading"))
	f.Settling.writeText(say, "each meter every half hour, while those are settled")
	f.Steady.writeText(say, "each meter every half hour, afterwards")
	say("most memory of a node: %d MB; of an agent: %d MB", f.NodeMemory/1e6, f.AgentMemory/1e6)
	say("%s", phrase.Count(uint64(f.Elections), "election"))
	say("time for jobs with this state:")
	for _, job := range f.Jobs {
		say("  %s: %.2f s", job.Name, job.Seconds)
	}
}
