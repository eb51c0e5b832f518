package cluster

import (
	"errors"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
)

// An admission puts the commands of one call into the leader's queue, as far as the rate
// limits and the queue allow.
type admission struct {
	limiter *ratelimit.Limiter
	queue   *queue
	view    *fsm.View
	// deferred has the last error for each lane of which a command was not admitted. The
	// commands behind it must wait too: they would use up its nonce.
	deferred map[string]error
}

// join returns the pending command for c, and admits c if it is new. Both are one step: a second
// call with the same batch would otherwise skip c and queue the next nonce of its lane before it.
func (a *admission) join(pending *pendingCommands, c *fsm.Command) *pendingCommand {
	a.queue.admitting.Lock()
	defer a.queue.admitting.Unlock()
	p, first := pending.add(c.Identity())
	if first {
		if err := a.admit(c, p); err != nil {
			pending.fail(p, err)
		}
	}
	return p
}

func (a *admission) admit(c *fsm.Command, p *pendingCommand) error {
	key, _ := a.view.Keys().Get(c.KeyIDs[0])
	lane := ""
	if h := c.Header(); h != nil {
		lane = string(key.ID[:]) + h.Lane
	}
	err := a.deferred[lane]
	if exceeded, ok := errors.AsType[*ratelimit.Exceeded](err); ok {
		err = exceeded.Next()
	} else if err == nil {
		err = a.enqueue(key, c, p)
	}
	if err != nil && lane != "" {
		a.deferred[lane] = err
	}
	return err
}

func (a *admission) enqueue(key *fsm.Key, c *fsm.Command, p *pendingCommand) error {
	request := ratelimit.Request{Method: c.Name(), Role: key.Role, Key: key.ID.String(), Principal: key.Principal}
	switch b := c.Body().(type) {
	case *fsm.SubmitReading:
		request.Meters = []ratelimit.Meter{a.meter(b.Market, b.Meter)}
	case *fsm.SubmitReadings:
		request.Meters = a.metersOf(b, key.Principal)
	}
	if exceeded := a.limiter.Take(request, time.Now()); exceeded != nil {
		return exceeded
	}
	return a.queue.put(queuedCommand{c, p, key.Principal})
}

// meter returns a meter with one reading for the rate limits.
func (a *admission) meter(market, id string) ratelimit.Meter {
	return ratelimit.Meter{ID: id, Readings: 1, Missed: func() (float64, time.Duration) { return missedReadings(a.view, market, id) }}
}

// metersOf returns the meters of a command with many readings, which are in order of meter.
// Nobody can use up the limit of a meter that belongs to somebody else: its readings are
// refused, and count as those of one meter that only the signer has.
func (a *admission) metersOf(b *fsm.SubmitReadings, signer string) []ratelimit.Meter {
	var meters []ratelimit.Meter
	foreign := ratelimit.Meter{ID: "m/" + signer} // no meter has this name
	last := ""
	for _, r := range b.Readings {
		if r.Meter == last && len(meters) > 0 { // a hostile command can name the empty meter first
			meters[len(meters)-1].Readings++
			continue
		}
		if m, known := a.view.Oracle().Meter(r.Meter); !known || m.Provider != signer {
			foreign.Readings++
			continue
		}
		last = r.Meter
		meters = append(meters, a.meter(b.Market, r.Meter))
	}
	if foreign.Readings > 0 {
		meters = append(meters, foreign)
	}
	return meters
}

// missedReadings returns how many readings of a meter were expected since the last one, and
// the interval between two. For a meter without any, it counts from the oldest reading that
// the market takes.
func missedReadings(view *fsm.View, marketID, id string) (float64, time.Duration) {
	meter, known := view.Oracle().Meter(id)
	market, _ := view.Oracle().Market(marketID)
	if !known || meter.IntervalMs <= 0 {
		return 0, 0
	}
	last := max(view.Now()-market.MaxReadingAgeMs, 0)
	if meter.HasBase {
		last = max(last, meter.BaseMeasuredAt)
	}
	if newest, ok := view.Oracle().NewestReadingOfMeter(id); ok {
		last = max(last, newest.MeasuredAt)
	}
	interval := time.Duration(meter.IntervalMs) * time.Millisecond
	return float64(max(view.Now()-last, 0)) / float64(meter.IntervalMs), interval
}
