package outbox

import (
	"errors"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
)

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
		o.full.learnOfMarket(c.payload.Market, results, now)
		o.unpriced.learnFrom(c, results, now)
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
