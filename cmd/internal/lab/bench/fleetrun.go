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

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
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

	// Then they report at the real pace: until the first of those readings is settled, until the last, and for one more epoch.
	Waiting  FleetPace `json:"waiting"`
	Settling FleetPace `json:"settling"`
	Steady   FleetPace `json:"steady"`

	Elections    int          `json:"elections"`
	Jobs         []Job        `json:"jobs"`
	NodeMemory   int64        `json:"node_anonymous_bytes"` // the most that one had at the real pace
	AgentMemory  int64        `json:"agent_anonymous_bytes"`
	ImageBytes   int64        `json:"image_bytes"` // of the largest state in a snapshot at the end
	AgentRestart AgentRestart `json:"agent_restart"`
}

// fleetRun is a measurement of a fleet in progress.
type fleetRun struct {
	jobs
	timetable
	first    int    // number of the readings that all meters report at once
	due      uint64 // height of the first settlements after a past
	out      *FleetRun
	seen     *stages
	gateways []*gateway
	agents   []*server
	leader   int // index of the leader at the start
}

// runFleet founds a cluster with the energy market of the profile production, and measures a fleet there.
func runFleet(ctx context.Context, c Config, s *Summary) error {
	first, untilDue := 1, defaultFleetBatch
	if c.Daily {
		first, untilDue = pastReadings+1, defaultLead(c.Meters)
	}
	c.SettleEvery, s.Fleet = cmp.Or(c.SettleEvery, untilDue), new(FleetRun)
	r := &fleetRun{jobs: jobs{config: c}, first: first, out: s.Fleet}
	r.since = time.Now().Add(-time.Duration(r.first+1) * realInterval)
	r.seen = newStages(r.registerAt(r.timeOf(r.first)))
	if err := r.found(); err != nil {
		return fmt.Errorf("bootstrapping a cluster in %s: %w", c.Dir, err)
	}
	if c.Daily {
		if err := r.makePast(ctx); err != nil {
			return fmt.Errorf("making the past: %w", err)
		}
	}
	err := r.withJobs(ctx, c, func(ctx context.Context, j jobs) error {
		r.jobs = j
		return r.measure(ctx)
	})
	counts := r.seen.now()
	s.Readings, s.Refused, s.Fleet.Deferred = counts.accepted, counts.failed, counts.deferred
	return err
}

// found founds the cluster. Each of its epochs freezes a state, for a digest and a snapshot.
func (r *fleetRun) found() error {
	g, err := genesis.Preset(genesis.ProfileCustom)
	if err != nil {
		return err
	}
	g.Markets = g.Markets[:1]
	market := &g.Markets[0]
	g.EpochBlocks = uint64(r.config.SettleEvery.Milliseconds()) / uint64(g.BlockMs)
	market.BatchIntervalBlocks = g.EpochBlocks
	if r.config.Daily {
		g.CreatedAt = r.timeOf(-1).UnixMilli()
		market.BatchIntervalBlocks = dailyBlocks(g.EpochBlocks, g.AllowanceMs)
		g.EpochBlocks = min(g.EpochBlocks, uint64(dailyEpoch.Milliseconds())/uint64(g.BlockMs))
		market.DisputeWindowBlocks = heldDays * market.BatchIntervalBlocks
	}
	r.cluster, err = found(r.config, g)
	return err
}

func (r *fleetRun) measure(ctx context.Context) error {
	if err := r.prepare(ctx); err != nil {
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
		if err := g.open(r.jobs, r.seen); err != nil {
			return err
		}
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
	if err := r.checkLead(ctx); err != nil {
		return err
	}
	if err := r.reportAtPace(ctx); err != nil {
		return fmt.Errorf("at the real pace: %w", err)
	}
	later, err := r.nodes[0].gauge(ctx, termGauge)
	if err != nil {
		return err
	}
	r.out.Elections, r.out.ImageBytes = int(later-term), imageBytes(r.nodes[0].dir)
	if err := r.timeJobs(ctx); err != nil {
		return err
	}
	return r.restartAgent(ctx)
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

// prepare waits for the nodes. Unless the fleet has a past, it activates the newest rules and registers the meters.
func (r *fleetRun) prepare(ctx context.Context) (err error) {
	if r.leader, err = r.ready(ctx, r.watchers); err != nil || r.config.Daily {
		return err
	}
	if err := r.ActivateRules(ctx, r.watchers[r.leader]); err != nil {
		return err
	}
	return r.register(ctx, r.watchers[0])
}

// register gives each gateway its share of the meters.
func (r *fleetRun) register(ctx context.Context, to trial.Submitter) error {
	meters, n := r.config.Meters, r.config.Clients
	r.config.Progress.Printf("registering %s", phrase.Count(uint64(meters), "meter"))
	r.gateways = make([]*gateway, n)
	all, ctx := errgroup.WithContext(ctx)
	for i := range n {
		all.Go(func() (err error) {
			r.gateways[i], err = r.newGateway(ctx, to, r.timetable, (i+1)*meters/n-i*meters/n)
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
	before, err := closedUpTo(ctx, r.watchers[0], settleMarket)
	if err != nil {
		return err
	}
	began, all := time.Now(), r.config.Meters
	var storing sync.WaitGroup
	defer storing.Wait()
	for _, g := range r.gateways {
		storing.Go(func() {
			if err := g.report(g.meters, r.timeOf(r.first)); err != nil {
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
		upTo, _ := closedUpTo(ctx, r.watchers[0], settleMarket) // the next look may succeed
		closed := max(upTo, before) - before
		return int(closed) == all, fmt.Sprintf("%d of %d readings credited, %d accepted, %d deferred", closed, all, c.accepted, c.deferred)
	})
	r.out.CreditedSeconds = time.Since(began).Round(time.Millisecond).Seconds()
	return err
}

// timeJobs times what an admin and an operator wait for.
func (r *fleetRun) timeJobs(ctx context.Context) error {
	caughtUp := job{"the rest of the index of statements", func() error { return awaitIndex(ctx, r.gateways[0].parties, r.watchers) }}
	if err := r.time(&r.out.Jobs, []job{caughtUp}, 1, func() error { return nil }); err != nil {
		return err
	}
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
	f.Waiting.writeText(say, "each meter every half hour, until those are due")
	f.Settling.writeText(say, "each meter every half hour, while those are settled")
	f.Steady.writeText(say, "each meter every half hour, afterwards")
	say("most memory of a node: %d MB; of an agent: %d MB; image of the state: %d MB", f.NodeMemory/1e6, f.AgentMemory/1e6, f.ImageBytes/1e6)
	f.AgentRestart.writeText(say)
	say("%s", phrase.Count(uint64(f.Elections), "election"))
	say("time for jobs with this state:")
	for _, job := range f.Jobs {
		say("  %s: %.2f s", job.Name, job.Seconds)
	}
}
