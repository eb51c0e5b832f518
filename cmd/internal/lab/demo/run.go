package demo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/sandbox"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/agent"
)

// Run runs the whole demo. The summary is complete only if the error is nil; Clean
// reports whether everything in it is as promised.
func Run(ctx context.Context, c Config) (Summary, error) {
	began := time.Now()
	if err := c.check(); err != nil {
		return Summary{}, err
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return Summary{}, err
	}
	if err := trial.CheckEmpty(c.Dir); err != nil {
		return Summary{}, err
	}
	meters, err := c.allMeters(began.Add(c.Ahead))
	if err != nil {
		return Summary{}, err
	}
	team, err := newCommittee(c)
	if err != nil {
		return Summary{}, err
	}
	c.Progress.Printf("cluster %s: short hash %s", team.Genesis.ClusterID(), team.Genesis.ShortHash())
	if err := team.start(ctx, c.Version); err != nil {
		return Summary{}, err
	}
	s := Summary{Nodes: len(team.members), Cluster: team.Genesis.ClusterID(), Meters: len(meters), Dir: c.Dir, money: team.Genesis.Money().Phrase()}
	err = team.run(ctx, c, meters, &s)
	stopped := team.stopNodes()
	if c.Stay && (err == nil || ctx.Err() != nil) {
		return Summary{}, stopped
	}
	if err := errors.Join(err, stopped); err != nil {
		return s, err
	}
	c.Progress.Printf("auditing %s from genesis", filepath.Join(c.Dir, nodeNames[0], "journal"))
	if err := team.audit(ctx, &s); err != nil {
		return s, err
	}
	s.Seconds = time.Since(began).Round(time.Millisecond).Seconds()
	return s, nil
}

// run does everything that needs running nodes.
func (c *committee) run(ctx context.Context, config Config, meters []*meter, s *Summary) error {
	admin, err := c.newClerk(config.Progress.Printf)
	if err != nil {
		return err
	}
	defer admin.api.Close()
	err = withWatchdog(ctx, c.commandsApplied, func(ctx context.Context) error { return admin.prepare(ctx, config, meters) })
	if err != nil {
		return err
	}
	if config.Days > 0 {
		return admin.runWithPast(ctx, config, meters)
	}
	config.Progress.Printf("%d meters of %d markets are registered; they send readings for %v", len(meters), 1+len(loads), config.For)
	config.Progress.Printf("%d more meters are paid at day-ahead prices, which the oracles attest for the market %s", solarRoofs, solar)
	seen := newCounts()
	if config.Stay {
		if err := c.runMarket(ctx, config, meters, seen, s); err != nil {
			return err
		}
		config.Progress.Printf("%v are over, so the committee stops", config.For)
		return nil
	}
	err = withWatchdog(ctx, c.commandsApplied, func(ctx context.Context) error {
		if err := c.runMarket(ctx, config, meters, seen, s); err != nil {
			return err
		}
		return c.awaitFinal(ctx, s)
	})
	if err != nil {
		return err
	}
	s.Readings.Submitted, s.Readings.Accepted, s.Readings.Refused = seen.submitted, seen.accepted, seen.refused
	return c.verifyReceipts(ctx, config, s)
}

// prepare makes the new committee ready for its first reading, or for its past.
func (t *clerk) prepare(ctx context.Context, config Config, meters []*meter) error {
	if err := t.awaitReady(ctx); err != nil {
		return err
	}
	if err := t.ActivateRules(ctx, t.api); err != nil {
		return err
	}
	if err := t.announce(config); err != nil || config.Days > 0 {
		return err
	}
	return t.setup(ctx, meters)
}

// runMarket runs the oracle agents, the providers, the treasury, the disputes and the cheat side
// by side.
func (c *committee) runMarket(ctx context.Context, config Config, meters []*meter, seen *counts, s *Summary) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	agents, agentCtx, err := c.startAgents(ctx)
	if err != nil {
		return err
	}
	// The dispute window is short, because the demo waits for its end. So no time passes until the disputes are over.
	c.clock.standAt(c.clock.now())
	if config.Stay { // its users can hold up the disputes, and their commands need the true time
		defer time.AfterFunc(stuckAfter, c.clock.showPresent).Stop()
	}
	roofs, err := c.newSolarMarket(config, c.clock.now())
	if err != nil {
		return err
	}
	defer roofs.api.Close()
	feeds, feedCtx := errgroup.WithContext(agentCtx)
	feeds.Go(func() error { return roofs.run(feedCtx, config) })
	for _, name := range providers {
		api, err := c.client(name)
		if err != nil {
			return err
		}
		feeds.Go(func() error {
			return config.sendReadings(feedCtx, api, c.signer(name), c.clock.now, metersOf(name, meters), seen)
		})
		if name == sunCoop {
			feeds.Go(func() error {
				before := min(config.For/3, mischiefAfter)
				if err := wait.Sleep(feedCtx, before); err != nil {
					return err
				}
				done, err := c.mischief(feedCtx, api, meters, seen, config.Progress.Printf)
				s.Mischief = done
				if err != nil || !config.Stay {
					return err
				}
				cheating, cancel := context.WithTimeout(feedCtx, config.For-before)
				defer cancel()
				return c.keepCheating(cheating, meters[len(meters)-1], seen)
			})
		}
	}
	feeds.Go(func() error { return c.treasury(feedCtx, config) })
	feeds.Go(func() error {
		defer c.clock.showPresent()
		return c.disputes(feedCtx, config.Progress.Printf, s)
	})
	watch, stopWatch := context.WithCancel(feedCtx)
	defer stopWatch()
	go c.showProgress(watch, config.Progress, seen)
	if err := feeds.Wait(); err != nil {
		return err
	}
	if !config.Stay {
		if err := c.awaitClosed(ctx); err != nil {
			return err
		}
	}
	stop()
	return agents.Wait()
}

// startAgents starts the agents of all oracles. They run until ctx ends.
func (c *committee) startAgents(ctx context.Context) (*errgroup.Group, context.Context, error) {
	agents, ctx := errgroup.WithContext(ctx)
	for _, name := range oracles {
		api, err := c.client(name)
		if err != nil {
			return nil, nil, err
		}
		oracle, err := agent.New(agent.Config{
			Client: api, Key: c.key(name), Cluster: c.Genesis.Cluster, Policy: sandbox.AnyMeter(c.Genesis.Markets), Logger: c.agentLog(name),
		})
		if err != nil {
			return nil, nil, err
		}
		agents.Go(func() error { return ended(name, oracle.Run(ctx)) })
	}
	return agents, ctx, nil
}

// agentLog is a file of its own for each agent, which explains every rejection.
func (c *committee) agentLog(name string) *slog.Logger {
	f, err := os.OpenFile(filepath.Join(c.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(f, nil))
}

// showProgress shows the figures until ctx ends.
func (c *committee) showProgress(ctx context.Context, p Progress, seen *counts) {
	for wait.Sleep(ctx, 250*time.Millisecond) == nil {
		status, view := c.members[0].cluster.Status(), c.members[0].cluster.View()
		submitted, accepted := seen.now()
		settled := uint64(0)
		for _, m := range c.Genesis.Markets {
			settled += view.Oracle().LastSettlement(m.Market)
		}
		p.Show(fmt.Sprintf("readings: %d sent, %d accepted, %d refused · settled %d · height %d · journal %d leaves, %d final · leader %s",
			submitted, accepted, submitted-accepted, settled, status.Height, status.TreeSize, status.FinalSize, status.Leader))
	}
}
