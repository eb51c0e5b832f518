package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
)

// Two meters of a past fail, so many days before the present. One sends nothing any more. The other one was
// replaced, and the admins have not recorded that, so its readings are rejected.
const (
	silentFor  = 5 * 24 * time.Hour
	swappedFor = 3 * 24 * time.Hour
)

// metersWithPast generates the meters of all markets, with registers from before the past until the longest run
// is over.
func (c Config) metersWithPast(now time.Time) ([]*meter, error) {
	start := now.Add(-c.past()).UTC().Truncate(24 * time.Hour).Add(-24 * time.Hour)
	end := now.Add(MaxFor + 24*time.Hour)
	rounds := func(every time.Duration) int { return int(end.Sub(start) / every) }
	homes, _, err := c.energyMeters(start, rounds(interval))
	if err != nil {
		return nil, err
	}
	out := append(c.loadMeters(end, rounds), homes...)
	for _, m := range out {
		m.preset.IntervalMs = stepEvery.Milliseconds()
	}
	out[len(out)-1].silent = now.Add(-silentFor).UnixMilli()
	out[len(out)-2].swapped = now.Add(-swappedFor).UnixMilli()
	return out, nil
}

// register returns the register at a time between two of the meter's points.
func (m *meter) register(at int64) uint64 {
	i, _ := slices.BinarySearchFunc(m.points, at, func(p intervals.Point, at int64) int { return int(p.MeasuredAt - at) })
	if i == 0 {
		return m.points[0].Register
	}
	if i == len(m.points) {
		return m.points[i-1].Register
	}
	a, b := m.points[i-1], m.points[i]
	return a.Register + (b.Register-a.Register)*uint64(at-a.MeasuredAt)/uint64(b.MeasuredAt-a.MeasuredAt)
}

// shown returns what the meter shows, which is less after a replacement.
func (m *meter) shown(at int64) uint64 {
	if m.swapped != 0 && at > m.swapped {
		return m.register(at) - m.register(m.swapped)
	}
	return m.register(at)
}

// readAll submits a reading of every meter, and lets the oracles accept them.
func (p *past) readAll(ctx context.Context, at time.Time) error {
	before := p.view().Oracle()
	markets, err := p.read(ctx, p.meters, at)
	if err != nil {
		return err
	}
	if err := p.solar.advance(ctx, at); err != nil {
		return err
	}
	state := p.view().Oracle()
	var votes []envelope.Envelope
	for _, market := range append(markets, solar) {
		var ids []oracle.Identity
		first, last := before.LastNumber(market)+1, state.LastNumber(market)
		for n := first; n <= last; n++ {
			id, _ := state.Identity(market, n)
			ids = append(ids, id)
		}
		if len(ids) == 0 {
			continue
		}
		vote := &fsm.Attest{Market: market, Ranges: []fsm.AttestedRange{{From: first, To: last, Hash: oracle.RangeHash(ids)}}}
		p.turn++ // the oracle that votes last is late
		for i := range oracles {
			e, err := p.sign(oracles[(p.turn+i)%len(oracles)], vote)
			if err != nil {
				return err
			}
			votes = append(votes, e)
		}
	}
	return p.submitAll(ctx, votes)
}

// read submits a reading of each meter in one request. It returns the markets of the meters.
func (p *past) read(ctx context.Context, meters []*meter, at time.Time) (markets []string, err error) {
	type sender struct{ provider, market string }
	senderOf := func(m *meter) sender { return sender{m.provider, m.market()} }
	sending := slices.DeleteFunc(slices.Clone(meters), func(m *meter) bool { return m.silent != 0 && at.UnixMilli() > m.silent })
	var batch []envelope.Envelope
	for _, group := range words.GroupBy(sending, senderOf) {
		who := senderOf(group[0])
		list := &fsm.SubmitReadings{Market: who.market, Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}}
		for _, m := range group {
			list.Readings = append(list.Readings, fsm.ReadingRow{Meter: m.id, Register: m.shown(at.UnixMilli()), MeasuredAt: at.UnixMilli()})
		}
		slices.SortFunc(list.Readings, func(a, b fsm.ReadingRow) int { return strings.Compare(a.Meter, b.Meter) })
		_, _ = rand.Read(list.Salt[:]) // never fails
		e, err := p.sign(who.provider, list)
		if err != nil {
			return nil, err
		}
		batch = append(batch, e)
		if !slices.Contains(markets, who.market) {
			markets = append(markets, who.market)
		}
	}
	return markets, p.submitAll(ctx, batch)
}

func (p *past) submitAll(ctx context.Context, batch []envelope.Envelope) error {
	var failed []error
	for i, r := range p.api.SubmitBatch(ctx, batch) {
		if p.seen.record(r.Err) != nil || r.Err != nil {
			failed = append(failed, fmt.Errorf("command %d of %d: %w", i+1, len(batch), r.Err))
		}
	}
	return errors.Join(failed...)
}
