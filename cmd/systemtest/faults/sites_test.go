//go:build system && linux

package faults

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Solar plants report what they measured in the past 23 hours, a quarter of an hour in each
// step of the drill.
const (
	quarterHour = 15 * time.Minute
	steps       = 92
	dusk, dawn  = 56, 70 // steps without sun; 14 hours of history confirm a night
	bySun       = 1_071  // units in a quarter of an hour
	jumped      = 50_000

	firstRegister = 1_000_003 // of all meters, before the first step
)

// plants are the ways in which a register can be false. Extra returns the units that it shows
// after a step and that the plant never delivered.
var plants = []struct {
	name      string
	extra     func(step uint64) uint64
	lost      uint64 // true units of the steps in which the register jumped or fell
	tolerance uint64 // false units that may be credited
}{
	{"roof-right", func(uint64) uint64 { return 0 }, 0, 0},
	{"roof-jump-stays", func(step uint64) uint64 { return jumped * within(step, 8, steps) }, bySun, 0},
	{"roof-jump-falls-back", func(step uint64) uint64 { return jumped * within(step, 8, 9) }, 0, 0},
	{"roof-jump-falls-back-later", func(step uint64) uint64 { return jumped * within(step, 78, 83) }, 3 * bySun, 0},
	{doubted, func(step uint64) uint64 { return jumped * within(step, doubtFrom, steps) }, bySun, 0},
	{"roof-at-night", func(step uint64) uint64 { return 900 * min(step-min(step, dusk+3), 3) }, 0, 0},
	{"slow-inflation", func(step uint64) uint64 { return 32 * (step - min(step, 8)) }, 0, 200}, // 3 %
}

// within is 1 from one step until before another, and 0 otherwise.
func within(step, from, until uint64) uint64 {
	if step >= from && step < until {
		return 1
	}
	return 0
}

// sun returns the units that a plant delivers in a step.
func sun(step uint64) uint64 { return bySun * (1 - within(step, dusk, dawn)) }

// delivered returns the units that a plant has delivered after a step.
func delivered(step uint64) (units uint64) {
	for k := range step + 1 {
		units += sun(k)
	}
	return units
}

// counter is the device of a meter.
type counter struct {
	name     string
	register uint64 // without units that it shows by mistake
	units    uint64 // delivered since the first reading
	nonce    uint64
}

// site is a provider with some meters. It keeps their readings until they are sent.
type site struct {
	market   string
	api      *client.Client
	signer   command.Signer
	counters []*counter
	waiting  []fsm.SubmitReading
}

// newSite registers a provider with meters.
func (r *testbed) newSite(ctx context.Context, name string, each time.Duration, meters ...string) (*site, error) {
	who, err := r.committee.RegisterParties(ctx, r.watchers[0], name)
	if err != nil {
		return nil, err
	}
	s := &site{market: market, signer: command.Signer{Key: who.Key, Cluster: r.committee.Genesis.Cluster}}
	var rows []fsm.MeterRow
	for _, meter := range meters {
		s.counters = append(s.counters, &counter{name: meter, register: firstRegister})
		rows = append(rows, fsm.MeterRow{
			Meter: meter, Provider: who.Provider, Payer: who.Payer, Capacity: 10 * capacity,
			IntervalMs: each.Milliseconds(), Decimals: decimals, CountsFrom: 1,
		})
	}
	if s.api, err = r.committee.Client(who.Key, r.committee.URLs...); err != nil {
		return nil, err
	}
	r.t.Cleanup(s.api.Close)
	return s, r.committee.RegisterMeters(ctx, r.watchers[0], market, rows)
}

// measure adds delivered units to a meter and keeps a reading, whose register shows some extra
// units. What was delivered before the first reading is nobody's.
func (s *site) measure(d *counter, at time.Time, units, extra uint64) {
	if d.register += units; d.nonce > 0 {
		d.units += units
	}
	d.nonce++
	s.waiting = append(s.waiting, fsm.SubmitReading{
		Header: fsm.Header{Nonce: d.nonce},
		Market: s.market, Meter: d.name, Register: d.register + extra, MeasuredAt: at.UnixMilli(),
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
}

// send signs and sends all readings that wait. The cluster has no reason to refuse one.
func (s *site) send(ctx context.Context) error {
	now := time.Now()
	envelopes := make([]envelope.Envelope, len(s.waiting))
	for i := range s.waiting {
		r := &s.waiting[i]
		var err error
		if envelopes[i], err = s.signer.Build(r, "m/"+r.Meter, r.Nonce, now, time.Hour); err != nil {
			return err
		}
	}
	for i, result := range s.api.SubmitBatch(ctx, envelopes) {
		if result.Err != nil {
			return fmt.Errorf("a reading of meter %s: %w", s.waiting[i].Meter, result.Err)
		}
	}
	s.waiting = nil
	return nil
}

// meterNames returns names of meters that differ in their number.
func meterNames(name string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("%s-%02d", name, i))
	}
	return names
}

// trueRegisters is a series of the slow meter from another device.
func trueRegisters(since time.Time) string {
	var b strings.Builder
	b.WriteString("meter,measured_at,register\n")
	for step := range uint64(steps) {
		fmt.Fprintf(&b, "slow-inflation,%d,%d\n", since.Add(time.Duration(step)*quarterHour).UnixMilli(), delivered(step))
	}
	return b.String()
}
