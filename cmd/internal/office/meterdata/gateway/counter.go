package gateway

import (
	"cmp"

	"github.com/tallyvault/tallyvault/oracle"
)

const (
	// burstsPerInterval divides an interval into the times within which messages count as having arrived together.
	burstsPerInterval = 15
	// returnFactor is the factor by which a step to the old total must exceed all that the device has counted since its
	// fall, to be taken for the return of that total.
	returnFactor = 3
)

// counter continues the register of a device that loses its total: the register is the device's value plus an offset.
type counter struct {
	Offset uint64 `json:"offset"`
	// Last is the newest value that counts, and Previous the value before it rose to that.
	Last     level  `json:"last"`
	Previous uint64 `json:"previous"`
	// Jump is a value above the capacity from which the device has hardly counted on. Previous is then the one before it.
	Jump uint64 `json:"jump,omitempty"`
	// Doubt is the newest value, if that does not continue Last. It counts once the device counts on from it.
	Doubt *level `json:"doubt,omitempty"`
	// Lost is the total that the device had before its last fall, and FellTo the one after it.
	Lost   uint64 `json:"lost"`
	FellTo uint64 `json:"fell_to"`
	// RebasedAt is the start of the cluster's register that the offset belongs to.
	RebasedAt int64 `json:"rebased_at"`

	// The times of the newest message, of the first one of its burst, and of the last one before that burst.
	seenAt, burstFrom, beforeBurst int64
}

// A level is a value of the device, with the times of its first and its last message.
type level struct {
	Value uint64 `json:"value"`
	From  int64  `json:"from"`
	To    int64  `json:"to"`
}

func levelOf(s sample) level { return level{Value: s.Register, From: s.MeasuredAt, To: s.MeasuredAt} }

func (l level) first() sample { return sample{Register: l.Value, MeasuredAt: l.From} }
func (l level) last() sample  { return sample{Register: l.Value, MeasuredAt: l.To} }

func (c *counter) register() uint64 { return c.Last.Value + c.Offset }

func (c *counter) countedSinceFall() uint64 { return minus(c.Last.Value, c.FellTo) }

// mayReturnTo reports whether a step reaches the lost total, although the device has hardly counted since its fall. So
// does a step that just makes up for the fall.
func (c *counter) mayReturnTo(value uint64) bool {
	counted := c.countedSinceFall()
	return value >= c.Lost && (minus(value, c.Last.Value)/returnFactor > counted || value == c.Lost+counted)
}

func minus(a, b uint64) uint64 { return a - min(a, b) }

// startCounter continues a register without an offset, and counts the values that a fall has held.
func (t *track) startCounter(from sample) {
	held := t.fall
	t.counter = &counter{Last: levelOf(from), Previous: from.Register, RebasedAt: t.terms.RebasedAt}
	t.last = sample{Register: from.Register, MeasuredAt: max(from.MeasuredAt, t.last.MeasuredAt)}
	t.fall, t.newest, t.changed = nil, sample{}, true
	if held == nil {
		return
	}
	for _, s := range held.values() {
		if s.MeasuredAt > from.MeasuredAt {
			t.count(s)
		}
	}
}

// count takes the next value of a device that has a counter.
func (t *track) count(s sample) step {
	t.closeSilentInterval(s.MeasuredAt)
	c, result := t.counter, stepUsual
	if s.MeasuredAt-c.burstFrom > t.terms.IntervalMs/burstsPerInterval {
		c.burstFrom, c.beforeBurst = s.MeasuredAt, cmp.Or(c.seenAt, c.Last.To)
	}
	c.seenAt = s.MeasuredAt
	switch {
	case c.Last.To == 0: // the first value of a meter without a register, which becomes its baseline
		c.Last, c.Previous, c.RebasedAt = levelOf(s), s.Register, s.MeasuredAt
	case c.Doubt != nil && s.Register == c.Doubt.Value:
		c.Doubt.To = s.MeasuredAt
		return stepUsual
	case t.countsOnFromDoubt(s):
		result = t.acceptDoubt()
	case !t.continuesLast(s) && !t.undoesSpike(s):
		return t.doubt(s)
	}
	t.accept(s)
	return result
}

// isLeap is a stricter [track.isJump], for a step that may be the return of an earlier total. The time between two
// messages counts as an interval only if the device has shown the same value for so long, or a broker sends its backlog.
func (t *track) isLeap(from level, to sample) bool {
	interval := t.terms.IntervalMs
	elapsed := max(to.MeasuredAt-from.To, min(to.MeasuredAt-min(from.From, t.counter.beforeBurst), interval), interval/burstsPerInterval)
	return to.Register > from.Value && to.Register-from.Value > oracle.MostUnits(uint64(t.terms.Capacity), elapsed, elapsed)
}

