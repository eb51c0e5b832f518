//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	stepEvery   = 300 * time.Millisecond
	metersNow   = 20 // of each of the two sites that measure now
	perStep     = 97 // units
	offlineFrom = 12
	offlineTill = 67

	// An oracle is silent from a step on. Later the register of a plant jumps.
	silentFrom, doubtFrom = 24, 32
	doubted               = "roof-jump-while-one-is-silent"

	longExpiry, shortExpiry = 60, 4 // blocks
)

// The careful oracles have limits for the plants. Only the series of a second meter reveals slow
// inflation. The careless oracle accepts everything, so it never excludes units.
const (
	carefulPolicy = `{
  "references": {"meter next to it": {"file": "true.csv"}},
  "rules": [
    {"market": "energy", "meter": "roof-*", "max_delta_per_hour": "6000",
     "night": {"from": %q, "to": %q, "utc_offset": "Z", "max_delta": "0"}},
    {"market": "energy", "meter": "slow-*", "max_delta_per_hour": "6000",
     "reference": {"series": "meter next to it", "tolerance": "50", "tolerance_ppm": "5000", "over": "6h"}},
    {"market": "energy", "meter": "*"}
  ]
}`
	carelessPolicy = `{"rules": [{"market": "energy", "meter": "*"}]}`
)

// season is a drill: sites deliver under a changing market, with false meters and with
// oracles that are silent or careless.
type season struct {
	*testbed
	plants, online, offline *site
	exchanged               *site     // its only meter is exchanged
	since                   time.Time // of the first reading of the plants
	began                   time.Time
	oracles                 []*process
	tariffs                 []tariff
	step                    atomic.Int64
	sending                 errgroup.Group
}

func newSeason(t *testing.T) *season {
	t.Helper()
	withWrongClocks(t)
	s := &season{began: time.Now(), since: time.Now().Add(-(steps + 4) * quarterHour).Truncate(time.Minute)}
	s.testbed = newTestbedOn(t, nil, nil, func(g *genesis.Genesis) {
		g.EpochBlocks = 2
		row := &g.Markets[0]
		row.ExpiryBlocks, row.DisputeWindowBlocks = longExpiry, 3
		s.tariffs = []tariff{{price: row.UnitPrice}}
	})
	ctx, cancel := context.WithTimeout(t.Context(), readyWithin)
	defer cancel()
	var names []string
	for _, p := range plants {
		names = append(names, p.name)
	}
	var errs [4]error
	s.plants, errs[0] = s.newSite(ctx, "sun", quarterHour, names...)
	s.online, errs[1] = s.newSite(ctx, "online", interval/1000, meterNames("on", metersNow)...)
	s.offline, errs[2] = s.newSite(ctx, "offline", interval/1000, meterNames("off", metersNow)...)
	s.exchanged, errs[3] = s.newSite(ctx, "exchanged", interval/1000, "exchanged")
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	s.startOracles()
	// Units before a baseline are never paid, so this reading must not meet the short expiry.
	s.exchanged.measure(s.exchanged.counters[0], time.Now(), 0, 0)
	if err := s.exchanged.send(ctx); err != nil {
		t.Fatal(err)
	}
	s.awaitSettled()
	return s
}

