package oracle

import (
	"fmt"
	"slices"
)

// MaxCascade bounds how many waiting readings one call closes in addition to those
// that its votes decide. A DueClose makes the caller continue with CloseMeter.
const MaxCascade = 16

// closing is one call that may close readings. It collects the effects and counts
// the waiting readings that it has closed.
type closing struct {
	s         *State
	b         *book
	c         Clock
	effects   []Effect
	cascaded  int
	postponed []string // meters that still have an accepted reading at the head, which a later call must close
	events    []providerEvents
	votes     voteCounts
}

// finish writes the counted events and votes, and returns the effects of the call, with a
// DueClose for each postponed meter.
func (k *closing) finish() []Effect {
	k.writeEvents()
	k.writeVotes()
	for _, meter := range k.postponed {
		k.effects = append(k.effects, DueClose{meter, k.c.Height})
	}
	return k.effects
}

// Expire closes a reading that did not reach its quorum before it expired, or whose excluded
// units the votes left open. It does nothing if the reading is closed, or has its quorum and
// waits for an earlier one.
func (s *State) Expire(c Clock, market string, number uint64) []Effect {
	b := s.bookOrEmpty(market)
	row, ok := b.live.Get(number)
	if !ok {
		return nil
	}
	k := closing{s: s, b: b, c: c}
	if !row.decided {
		e := b.mustElectorate(row.sub.electorate)
		k.countVotes(row, e, row.accept|row.reject)
		k.closeUncredited(row, Closed{Status: QuorumFailed, Required: e.Required, Actual: e.weigh(row.accept)})
	}
	k.advance(row.sub.meter.id)
	return k.finish()
}

// CloseMeter continues to close the accepted readings at the head of a meter.
func (s *State) CloseMeter(c Clock, meter string) []Effect {
	row, ok := s.meters.Get(meter)
	if !ok {
		return nil
	}
	k := closing{s: s, b: s.book(row.spec.market), c: c}
	k.advance(meter)
	return k.finish()
}

// decide stores a reading after a vote, and closes it if the votes decide it.
func (k *closing) decide(row liveRow, e *Electorate) {
	meter := row.sub.meter.id
	switch {
	case e.weigh(row.accept) >= e.Required:
		if !row.decided {
			row.decided = true
			k.countVotes(row, e, row.accept)
		}
		if first, _ := k.s.head(k.b, meter); first.sub != row.sub || !k.closeAccepted(row) {
			k.b.live.Set(row.sub.number, row)
			return
		}
		k.advance(meter)
	case e.Total-e.weigh(row.reject) < e.Required:
		k.countVotes(row, e, row.reject)
		k.closeUncredited(row, Closed{Status: Rejected, Reason: Outvoted})
		k.advance(meter)
	default:
		k.b.live.Set(row.sub.number, row)
	}
}

// advance closes accepted readings at the head of a meter, up to this call's limit.
func (k *closing) advance(meter string) {
	for {
		row, ok := k.s.head(k.b, meter)
		if !ok || !row.decided {
			return
		}
		if k.cascaded == MaxCascade {
			if !slices.Contains(k.postponed, meter) {
				k.postponed = append(k.postponed, meter)
			}
			return
		}
		if !k.closeAccepted(row) {
			return
		}
		k.cascaded++
	}
}

// closeUncredited closes a reading that credits nothing and leaves the base as it
// is.
func (k *closing) closeUncredited(row liveRow, how Closed) {
	meter, _ := k.s.meters.Get(row.sub.meter.id)
	k.countUncredited(&meter, how)
	k.remove(row, meter)
	how.Reading = row.reading()
	k.effects = append(k.effects, how)
}

// remove deletes a reading from the tables and returns the updated row of its
// meter. The identity stays, since ranges may still include the number.
func (k *closing) remove(row liveRow, meter meterRow) meterRow {
	k.b.live.Delete(row.sub.number)
	k.b.releaseElectorate(row.sub.electorate)
	meter.pending = meter.pending.without(row.sub)
	k.s.meters.Set(meter.spec.id, meter)
	return meter
}

// closeAccepted closes the accepted reading at the head of its meter: as the baseline, as
// credited, or as rejected by the plausibility checks. It returns false if the reading stays
// open, because missing votes could still lower the excluded total.
func (k *closing) closeAccepted(row liveRow) bool {
	meter, _ := k.s.meters.Get(row.sub.meter.id)
	e := k.b.mustElectorate(row.sub.electorate)
	if reason := meter.spec.beyond(row.sub.register, row.sub.measuredAt); reason != "" {
		k.closeUncredited(row, Closed{Status: Rejected, Reason: reason})
		return true
	}
	if !meter.hasBase {
		k.closeBaseline(meter, row, e)
		return true
	}
	if row.sub.register < meter.base.counted() {
		k.closeUncredited(row, Closed{Status: Rejected, Reason: Decreasing})
		return true
	}
	x := excluded(meter.base, row, e)
	if x.state == totalOpen && k.c.Height < row.sub.expires {
		return false
	}
	if x.state != totalAgreed {
		k.closeUncredited(row, Closed{Status: QuorumFailed, Reason: UnclearExclusion, Required: e.Required, Actual: x.below})
		return true
	}
	to := point{register: row.sub.register, excluded: x.total, measuredAt: row.sub.measuredAt}
	if reason := rejection(k.b.row, meter, row, to, e); reason != "" {
		k.closeUncredited(row, Closed{Status: Rejected, Reason: reason})
		return true
	}
	k.credit(meter, row, to, x)
	return true
}

// closeBaseline makes an accepted reading the first base of its meter, unless it is rejected.
func (k *closing) closeBaseline(meter meterRow, row liveRow, e *Electorate) {
	if reason := baselineRejection(k.b.row, meter.spec, row, e); reason != "" {
		k.closeUncredited(row, Closed{Status: Rejected, Reason: reason})
		return
	}
	meter.hasBase, meter.base = true, point{register: row.sub.register, measuredAt: row.sub.measuredAt}
	meter.rebasedAt, meter.uncredited = row.sub.measuredAt, 0
	k.remove(row, meter)
	k.effects = append(k.effects, Closed{Reading: row.reading(), Status: Baseline})
}

// mustElectorate returns the electorate of a live reading.
func (b *book) mustElectorate(number uint64) *Electorate {
	row, ok := b.electorates.Get(number)
	if !ok {
		panic(fmt.Sprintf("oracle: market %s: a reading refers to electorate %d, which is missing", b.row.ID, number))
	}
	return row.Electorate
}
