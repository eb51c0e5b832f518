package outbox

import (
	"errors"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// pauses hold the meters that wait after a temporary refusal. They are not saved: after a restart
// the outbox tries each meter once.
type pauses map[string]pause

type pause struct {
	until time.Time
	wait  time.Duration
	// most is how many readings of the meter the next command may contain; 0 means no limit. So a
	// long backlog is not sent and refused again and again while the cluster takes little of it.
	most int
}

// afterResults returns the pause of all meters after a command. A full market refuses any meter, and each refusal stays in
// the journal. The pause is short, because it also holds up the meters of other markets.
func (w pause) afterResults(results []client.ReadingResult, now time.Time) pause {
	if !slices.ContainsFunc(results, foundMarketFull) {
		return pause{}
	}
	wait := min(max(2*w.wait, firstPause), longestFullPause)
	return pause{until: now.Add(wait), wait: wait}
}

func foundMarketFull(r client.ReadingResult) bool {
	return r.Refused != nil && r.Refused.Fields["reason"] == oracle.LimitLiveReadings
}

// room returns how many readings of a meter may be sent now.
func (p pauses) room(meter string, now time.Time) int {
	switch w := p[meter]; {
	case now.Before(w.until):
		return 0
	case w.most == 0:
		return fsm.MaxReadings
	default:
		return w.most
	}
}

// extend pauses a meter, each time for twice as long.
func (p pauses) extend(meter string, now time.Time) {
	w := p[meter]
	w.wait = min(max(2*w.wait, firstPause), longestPause)
	w.until = now.Add(w.wait)
	p[meter] = w
}

// learn adapts to how many readings of a meter one command brought in, and whether others have to
// wait.
func (p pauses) learn(meter string, accepted int, waits bool, now time.Time) {
	w := p[meter]
	if accepted > 0 {
		w.wait = 0
	}
	if waits {
		w.most = max(accepted, 1)
		p[meter] = w
		p.extend(meter, now)
		return
	}
	if w.most *= 2; w.most == 0 || w.most >= fsm.MaxReadings {
		delete(p, meter)
		return
	}
	p[meter] = pause{most: w.most}
}

// learnFrom adapts the pauses to the results of a command. signed is how often its first measurement
// was signed.
func (p pauses) learnFrom(c *sentCommand, o api.Outcome, results []client.ReadingResult, signed int, now time.Time) {
	if o.Code == string(fsm.TimestampSkew) && signed <= 2 {
		return // the clock is corrected by now
	}
	for i := 0; i < len(results); {
		meter, accepted, waits := c.payload.Readings[i].Meter, 0, false
		for ; i < len(results) && c.payload.Readings[i].Meter == meter; i++ {
			if refused := results[i].Refused; refused == nil {
				accepted++
			} else if !isFinal(refused) && !foundMarketFull(results[i]) {
				waits = true
			}
		}
		p.learn(meter, accepted, waits, now)
	}
}

// applyResult applies the result of a command to its measurements. It returns false if nothing
// changes.
func (o *Outbox) applyResult(t table, c *sentCommand, result client.Result, f logCheck, now time.Time, changed change) (bool, error) {
	if f.found != nil {
		result = *f.found
	}
	first, err := t.get(c.key(0))
	if err != nil {
		return false, err
	}
	if first == nil {
		first = new(record) // final and dropped since
	}
	waiting := t.bucket(bucketCommands).Get(c.id[:]) != nil
	refusal, refused := errors.AsType[*client.Refused](result.Err)
	if result.Outcome.ID != "" && !(refused && refusal.Unconfirmed) {
		results, err := client.ReadingResults(result.Outcome, len(c.payload.Readings))
		if err != nil {
			return false, nil //nolint:nilerr // send the same bytes again
		}
		o.pauses.learnFrom(c, result.Outcome, results, first.Signed, now)
		o.full = o.full.afterResults(results, now)
		if waiting { // otherwise an event has already brought the outcome
			err = t.finish(c, result.Outcome, results, changed)
		}
		return true, err
	}
	switch {
	case !waiting:
		return true, nil
	case !refused:
		return false, nil // no outcome yet: send the same bytes again
	case f.void:
		if refusal.Code == string(fsm.WrongEra) {
			o.pauses.extend(c.meter(), now) // perhaps the nodes still are in an old era
		}
		err := t.reset(c, Status{Code: refusal.Code, Reason: refusal.Detail}, changed)
		if err != nil || o.byFormerKey(c) {
			return true, err
		}
		return true, t.raiseLane(c.payload.Lane, f.last)
	}
	// Refused for now, or by one node alone: send the same bytes again until they expire.
	o.pauses.extend(c.meter(), now)
	if first.Code == refusal.Code {
		return false, nil
	}
	return true, t.eachRecord(c, func(_ int, r *record) { r.Code, r.Reason = refusal.Code, refusal.Detail }, changed)
}
