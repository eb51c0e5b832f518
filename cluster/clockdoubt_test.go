package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// A assessedClock is a doubtTracker with the replicated time that it reads.
type assessedClock struct {
	doubtTracker
	t    *testing.T
	now  time.Time
	tick uint64
}

func (c *assessedClock) Now() int64   { return c.now.UnixMilli() }
func (c *assessedClock) Tick() uint64 { return c.tick }

// want judges a clock that is ahead of the test's.
func (c *assessedClock) want(what string, ahead, left time.Duration) {
	c.t.Helper()
	if got := c.assess(c, time.Now().Add(ahead)).Left; got != left {
		c.t.Errorf("%s: %v left, want %v", what, got, left)
	}
}

func TestDoubtOfNodeThatStayedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &assessedClock{t: t, now: time.Now(), tick: 7}
		c.stated(7)
		const step = 3*time.Hour + clockSlack
		c.want("a small step", clockSlack, 0)
		sleepInBubble(24 * time.Hour)
		c.want("an outage that the node has seen", 0, 0)
		c.now = c.now.Add(5 * time.Second)
		c.want("an old tick after it", 0, 0)
		c.want("a step", step, 6*time.Minute)
		sleepInBubble(5 * time.Minute)
		c.want("later", step, time.Minute)
		c.now = c.now.Add(time.Second)
		c.want("a leader moves the time a little", step, time.Minute+time.Second)
		c.now = time.Now()
		c.want("the others go on", step, 6*time.Minute)
		sleepInBubble(6 * time.Minute)
		c.want("the wait is over", step, 0)
		c.want("a larger step", step+time.Hour, 2*time.Minute)
		c.confirm(time.Now().Add(-time.Hour))
		c.want("a forgotten confirmation", step+time.Hour, 2*time.Minute)
		c.confirm(time.Now().Add(step + time.Hour))
		c.want("a confirmation", step+time.Hour, 0)
	})
}

func TestDoubtAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &assessedClock{t: t, now: time.Now(), tick: 7}
		const step = 30*time.Hour + clockSlack
		c.want("a short outage", 6*time.Minute, 10*time.Second)
		c.want("a long outage", step, briefDoubt)
		sleepInBubble(10 * time.Second)
		c.stated(10)
		c.now, c.tick = time.Now(), 9
		c.want("ticks from before the outage arrive", step, 20*time.Second)
		sleepInBubble(20 * time.Second)
		c.want("the brief wait is over", step, 0)
		c.contradict("node-c", time.Now().UnixMilli())
		c.want("a node that stayed up contradicts", step, time.Hour-20*time.Second)
		if by := c.assess(c, time.Now().Add(step)).ContradictedBy; by != "node-c" {
			t.Errorf("contradicted by %q", by)
		}
		c.want("the clock is set right", 0, 0)
	})
}

func TestVouching(t *testing.T) {
	const right, wrong = 1_000_000, 9_000_000
	for name, tc := range map[string]struct {
		at          []int64
		doubting    []uint8
		first, want bool
	}{
		"one is ahead":           {at: []int64{right, right, wrong}, doubting: []uint8{2}, want: true},
		"one is ahead, one down": {at: []int64{right, wrong}, doubting: []uint8{1}, want: true},
		"two are ahead":          {at: []int64{right, wrong, wrong}, doubting: []uint8{1, 2}},
		"all doubt":              {at: []int64{wrong, wrong, wrong}, doubting: []uint8{0, 1, 2}},
		"all doubt a first tick": {at: []int64{wrong, wrong, wrong}, doubting: []uint8{0, 1, 2}, first: true, want: true},
		"one saw the outage":     {at: []int64{wrong - 60_000, wrong, wrong}, doubting: []uint8{1, 2}, want: true},
		"one is too far behind":  {at: []int64{wrong - 60_001, wrong, wrong}, doubting: []uint8{1, 2}},
		"a liar doubts":          {at: []int64{right, right, right}, doubting: []uint8{0}, want: true},
	} {
		c := clockCollection{doubting: tc.doubting, first: tc.first}
		for seat, at := range tc.at {
			c.statements = append(c.statements, fsm.ClockStatement{Node: uint8(seat), At: at})
		}
		if c.vouched() != tc.want {
			t.Errorf("%s: vouched is %v", name, !tc.want)
		}
	}
}