// continuesLast reports whether the device has counted from its last accepted value to another.
func (t *track) continuesLast(s sample) bool {
	c := t.counter
	switch {
	case s.Register < c.Last.Value:
		return false
	case c.Doubt != nil && c.Doubt.Value > c.Last.Value && s.Register >= c.Doubt.Value:
		return false // waiting does not make a jump plausible
	case c.Last.Value < c.Lost && s.Register >= c.Lost:
		return !t.isLeap(c.Last, s) && !c.mayReturnTo(s.Register)
	}
	return !t.isJump(c.Last.last(), s)
}

// countsOnFromDoubt reports whether the device counts again after a fall or a jump. A fallen counter that reaches its old
// total in its first step has only slept.
func (t *track) countsOnFromDoubt(s sample) bool {
	c := t.counter
	if c.Doubt == nil || c.Doubt.Value < c.Last.Value && s.Register >= c.Last.Value {
		return false
	}
	return s.Register > c.Doubt.Value && !t.isLeap(*c.Doubt, s)
}

// exceedsOneInterval reports whether the meter cannot count from one value to another in an interval.
func (t *track) exceedsOneInterval(from, to uint64) bool {
	return t.isJump(sample{Register: from}, sample{Register: to})
}

// undoesSpike reports whether a fall only takes back a jump, or a small rise that has not lasted.
func (t *track) undoesSpike(s sample) bool {
	c := t.counter
	if c.Doubt != nil || s.Register < c.Previous || s.Register >= c.Last.Value {
		return false
	}
	isBrief := c.Last.To-c.Last.From < t.terms.IntervalMs
	return s.Register < c.Jump || isBrief && !t.exceedsOneInterval(s.Register, c.Last.Value)
}

// doubt sets a value aside until the device counts on from it.
func (t *track) doubt(s sample) step {
	c := t.counter
	c.Doubt, t.changed = new(levelOf(s)), true
	if s.Register > c.Last.Value {
		return stepJumped
	}
	return stepUsual
}

// acceptDoubt moves the offset, so that a fall or the return of an old total does not change the register.
func (t *track) acceptDoubt() (result step) {
	c := t.counter
	value := c.Doubt.Value
	// A source that has repeated an old value for a while makes up for it in one step.
	isCatchUp := !c.mayReturnTo(value) && !t.isJump(sample{Register: c.Last.Value, MeasuredAt: c.Last.From}, c.Doubt.first())
	// No total that the device ever had is far above the register.
	isSpike := t.isJump(sample{Register: c.register(), MeasuredAt: c.Last.To}, c.Doubt.first())
	switch {
	case value < c.Last.Value:
		c.Offset, c.Lost, c.FellTo, c.Jump, result = c.register()-value, c.Last.Value, value, 0, stepRestarted
	case c.Offset > 0 && !isCatchUp && !isSpike:
		c.Offset, c.Lost, c.Jump, result = minus(c.register()+t.countedInReturn(), value), 0, 0, stepRestored
	default:
		c.Previous, c.Jump, result = c.Last.Value, value, stepAboveCapacity
	}
	c.Last = *c.Doubt
	return result
}

// countedInReturn returns the units that a returned total has beyond the lost one and all that was counted since. It
// returns none if the meter cannot have counted them.
func (t *track) countedInReturn() uint64 {
	c := t.counter
	known := sample{Register: c.Lost + c.countedSinceFall(), MeasuredAt: c.Last.To}
	if c.Last.Value >= c.Lost || t.isJump(known, c.Doubt.first()) {
		return 0
	}
	return minus(c.Doubt.Value, known.Register)
}

// accept makes a value the last one, and passes its register on.
func (t *track) accept(s sample) {
	c := t.counter
	isNew := s.Register != c.Last.Value
	if s.Register < c.Jump || t.exceedsOneInterval(c.Jump, s.Register) {
		c.Jump = 0
	}
	if isNew && c.Jump == 0 {
		c.Previous = min(c.Last.Value, s.Register)
	}
	if isNew {
		c.Last = levelOf(s)
	}
	// A power cut stops both the device and the gateway, so each new value is written.
	t.changed = t.changed || isNew || c.Doubt != nil
	c.Last.To, c.Doubt = s.MeasuredAt, nil
	if t.isBehind() {
		t.newest = sample{}
	} else {
		t.observe(sample{Register: c.register(), MeasuredAt: s.MeasuredAt})
	}
	t.changed = t.changed || len(t.readings) > 0
}

// isBehind reports whether a spike has become a reading. The counter must then catch up, unless the cluster drops it.
func (t *track) isBehind() bool { return t.counter != nil && t.counter.register() < t.last.Register }
