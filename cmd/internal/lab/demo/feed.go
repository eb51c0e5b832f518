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

// sendReadings submits the readings of one provider's meters, one round after the other,
// until the readings or the time run out.
func (c *committee) sendReadings(ctx context.Context, api *client.Client, provider string, meters []*meter, seen *counts, config Config) error {
	signer := c.signer(provider)
	until := time.Now().Add(config.For)
	pace := time.NewTicker(config.pace())
	defer pace.Stop()
	for round := 0; time.Now().Before(until); round++ {
		var batch []envelope.Envelope
		for _, m := range meters {
			if m.provider != provider || round >= len(m.points) {
				continue
			}
			e, err := m.sign(signer, round)
			if err != nil {
				return err
			}
			batch = append(batch, e)
		}
		if len(batch) == 0 {
			return nil
		}
		for i, result := range api.SubmitBatch(ctx, batch) {
			if err := seen.record(result.Err); err != nil && !config.Stay { // a laptop may sleep
				return fmt.Errorf("%s: reading %d of round %d: %w", provider, i+1, round+1, err)
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-pace.C:
		}
	}
	return nil
}

// sign signs the meter's n-th reading on the meter's own lane.
func (m *meter) sign(signer command.Signer, n int) (envelope.Envelope, error) {
	point := m.points[n]
	if m.implausible != nil && n == m.implausibleAt {
		point = m.implausible.Point
	}
	reading := &fsm.SubmitReading{
		Market: m.market(), Meter: m.id, Register: point.Register, MeasuredAt: point.MeasuredAt,
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: cmp.Or(point.Quality, "ok")},
	}
	return signer.Build(reading, "m/"+m.id, uint64(n+1), time.Now(), time.Hour)
}
