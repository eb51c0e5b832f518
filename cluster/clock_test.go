package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// wrongClocks are ways in which a node's clock can be wrong. Each computes it from the
// right time and the time since the fault began.
var wrongClocks = []struct {
	name string
	says func(right time.Time, since time.Duration) time.Time
}{
	{"a day ahead", func(right time.Time, _ time.Duration) time.Time { return right.Add(24 * time.Hour) }},
	{"a day behind", func(right time.Time, _ time.Duration) time.Time { return right.Add(-24 * time.Hour) }},
	{"in 1970", func(_ time.Time, since time.Duration) time.Time { return time.UnixMilli(1).Add(since) }},
	{"jumping each second", func(right time.Time, since time.Duration) time.Time {
		return right.Add(time.Duration(int(since/time.Second)%5-2) * time.Hour)
	}},
	{"ten per cent fast", func(right time.Time, since time.Duration) time.Time { return right.Add(since / 10) }},
}

// The leader schedules ticks by the committee's time. With a wrong clock it neither ticks
// without pause nor delays due items.
func TestTicksGoByTheCommitteesTime(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	r.ApplyBatch([]*raft.Log{command(1, 1, 1, c.tick(r.view.Load(), false))})
	view := r.view.Load()
	const blocks = 50 // of 100 ms
	for _, since := range []time.Duration{0, 3 * time.Second} {
		want := 5*time.Second - since
		for _, wrong := range wrongClocks {
			s := &leadership{clock: func() time.Time { return wrong.says(time.UnixMilli(view.Median()).Add(since), since) }}
			got := s.untilHeight(view, view.Height()+blocks, since)
			// An entry of this leader would move the time ahead by the allowance at most.
			if got > want || got < want-12*time.Second {
				t.Errorf("%s, %s after a tick: the next one is due in %s, want %s at most", wrong.name, since, got, want)
			}
		}
	}
}

// A cosignature carries the time of the signed state, not that of the node's clock.
func TestCosignaturesStateSaneTimes(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	r.ApplyBatch([]*raft.Log{command(1, 1, 1, c.tick(r.view.Load(), false))})
	view := r.view.Load()
	for _, wrong := range wrongClocks {
		f := &finality{clock: func() time.Time { return wrong.says(time.UnixMilli(view.Now()), 4*time.Second) }}
		if got := int64(f.signingTime(view)); got < view.Now()/1_000 || got > view.Now()/1_000+12 {
			t.Errorf("%s: the cosignature has time %d at %d", wrong.name, got, view.Now()/1_000)
		}
	}
}

// A node whose clock differs from the committee's raises an alarm and uses the
// committee's time. It clears the alarm when its clock is right again.
func TestWrongClockIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		off := time.Duration(0)
		config := c.config(0)
		config.PeerListener, config.RaftTimeout = c.sockets[0], realRaftTimeout
		config.Clock = func() time.Time { return time.Now().Add(off) }
		n, err := New(config)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.Close() }()
		n.raft.Store(new(raft.Raft))
		index, now, since := uint64(0), time.Now(), time.Time{}
		for _, step := range []struct {
			off          time.Duration
			first, later bool // whether there is an alarm
		}{{0, false, false}, {20 * time.Second, false, false}, {time.Minute, false, true}, {-24 * time.Hour, true, true}, {time.Second, false, false}} {
			off = step.off
			for _, alarm := range []bool{step.first, step.later} {
				index++
				n.replica.ApplyBatch([]*raft.Log{command(index, 1, 1, c.tick(n.View(), false))})
				since = n.compareClocks(since, now)
				now = now.Add(clockAlarmDelay)
				if got := slices.Contains(n.alarms.list(), AlarmClock); got != alarm {
					t.Errorf("%s off: alarm %v, want %v", step.off, got, alarm)
				}
			}
			if apart := time.Until(n.Time()); apart < -time.Second || apart > 13*time.Second {
				t.Errorf("%s off: the node goes by a time %s ahead", step.off, apart)
			}
		}
	})
}

// While clocks differ, a tick waits for all live nodes, because the smaller of two clocks
// would count. While they agree, it does not wait long.
func TestTickWaitsWhileClocksDiffer(t *testing.T) {
	for _, tc := range []struct {
		name   string
		second int64
		want   int
	}{
		{"agree", 1_000_500, 2},
		{"behind", 1, 3},
		{"ahead", 90_000_000, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := clockCollection{
				statements: []fsm.ClockStatement{{At: 1_000_000}}, asked: 2, expected: 3, allowance: 12_000, replies: make(chan clockReply, 2),
			}
			g.replies <- clockReply{statement: fsm.ClockStatement{Node: 1, At: tc.second}}
			go func() {
				pause(t.Context(), 400*time.Millisecond)
				g.replies <- clockReply{statement: fsm.ClockStatement{Node: 2, At: 1_000_100}}
			}()
			got, err := g.run()
			if err != nil || len(got) != tc.want {
				t.Errorf("%s: %d statements, want %d, %v", tc.name, len(got), tc.want, err)
			}
			pause(t.Context(), time.Second)
		})
	}
}
