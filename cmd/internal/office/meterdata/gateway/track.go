package gateway

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// lastingAfter is the time after which a fall is lasting, unless the meter's interval is shorter.
	lastingAfter = 5 * time.Minute
	// maxHeld limits the values that a fall keeps. Dropping one loses no units, since the next one includes them.
	maxHeld = 1024
)

// A sample is a register at a time.
type sample = narrow.Mark

// track selects the readings among the values of one meter. It uses no clock and no I/O.
type track struct {
	terms api.Meter
	last  sample // the newest reading; zero if there is none
	// newest is the last value, if that is no reading and not below the last one.
	newest sample
	fall   *fall
	// counter is set for a device that loses its total. Its register never falls.
	counter *counter
	sum     *summed // set for a meter with several fields

	readings []sample // not yet in the outbox
	changed  bool     // the saved meter differs from the one on disk
}

// fall has the values since a counter fell below the last reading.
type fall struct {
	Before sample   `json:"before"` // the last value before the fall
	Held   []sample `json:"held"`   // the first value, and then one for each interval
	High   sample   `json:"high"`   // the highest value
	Last   sample   `json:"last"`   // the last value
}

// step is the effect of a value on a track.
type step int

const (
	stepUsual step = iota
	stepAboveCapacity
	stepFell
	stepReturned
	stepJumped    // a counter's value waits, because it is above the capacity
	stepRestarted // a counter continues with a higher offset
	stepRestored  // a counter's old total has returned
)

// dueAfter returns the earliest time of the reading that follows one at the given time.
func (t *track) dueAfter(at int64) int64 {
	interval := t.terms.IntervalMs
	return max((at/interval+1)*interval, t.spacedAfter(at))
}

// spacedAfter returns the earliest time at which the cluster accepts another reading.
func (t *track) spacedAfter(at int64) int64 { return at + (t.terms.IntervalMs+1)/2 }

// isJump reports whether the meter cannot have counted from one value to another. Devices update their counters in
// steps, so the time between two values counts as at least one interval.
func (t *track) isJump(from, to sample) bool {
	elapsed := max(to.MeasuredAt-from.MeasuredAt, t.terms.IntervalMs)
	return to.Register > from.Register && to.Register-from.Register > oracle.MostUnits(uint64(t.terms.Capacity), elapsed, elapsed)
}

// observe takes the next value.
func (t *track) observe(s sample) step {
	t.closeSilentInterval(s.MeasuredAt)
	result := stepUsual
	switch {
	case t.fall == nil && s.Register < t.last.Register:
		t.beginFall(s)
		return stepFell
	case t.fall != nil && !t.hasReturned(s):
		t.hold(s)
		return stepUsual
	case t.fall != nil:
		t.fall, t.changed, result = nil, true, stepReturned
	}
	if result == stepUsual && t.last.MeasuredAt > 0 && t.isJump(t.last, s) {
		result = stepAboveCapacity
	}
	if s.MeasuredAt < t.dueAfter(t.last.MeasuredAt) {
		t.newest = s
		return result
	}
	t.release(s)
	return result
}

func (t *track) release(s sample) {
	t.readings = append(t.readings, s)
	t.last, t.newest = s, sample{}
}

// waitingUntil returns the time from which the newest value may be a reading, or 0 if it adds no units.
func (t *track) waitingUntil() int64 {
	if t.fall != nil || t.newest.Register <= t.last.Register {
		return 0
	}
	return t.dueAfter(t.last.MeasuredAt)
}

// closeSilentInterval makes the newest value the reading of an interval that has passed without a value.
func (t *track) closeSilentInterval(now int64) { t.releaseWaiting(now - t.terms.IntervalMs) }

// releaseWaiting makes the newest value a reading, if that is due by the given time.
func (t *track) releaseWaiting(by int64) {
	if due := t.waitingUntil(); due != 0 && due <= by {
		t.release(sample{Register: t.newest.Register, MeasuredAt: due})
	}
}

func (t *track) beginFall(s sample) {
	before := t.last
	if t.newest.Register > before.Register {
		before = t.newest
	}
	// Messages can arrive together, and followCluster drops a value that is not later than the last reading.
	s.MeasuredAt = max(s.MeasuredAt, before.MeasuredAt+1)
	t.fall = &fall{Before: before, Held: []sample{s}, High: s, Last: s}
	t.changed = true
}

// exceedsInterval reports whether a register lies further above the first value of the fall than one interval can hold.
func (t *track) exceedsInterval(register uint64) bool {
	return t.exceedsOneInterval(t.fall.Held[0].Register, register)
}

// hasCounted reports whether the held values are worth more than one interval.
func (t *track) hasCounted() bool { return t.exceedsInterval(t.fall.High.Register) }

