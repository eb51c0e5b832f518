package gateway

import "github.com/tallyvault/tallyvault/oracle"

// shortestStep is the part of an interval that always counts as the time between two values, because messages can arrive
// in bursts.
const shortestStep = 15

// counter continues the register of a device that loses its total: the register is the device's value plus an offset.
// Where a value has two explanations, it takes the one with fewer units.
type counter struct {
	Offset uint64 `json:"offset"`
	// Last is the newest value that counts, and Previous the one in the message before it.
	Last     level  `json:"last"`
	Previous uint64 `json:"previous"`
	// Doubt is the newest value, if that does not continue Last. It counts once the device counts on from it.
	Doubt *level `json:"doubt,omitempty"`
	// Lost is the total that the device had before its last fall.
	Lost uint64 `json:"lost"`
	// RebasedAt is the start of the cluster's register that the offset belongs to.
	RebasedAt int64 `json:"rebased_at"`
}

// A level is a value of the device, with the times of its first and its last message.
type level struct {
	Value uint64 `json:"value"`
	From  int64  `json:"from"`
	To    int64  `json:"to"`
}

func levelOf(s sample) level { return level{Value: s.Register, From: s.MeasuredAt, To: s.MeasuredAt} }

func (l level) last() sample { return sample{Register: l.Value, MeasuredAt: l.To} }

func (c *counter) register() uint64 { return c.Last.Value + c.Offset }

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
	switch {
	case c.Last.To == 0: // the first value of a meter without a register
		c.Last = levelOf(s)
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
// messages counts as an interval only if the device has shown the same value for so long.
func (t *track) isLeap(from level, to sample) bool {
	interval := t.terms.IntervalMs
	elapsed := max(to.MeasuredAt-from.To, min(to.MeasuredAt-from.From, interval), interval/shortestStep)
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
		return !t.isLeap(c.Last, s)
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

// undoesSpike reports whether a fall only takes back the small rise of a single message.
func (t *track) undoesSpike(s sample) bool {
	c := t.counter
	return c.Doubt == nil && c.Previous <= s.Register && s.Register < c.Last.Value &&
		!t.isJump(s, sample{Register: c.Last.Value, MeasuredAt: s.MeasuredAt})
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
func (t *track) acceptDoubt() step {
	c := t.counter
	register, value, result := c.register(), c.Doubt.Value, stepAboveCapacity
	// A source that has repeated an old value for a while makes up for it in one step.
	isCatchUp := value < c.Lost && !t.isJump(sample{Register: c.Last.Value, MeasuredAt: c.Last.From}, c.Doubt.last())
	switch {
	case value < c.Last.Value:
		c.Offset, c.Lost, result = register-value, c.Last.Value, stepRestarted
	case c.Offset > 0 && !isCatchUp:
		c.Offset, c.Lost, result = register-min(register, value), 0, stepRestored
	}
	c.Last = *c.Doubt
	return result
}

// accept makes a value the last one, and passes its register on.
func (t *track) accept(s sample) {
	c := t.counter
	before := *c
	c.Previous, c.Doubt = min(c.Last.Value, s.Register), nil
	if s.Register != c.Last.Value {
		c.Last = levelOf(s)
	}
	c.Last.To = s.MeasuredAt
	if c.register() >= t.last.Register {
		t.observe(sample{Register: c.register(), MeasuredAt: s.MeasuredAt})
	} else { // a spike has become a reading, so the counter must catch up
		t.newest = sample{}
	}
	// A power cut stops both the device and the gateway, so each new value is written.
	isNew := c.Last.Value != before.Last.Value || c.Previous != before.Previous || before.Doubt != nil
	t.changed = t.changed || isNew || len(t.readings) > 0
}