// startOracles starts an agent for each oracle. The last one is careless.
func (s *season) startOracles() {
	s.t.Helper()
	hour := func(step int) string { return s.since.Add(time.Duration(step) * quarterHour).UTC().Format("15:04") }
	files := map[string]string{
		"true.csv": trueRegisters(s.since), "careful.json": fmt.Sprintf(carefulPolicy, hour(dusk-1), hour(dawn-1)), "careless.json": carelessPolicy,
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	for i, policy := range []string{"careful.json", "careful.json", "careless.json"} {
		s.oracles = append(s.oracles, s.startAgent(i, filepath.Join(s.dir, policy)))
	}
}

// startAgent starts the agent of an oracle, with more flags if there are any.
func (r *testbed) startAgent(i int, policy string, flags ...string) *process {
	r.t.Helper()
	file := filepath.Join(r.dir, fmt.Sprintf("oracle-%d", i+1))
	r.writeKey(file+".key", r.committee.Oracles[i])
	p := newProcess(r.t, file+".log", append([]string{
		r.program, "oracle", "agent", "--genesis", r.committee.File, "--key", file + ".key", "--policy", policy, "--decision-log", file + ".decisions",
	}, flags...)...)
	p.endWith(r.t)
	p.start()
	return p
}

func (s *season) logPhase(done string) {
	s.t.Logf("%5.1f s: %s", time.Since(s.began).Seconds(), done)
}

// breakClock sets the leader's clock to tomorrow.
func (s *season) breakClock() {
	s.t.Helper()
	leader := s.leader()
	leader.setClock(24 * time.Hour)
	status, err := s.status(slices.Index(s.nodes, leader))
	if ahead := status.Clock - status.Now; err != nil || ahead < 23*time.Hour.Milliseconds() {
		s.t.Fatalf("the clock of %s is only %d ms ahead: %v", leader.Name, ahead, err)
	}
}

// deliver measures and sends in steps.
func (s *season) deliver(ctx context.Context) error {
	for step := range uint64(steps) {
		for i, d := range s.plants.counters {
			s.plants.measure(d, s.since.Add(time.Duration(step)*quarterHour), sun(step), plants[i].extra(step))
		}
		for _, site := range []*site{s.online, s.offline} {
			for _, d := range site.counters {
				site.measure(d, time.Now(), perStep, 0)
			}
		}
		errs := []error{s.plants.send(ctx), s.online.send(ctx)}
		if step < offlineFrom || step >= offlineTill {
			errs = append(errs, s.offline.send(ctx))
		}
		if err := errors.Join(errs...); err != nil {
			return fmt.Errorf("step %d: %w", step, err)
		}
		s.step.Store(int64(step))
		sleep(stepEvery)
	}
	return nil
}

func (s *season) awaitStep(step int64) {
	s.t.Helper()
	rig.AwaitWithin(s.t, readyWithin, fmt.Sprintf("step %d", step), func() error {
		if now := s.step.Load(); now < step {
			return fmt.Errorf("it is step %d", now)
		}
		return nil
	})
}

// exchange replaces a device whose readings are credited and not settled yet.
func (s *season) exchange() {
	s.t.Helper()
	d := s.exchanged.counters[0]
	rig.AwaitWithin(s.t, readyWithin, "the meter has a span", func() error {
		all, err := s.meters()
		m := all[d.name]
		if err != nil || m.Pending > 0 {
			return errors.Join(err, errors.New("it has open readings"))
		}
		status, err := s.status(0)
		if err == nil && m.Span != nil && m.Span.SettlesHeight > status.Height+3 && uint64(m.Base.Register) == d.register {
			return nil
		}
		s.exchanged.measure(d, time.Now(), perStep, 0)
		return errors.Join(s.exchanged.send(s.t.Context()), err, errors.New("it has none that stays long enough"))
	})
	args := []string{"meter", "exchange", "--yes", "--submit", "--genesis", s.committee.File, "--meter", d.name, "--register", "0.007"}
	for i := range s.committee.Genesis.AdminThreshold {
		file := filepath.Join(s.dir, fmt.Sprintf("admin-%d.key", i+1))
		s.writeKey(file, s.committee.Admins[i])
		args = append(args, "--key", file)
	}
	s.runTallyvault(args...)
	d.register = 7
}

// Sites deliver while everything that readings and settlements must survive happens. At the
// end each meter was credited what it delivered, except in the steps in which its register jumped.
func TestTrueUnits(t *testing.T) {
	requireFull(t)
	s := newSeason(t)
	s.logPhase("founded")
	s.breakClock()
	s.sending.Go(func() error { return s.deliver(t.Context()) })
	s.awaitStep(2)
	s.changeMarket(oracle.ModeBatch, 8, shortExpiry, 40)
	s.awaitStep(silentFrom)
	s.oracles[0].Kill()
	s.exchange()
	s.awaitStep(doubtFrom + 1)
	s.awaitExpiry()
	s.checkUndecided()
	s.oracles[0].start()
	s.changeMarket(oracle.ModeRealTime, 0, longExpiry, 30)
	// The broken clock lets the cluster's time run ahead. So readings with times of this machine
	// may all be from before the change.
	changed := time.UnixMilli(s.tariffs[len(s.tariffs)-1].by)
	s.exchanged.measure(s.exchanged.counters[0], changed, perStep, 0)
	s.exchanged.measure(s.exchanged.counters[0], changed.Add(time.Second), perStep, 0)
	if err := errors.Join(s.exchanged.send(t.Context()), s.sending.Wait()); err != nil {
		t.Fatal(err)
	}
	s.logPhase("delivered")
	s.awaitSettled()
	s.logPhase("settled")
	s.checkDigests()
	s.audit(s.checkJournal)
	s.logPhase("audited")
}
