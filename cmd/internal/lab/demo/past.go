package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// Rhythm of a past. Each step is one jump of the clock. A jump counts as 15 heights of one second, because an
// outage shortens nobody's window. So a day of the past has about 60 heights, which is one epoch.
const (
	stepsPerDay   = 4
	stepEvery     = 24 * time.Hour / stepsPerDay
	heightsPerDay = 60
)

// past makes the past of a committee. People work at two of the four steps of a day.
type past struct {
	*clerk
	meters  []*meter
	solar   *solarMarket
	began   time.Time
	present time.Time // when the past ends, within a minute
	plan    []*event  // the oldest first
	seen    *counts
	rows    []genesis.Market // as the admins have set them last
	turn    int              // of the oracles
}

// event is something that people do once.
type event struct {
	ago float64 // days before the present
	do  func(context.Context) error
}

// errNotYet is the result of an event that has to wait for another step.
var errNotYet = errors.New("not possible yet")

// past returns how far the clocks are set back at first.
func (c Config) past() time.Duration { return time.Duration(c.Days) * 24 * time.Hour }

// runWithPast makes the past of the committee, and then keeps it under a light load.
func (t *clerk) runWithPast(ctx context.Context, config Config, meters []*meter) (err error) {
	now := t.clock.now()
	p := &past{clerk: t, meters: meters, began: now, present: now.Add(config.past()), seen: newCounts(), rows: slices.Clone(t.Genesis.Markets)}
	p.plan = p.events()
	if p.solar, err = t.newSolarMarket(config, p.present); err != nil {
		return err
	}
	defer p.solar.api.Close()
	if err := t.registerPeople(ctx); err != nil {
		return err
	}
	if err := t.registerMeters(ctx, meters); err != nil {
		return err
	}
	if err := p.run(ctx, config); err != nil {
		return fmt.Errorf("on %s: %w", t.clock.now().UTC().Format(time.DateOnly), err)
	}
	t.report("%d days have passed, and it is now. Look at them:", config.Days)
	config.Progress.Command(t.asAdmin("tallyvault open"))
	return p.goOn(ctx, config)
}

// run makes all steps until the clock shows the present.
func (p *past) run(ctx context.Context, config Config) error {
	first, err := p.alignDays(ctx)
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		// Nobody works at the same minute every day.
		at := first.Add(time.Duration(n)*stepEvery - time.Duration(10+n*37%50)*time.Minute - time.Duration(n*23%60)*time.Second)
		if !at.Before(p.present) {
			p.clock.showPresent()
			return p.awaitTime(ctx, p.clock.now())
		}
		if err := p.moveTo(ctx, at); err != nil {
			return err
		}
		if err := p.readAll(ctx, at); err != nil {
			return err
		}
		if hour := at.Hour(); hour >= 8 && hour < 18 {
			if err := p.work(ctx, at); err != nil {
				return err
			}
		}
		if n%stepsPerDay == 0 {
			submitted, _ := p.seen.now()
			config.Progress.Show(fmt.Sprintf("%s: %d readings so far", at.Format("2 January 2006"), submitted))
		}
	}
}

// alignDays returns the time of the first step, in the evening of the first day. The second step, the last one of
// the day, begins an epoch, and so does the last step of each day that follows. The first reading of a meter credits nothing, so the second step also begins the first settlements.
func (p *past) alignDays(ctx context.Context) (time.Time, error) {
	first := p.began.UTC().Truncate(day).Add(day - stepEvery)
	if first.Add(-time.Hour).Before(p.began) {
		first = first.Add(day)
	}
	const stepHeights = heightsPerDay / stepsPerDay
	for {
		missing := (2*heightsPerDay - 2*stepHeights - p.view().Height()%heightsPerDay) % heightsPerDay
		if missing == 0 {
			return first, nil
		}
		if err := p.moveTo(ctx, p.clock.now().Add(time.Duration(min(missing, stepHeights-1))*time.Second)); err != nil {
			return first, err
		}
	}
}

// moveTo sets the clock forward, and waits until the committee's time has followed.
func (p *past) moveTo(ctx context.Context, at time.Time) error {
	p.clock.standAt(at)
	return p.awaitTime(ctx, at)
}

// awaitTime makes the committee's time follow the clock.
func (p *past) awaitTime(ctx context.Context, at time.Time) error {
	for {
		leader := p.leader()
		changed := leader.cluster.Changed()
		if leader.cluster.View().Now() >= at.UnixMilli() {
			return nil
		}
		leader.cluster.Tick()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(time.Second):
		}
	}
}

// leader returns the member that leads, or the one with the newest state.
func (c *committee) leader() *member {
	best := c.members[0]
	for _, m := range c.members[1:] {
		if m.cluster.View().Number() > best.cluster.View().Number() {
			best = m
		}
	}
	leader := best.cluster.Status().Leader
	if i := slices.IndexFunc(c.members, func(m *member) bool { return m.name == leader }); i >= 0 {
		return c.members[i]
	}
	return best
}

// view returns the state of the leader.
func (c *committee) view() *fsm.View { return c.leader().cluster.View() }

// work lets people do what is due.
func (p *past) work(ctx context.Context, at time.Time) error {
	for _, do := range []func(context.Context, time.Time) error{p.payIn, p.withdraw, p.payOut} {
		if err := do(ctx, at); err != nil {
			return err
		}
	}
	left := p.present.Sub(at).Hours() / 24
	var later []*event
	for _, e := range p.plan {
		if e.ago < left {
			later = append(later, e)
			continue
		}
		if err := e.do(ctx); errors.Is(err, errNotYet) {
			later = append(later, e)
		} else if err != nil {
			return err
		}
	}
	p.plan = later
	return nil
}

// liveEvery is the time between two readings of a meter in the present. Each minute it is the turn of others.
const liveEvery = 15 * time.Minute

// goOn lets the meters send readings and agents vote on them, until ctx ends or the time is over.
func (p *past) goOn(ctx context.Context, config Config) error {
	ctx, stop := context.WithTimeout(ctx, config.For)
	defer stop()
	agents, ctx, err := p.startAgents(ctx)
	if err != nil {
		return err
	}
	go p.showProgress(ctx, config.Progress, p.seen)
	agents.Go(func() error { return p.solar.run(ctx, config) })
	p.sendLive(ctx)
	return agents.Wait()
}

// sendLive submits the readings of those whose turn it is, once a minute until ctx ends.
func (p *past) sendLive(ctx context.Context) {
	const turns = int(liveEvery / time.Minute)
	for minute := 0; ctx.Err() == nil; minute++ {
		var turn []*meter
		for i, m := range p.meters {
			if i%turns == minute%turns {
				turn = append(turn, m)
			}
		}
		if _, err := p.read(ctx, turn, p.clock.now()); err != nil && ctx.Err() == nil {
			p.report("readings: %v", err) // a laptop may sleep
		}
		_ = wait.Sleep(ctx, time.Minute)
	}
}
