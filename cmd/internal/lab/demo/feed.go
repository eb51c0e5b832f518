package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// counts counts the outcomes that providers received.
type counts struct {
	mu        sync.Mutex
	submitted int
	accepted  int
	refused   map[string]int
}

func newCounts() *counts { return &counts{refused: map[string]int{}} }

// record counts one outcome. An unknown outcome is an error, because the demo's cluster
// is healthy.
func (c *counts) record(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.submitted++
	if refusal, ok := errors.AsType[*client.Refused](err); ok {
		c.refused[refusal.Code]++
		return nil
	}
	if err == nil {
		c.accepted++
	}
	return err
}

func (c *counts) now() (submitted, accepted int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.submitted, c.accepted
}

// batchSubmitter is the part of a client that a provider needs.
type batchSubmitter interface {
	SubmitBatch(ctx context.Context, batch []envelope.Envelope) []client.Result
}

// metersOf returns the meters of one provider.
func metersOf(provider string, all []*meter) (own []*meter) {
	for _, m := range all {
		if m.provider == provider {
			own = append(own, m)
		}
	}
	return own
}

// sendReadings submits all readings of one provider's meters, one round after the other. A slow machine
// needs longer and leaves none out, since the disputes and the oracles' rejections depend on them.
func (c Config) sendReadings(ctx context.Context, api batchSubmitter, signer command.Signer, now func() time.Time, meters []*meter, seen *counts) error {
	pace := time.NewTicker(c.pace())
	defer pace.Stop()
	for round := 0; ; round++ {
		var batch []envelope.Envelope
		for _, m := range meters {
			if round >= len(m.points) {
				continue
			}
			e, err := m.sign(signer, round, now())
			if err != nil {
				return err
			}
			batch = append(batch, e)
		}
		if len(batch) == 0 {
			return nil
		}
		for i, result := range api.SubmitBatch(ctx, batch) {
			if err := seen.record(result.Err); err != nil && !c.Stay { // a laptop may sleep
				return fmt.Errorf("%s: reading %d of round %d: %w", meters[0].provider, i+1, round+1, err)
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-pace.C:
		}
	}
}

// sign signs the meter's n-th reading on the meter's own lane.
func (m *meter) sign(signer command.Signer, n int, now time.Time) (envelope.Envelope, error) {
	point := m.points[n]
	if m.implausible != nil && n == m.implausibleAt {
		point = m.implausible.Point
	}
	reading := &fsm.SubmitReading{
		Market: m.market(), Meter: m.id, Register: point.Register, MeasuredAt: point.MeasuredAt,
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: cmp.Or(point.Quality, "ok")},
	}
	return signer.Build(reading, command.MeterLane(m.id), uint64(n+1), now, time.Hour)
}
