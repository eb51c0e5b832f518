package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// attempt is one way to cheat, with the refusal that must follow.
type attempt struct {
	name string
	want fsm.Code
	make func() (envelope.Envelope, error)
}

// mischiefLane is a numbered lane, so that the cheat does not disturb the honest lanes of
// the meters.
const mischiefLane = "9"

// mischiefAfter is the longest time before the cheat begins.
const mischiefAfter = 20 * time.Second

// mischief tries every way to cheat and returns the results.
func (c *committee) mischief(ctx context.Context, api *client.Client, meters []*meter, seen *counts, say func(string, ...any)) ([]Mischief, error) {
	// The cheat owns the last meter, and another provider the first.
	own, foreign := meters[len(meters)-1], meters[0]
	if err := c.awaitFirstReading(ctx, own); err != nil {
		return nil, err
	}
	var done []Mischief
	for _, a := range c.attempts(own, foreign) {
		e, err := a.make()
		if err != nil {
			return nil, err
		}
		_, err = api.Submit(ctx, e)
		if fatal := seen.record(err); fatal != nil {
			return nil, fmt.Errorf("%s: %w", a.name, fatal)
		}
		got := Mischief{Attempt: a.name, Want: string(a.want), Got: "accepted"}
		if refusal, ok := errors.AsType[*client.Refused](err); ok {
			got.Got = refusal.Code
			say("refused: %s: %s", a.name, refusal.Code)
		}
		done = append(done, got)
	}
	return done, nil
}

// awaitFirstReading waits until the meter has used its first nonce. Before that, the cheat's
// reading under this nonce would be accepted, and the true one refused.
func (c *committee) awaitFirstReading(ctx context.Context, m *meter) error {
	key := c.signer(m.provider).KeyID()
	return poll(ctx, func() (bool, error) {
		return c.view().Lane(key, command.MeterLane(m.id)) > 0, fmt.Errorf("meter %s has no reading yet", m.id)
	})
}

// cheatEvery is the time between two forged readings of a demo that keeps running.
const cheatEvery = 5 * time.Second

// keepCheating sends forged readings to random nodes, so that the dashboards of each node have refusals to show.
func (c *committee) keepCheating(ctx context.Context, own *meter, seen *counts) error {
	api, err := c.client(own.provider)
	if err != nil {
		return err
	}
	for wait.Sleep(ctx, cheatEvery) == nil {
		e, err := c.attempts(own, own)[0].make()
		if err != nil {
			return err
		}
		api.BeginAnywhere()
		_, err = api.Submit(ctx, e)
		if _, refused := errors.AsType[*client.Refused](err); refused { // nodes may be down: people try that with this demo
			_ = seen.record(err)
		}
	}
	return nil
}

func (c *committee) attempts(own, foreign *meter) []attempt {
	other := gridCoop
	if foreign.provider == gridCoop {
		other = sunCoop
	}
	return []attempt{
		{"a reading with a forged signature", fsm.SignatureInvalid, func() (envelope.Envelope, error) {
			e, err := c.falseReading(own, own.provider, mischiefLane, 1, c.clock.now())
			if err == nil {
				e.Signatures[0].Sig[7] ^= 0x40
			}
			return e, err
		}},
		{"another reading under a used nonce", fsm.NonceReplay, func() (envelope.Envelope, error) {
			return c.falseReading(own, own.provider, command.MeterLane(own.id), 1, c.clock.now())
		}},
		{"a reading of another provider's meter", fsm.MeterMismatch, func() (envelope.Envelope, error) {
			return c.falseReading(foreign, other, mischiefLane, 1, c.clock.now())
		}},
		{"a reading signed by a clock that is an hour behind", fsm.TimestampSkew, func() (envelope.Envelope, error) {
			return c.falseReading(own, own.provider, mischiefLane, 2, c.clock.now().Add(-time.Hour))
		}},
	}
}

// falseReading signs a reading that the meter has not measured.
func (c *committee) falseReading(m *meter, signer, lane string, nonce uint64, now time.Time) (envelope.Envelope, error) {
	reading := &fsm.SubmitReading{
		Market: m.market(), Meter: m.id, Register: m.points[0].Register + 1, MeasuredAt: now.UnixMilli(),
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	}
	return c.signer(signer).Build(reading, lane, nonce, now, 2*time.Hour) // a late one must not expire on its way
}
