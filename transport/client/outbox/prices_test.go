package outbox

import (
	"context"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// pricedLink also answers the request for a market's prices.
type pricedLink struct{ *link }

func (l pricedLink) Get(_ context.Context, _ string, _ url.Values, out any) error {
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	out.(*api.Prices).Series = &api.SeriesSummary{PricedUntil: l.m.View().Oracle().Series(energy).PricedUntil()}
	return nil
}

func (c *committee) setPrices(from, until time.Time) {
	c.t.Helper()
	steps := fsm.PriceSteps{Market: energy, From: from.UnixMilli(), Until: []int64{until.UnixMilli()}, UnitPrices: []uint64{8000}}
	c.threshold(&fsm.SetPrices{PriceSteps: steps, Highest: 50_000})
}

func (c *committee) refusedReadings() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused
}

// priceWait is a gateway whose meters have a reading for each of some minutes. Only the first minutes have prices.
type priceWait struct {
	*process
	config Config
	all    []Measurement
	log    strings.Builder
}

const waitingMeters, measuredMinutes, pricedMinutes = 4, 8, 2

func startPriceWait(t *testing.T) *priceWait {
	t.Helper()
	c := newCommittee(t, waitingMeters+1, func(m *genesis.Market) { m.UnitPrice = 8000 })
	for c.rules = 2; c.rules <= 4; c.rules++ {
		c.threshold(&fsm.RaiseRules{Rules: c.rules, Release: "v1.4.0"})
		<-time.After(time.Second)
		c.tick()
	}
	w := &priceWait{process: &process{life: &life{t: t, c: c}, ended: make(chan error, 1)}, config: configFor(t, c)}
	for i := range waitingMeters * measuredMinutes {
		w.all = append(w.all, measurement(i%waitingMeters, i/waitingMeters))
	}
	c.setPrices(w.minute(-1), w.minute(pricedMinutes-1))
	w.config.Cluster = pricedLink{w.config.Cluster.(*link)}
	w.config.Logger = slog.New(slog.NewTextHandler(&w.log, nil))
	w.start(w.config)
	if err := w.box.Store(w.all...); err != nil {
		t.Fatal(err)
	}
	w.runFor(10, func(int) {})
	return w
}

func (w *priceWait) minute(n int) time.Time {
	return w.all[0].MeasuredAt.Add(time.Duration(n) * time.Minute).UTC()
}

// check requires that the readings of the first minutes are credited, and that all others wait.
func (w *priceWait) check(priced int) {
	w.t.Helper()
	for i, m := range w.all {
		stage := w.status(m).Stage
		if isCredited := stage == Baseline || stage == Settled || stage == Paid; isCredited != (i < priced*waitingMeters) {
			w.t.Errorf("with prices for %d minutes, minute %d of %s is %s", priced, i/waitingMeters, m.Meter, stage)
		}
	}
	var want []PriceWait
	if left := measuredMinutes - priced; left > 0 {
		want = []PriceWait{{Market: energy, PricedUntil: w.minute(priced - 1), Oldest: w.minute(priced), Readings: left * waitingMeters}}
	}
	if got := w.box.PriceWaits(); !slices.Equal(got, want) {
		w.t.Errorf("the waits are %+v, want %+v", got, want)
	}
}

func TestMarketWithoutPricesIsTriedWithOneReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startPriceWait(t)
		<-time.After(2 * longestPause)
		before := w.c.refusedReadings()
		w.runFor(180, func(int) {})
		if refused := w.c.refusedReadings() - before; refused != 3 {
			t.Errorf("%d readings were refused in three minutes, want 3", refused)
		}
		w.check(pricedMinutes)

		late := measurement(waitingMeters, 0)
		if err := w.box.Store(late); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if status := w.status(late); status.Stage != Accepted {
			t.Errorf("a reading that has its price waits: %+v", status)
		}
		w.end()
		if log := w.log.String(); strings.Count(log, "wait for their prices") != 1 || !strings.Contains(log, "market=energy priced_until=") {
			t.Errorf("the log must name the wait once:\n%s", log)
		}
	})
}

// The backlog is longer than the open readings that a meter may have. Prices come in two parts, around a restart.
func TestReadingsFollowTheirPrices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startPriceWait(t)
		w.c.setPrices(w.minute(pricedMinutes-1), w.minute(pricedMinutes))
		w.runFor(30, func(int) {})
		w.check(pricedMinutes + 1)
		w.end()
		w.start(w.config)
		w.runFor(5, func(int) {})
		w.check(pricedMinutes + 1)
		w.c.setPrices(w.minute(pricedMinutes), w.minute(measuredMinutes))
		w.runFor(20, func(int) {})
		w.check(measuredMinutes)
		w.end()
	})
}
