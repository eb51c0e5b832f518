package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

const (
	// ticksEvery is the pace of the work that no message causes.
	ticksEvery = time.Second
	// backlogEvery is the pause between two counts of the unsent readings, which can be many.
	backlogEvery = 15 * time.Second
)

// Run stores and sends readings until ctx ends. If all input ends before, it sends the rest, and returns an
// [*UnfinishedError] if a value is unsent, was left out or may not count.
func (g *Gateway) Run(ctx context.Context) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	group, running := errgroup.WithContext(running)
	events := make(chan event, queuedEvents)
	ended := make(chan struct{})
	group.Go(func() error { return g.box.Run(running) })
	group.Go(func() error {
		defer close(ended)
		return listen(running, g.feeds, g.config.Client.Now, events)
	})
	inputEnded, unsent := false, 0
	group.Go(func() (err error) {
		defer stop()
		if err := g.serve(running, events, ended); err != nil || running.Err() != nil {
			return err
		}
		inputEnded = true
		unsent, err = g.sendRest(running)
		return err
	})
	if err := group.Wait(); err != nil || !inputEnded {
		return err
	}
	return g.result(unsent)
}

// serve handles events until the sources have ended, or all meters are stopped. Only this goroutine uses the meters.
func (g *Gateway) serve(ctx context.Context, events <-chan event, ended <-chan struct{}) error {
	ticks, backlog := time.NewTicker(ticksEvery), time.NewTicker(backlogEvery)
	defer ticks.Stop()
	defer backlog.Stop()
	ctx, cancel := context.WithCancel(ctx)
	var reads sync.WaitGroup
	defer reads.Wait()
	defer cancel()
	refreshed := make(chan *refresh, 1)
	var running *refresh
	for {
		var err error
		select {
		case e := <-events:
			g.take(e)
			g.takeQueued(events)
		case <-ticks.C:
			g.takeQueued(events) // a queued value must not pass for silence
			g.tick()
			if running != nil {
				break
			}
			if running, err = g.newRefresh((*served).needsRefresh); running != nil {
				r := running
				reads.Go(func() { refreshed <- g.readTerms(ctx, r) })
			}
		case r := <-refreshed:
			running, err = nil, g.applyRefresh(r)
		case <-backlog.C:
			_, err = g.reportBacklog()
		case <-ended:
			g.takeQueued(events)
			return g.commit()
		}
		if err != nil {
			return err
		}
		if err := g.commit(); err != nil || g.stopped == len(g.meters) {
			return err
		}
	}
}

// takeQueued takes the events that are waiting, so that one write covers them all.
func (g *Gateway) takeQueued(events <-chan event) {
	for range len(events) {
		g.take(<-events)
	}
}

func (g *Gateway) take(e event) {
	if e.isState {
		g.reportSource(e.source, e.failure)
		return
	}
	m := g.meters[e.meter]
	parts := exact(e.numbers)
	var register uint64
	if e.problem == nil {
		register, e.problem = m.register(sumOf(parts), m.terms)
	}
	if e.problem != nil {
		g.reportIgnored(e)
		return
	}
	m.lastValueAt = time.Now()
	if m.stopped != nil {
		return
	}
	defer g.touch(m)
	value := sample{Register: register, MeasuredAt: e.at.UnixMilli()}
	if err := m.checkSum(parts, value); err != nil {
		g.stop(m, value, err)
		return
	}
	before := m.track
	g.reportValue(m, value, m.take(value), before)
}

// take passes a value to the meter's counter, or else to its track.
func (m *served) take(value sample) step {
	if m.Restarts && m.counter == nil && m.fall == nil {
		m.startCounter(m.last)
	}
	if m.counter != nil {
		return m.count(value)
	}
	return m.observe(value)
}

// touch notes a meter for the next commit, if it has something to write.
func (g *Gateway) touch(m *served) {
	if m.changed || len(m.readings) > 0 {
		g.touched[m] = true
	}
}

func (g *Gateway) tick() {
	now, held, silent := g.config.Client.Now().UnixMilli(), 0, 0
	for _, m := range g.meters {
		m.closeSilentInterval(now)
		g.touch(m)
		g.reportIdle(m, now)
		if m.fall != nil || m.isBehind() || m.counter != nil && m.counter.Doubt != nil {
			held++
		}
		if m.isSilent() {
			silent++
		}
	}
	g.metrics.held.Set(float64(held))
	g.metrics.silent.Set(float64(silent))
	g.updateReady()
}

// commit writes the changed counters, the new readings, and then the other changed meters.
func (g *Gateway) commit() error {
	var measurements []outbox.Measurement
	var counters, others []*track
	for m := range g.touched {
		for _, r := range m.readings {
			measurements = append(measurements, outbox.Measurement{
				Market: g.config.Market, Meter: m.ID, Register: r.Register, MeasuredAt: time.UnixMilli(r.MeasuredAt),
				ClockSync: "unstated", MeterStatus: "unstated",
			})
		}
		if m.changed && m.counter != nil {
			counters = append(counters, &m.track)
		} else if m.changed {
			others = append(others, &m.track)
		}
		m.readings, m.changed = nil, false
	}
	clear(g.touched)
	if err := g.state.save(counters); err != nil {
		return err
	}
	if err := g.store(measurements); err != nil {
		return err
	}
	return g.state.save(others)
}

func (g *Gateway) store(measurements []outbox.Measurement) error {
	if len(measurements) == 0 {
		return nil
	}
	err := g.box.Store(measurements...)
	if g.dropping = err; errors.Is(err, outbox.ErrFull) { // the gateway must go on sending, to make room
		g.reportDropped(len(measurements), err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("storing readings in %s: %w", g.config.Outbox, err)
	}
	for _, m := range measurements {
		g.reportStored(m)
	}
	return nil
}