// isBack reports whether a value lies at or above the last reading, and the fallen counter has not counted up to it.
// If it has, resuming forfeits the depth of the fall, so only a fall of up to one interval ends in that way.
func (t *track) isBack(s sample) bool {
	stoodStill := t.fall.High.Register == t.fall.Held[0].Register
	return s.Register >= t.last.Register && (stoodStill || t.isJump(t.fall.High, s) || !t.exceedsInterval(t.last.Register))
}

// hasReturned reports whether a value continues the counter from before the fall. That discards the held values, so if
// the fallen counter has counted, it takes two such values in a row: one could be a spike.
func (t *track) hasReturned(s sample) bool {
	return t.isBack(s) && (!t.hasCounted() || t.isBack(t.fall.Last))
}

// hold takes a value of a fallen counter.
func (t *track) hold(s sample) {
	f := t.fall
	wasLasting := t.isLasting()
	if t.isBack(s) != t.isBack(f.Last) {
		t.changed = true // the next value may arrive after a restart
	}
	f.Last = s
	if t.isBack(s) {
		return
	}
	// A device may report zero while it starts. An exchange from that value would claim its whole counter.
	if isBroken := s.Register < f.High.Register || t.isJump(f.High, s); isBroken && !t.hasCounted() {
		t.beginFall(s)
		t.fall.Before = f.Before
		return
	}
	if s.Register >= f.High.Register {
		f.High = s
	}
	if s.MeasuredAt >= t.dueAfter(f.Held[len(f.Held)-1].MeasuredAt) {
		if len(f.Held) == maxHeld {
			f.thin()
		}
		f.Held, t.changed = append(f.Held, s), true
	}
	if t.isLasting() && !wasLasting {
		t.changed = true
		// No later reading will include the last units of the old counter.
		if f.Before.Register > t.last.Register && f.Before.MeasuredAt >= t.spacedAfter(t.last.MeasuredAt) {
			t.release(f.Before)
		}
	}
}

// thin drops the held value that leaves the shortest time without one. A price series pays a long time as a gap.
func (f *fall) thin() {
	around := func(i int) int64 { return f.Held[i+1].MeasuredAt - f.Held[i-1].MeasuredAt }
	densest := 1
	for i := 2; i < len(f.Held)-2; i++ { // isCounting needs the last ones
		if around(i) < around(densest) {
			densest = i
		}
	}
	f.Held = slices.Delete(f.Held, densest, densest+1)
}

// isLasting reports whether the counter has stayed low for more than a moment.
func (t *track) isLasting() bool {
	return t.fall != nil && t.fall.Last.MeasuredAt-t.fall.Held[0].MeasuredAt >= min(t.terms.IntervalMs, lastingAfter.Milliseconds())
}

// isCounting reports whether a fallen counter has risen in the last two intervals that had values.
func (t *track) isCounting() bool {
	const intervals = 2
	held := t.fall.Held
	return t.fall.High.Register > held[max(len(held)-1-intervals, 0)].Register
}

// needsExchange reports whether to advise an exchange. Some devices report zero or an earlier total while they sleep, and
// an exchange from that value would claim units twice. Held values that are about to be sent must close first.
func (t *track) needsExchange() bool {
	return t.isLasting() && (t.isCounting() || t.hasCounted()) && len(t.readings) == 0 && t.terms.Base != nil
}

// leastRegister returns the lowest register that the cluster credits next. The rules let one fall by its excluded total.
func (t *track) leastRegister() uint64 {
	if t.terms.Base == nil {
		return 0
	}
	return minus(narrow.MarkOf(t.terms).Register, uint64(t.terms.Base.Excluded))
}

// followCluster compares the values of a fall with the cluster's register, and releases those that continue it. The
// terms must be from a time at which all readings of the meter were closed.
func (t *track) followCluster() {
	old, wasChanged := t.fall, t.changed
	t.fall, t.newest, t.last.Register = nil, sample{}, t.leastRegister()
	if mark := narrow.MarkOf(t.terms); mark != nil {
		t.last.MeasuredAt = max(t.last.MeasuredAt, mark.MeasuredAt)
	}
	for _, s := range old.values() {
		if s.MeasuredAt > t.last.MeasuredAt {
			t.observe(s)
		}
	}
	if t.fall != nil && t.fall.Held[0] == old.Held[0] { // the same fall, of which old has more facts
		t.fall = old
	}
	t.changed = wasChanged || t.fall != old
}

// values returns the held values, and the highest one if that is later.
func (f *fall) values() []sample {
	if f.High.MeasuredAt > f.Held[len(f.Held)-1].MeasuredAt {
		return append(slices.Clip(f.Held), f.High)
	}
	return f.Held
}
