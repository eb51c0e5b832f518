package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A node whose own clock is wrong counts the same entries as the others.
func TestMetricsUseTheCommitteesTime(t *testing.T) {
	committee := time.UnixMilli(1_760_000_000_000)
	for _, wrong := range []time.Duration{-time.Hour, 0, time.Hour} {
		n := &Node{consensus: &consensus{}, config: Config{
			Clock:   func() time.Time { return committee.Add(wrong) },
			Genesis: &genesis.Signed{Genesis: genesis.Genesis{AllowanceMs: 12_000}},
		}}
		n.committeeTime.Store(&tickTime{median: committee.UnixMilli(), at: time.Now()})
		for age, want := range map[time.Duration]bool{0: true, time.Hour / 2: false} {
			a := &appliedEntry{index: 1, entry: &fsm.Entry{}, result: &fsm.Result{Now: committee.Add(-age).UnixMilli()}}
			if got := n.countedByMetrics(a); got != want {
				t.Errorf("own clock wrong by %s, entry %s old: counted %v, want %v", wrong, age, got, want)
			}
		}
	}
}

// The old ticks of a node that returns say nothing about its clock. Those that arrive in time still show a wrong one.
func TestLateTicksBlameNoClock(t *testing.T) {
	for _, wrong := range []time.Duration{0, 8 * time.Second, -8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			n := &Node{config: Config{Clock: func() time.Time { return time.Now().Add(wrong) }, idleTick: defaultIdleTick}}
			for _, when := range []string{"after its start", "after a silence"} {
				for age := 40 * time.Second; age > 0; age -= 700 * time.Millisecond {
					n.noteTick(time.Now().Add(-age).UnixMilli())
					if got := n.ClockError(); got > max(wrong, usualTickAge) {
						t.Fatalf("%s, a tick of age %s shows an error of %s, and it is %s", when, age, got, wrong)
					}
					sleepInBubble(100 * time.Millisecond)
				}
				for range 2 {
					sleepInBubble(defaultIdleTick)
					n.noteTick(time.Now().UnixMilli())
				}
				if got := n.ClockError(); got != wrong {
					t.Errorf("%s, the error is %s, want %s", when, got, wrong)
				}
				sleepInBubble(45 * time.Second)
			}
		})
	}
}
