package cluster

import (
	"testing"
	"time"
)

// One follower that lags, or claims to, never stops the proposals of a leader.
func TestLeaderIgnoresSlowestFollower(t *testing.T) {
	const proposed = 100_000
	now := time.Now()
	near, lagging := Status{Entry: proposed}, Status{Entry: 5}
	for _, c := range []struct {
		name    string
		a, b    Status
		silence time.Duration // of b
		want    bool
	}{
		{"one lags", lagging, near, 0, false},
		{"two lag", lagging, lagging, 0, true},
		{"one lags and one is dead", lagging, near, FreshStatus, true},
		{"one is dead", near, near, FreshStatus, false},
	} {
		m := newPeerMonitor(defaultRaftTimeout, func() int { return 1 }, func(string) bool { return true })
		m.record("a", c.a, now)
		m.record("b", c.b, now.Add(-c.silence))
		if got := m.shouldWait(proposed, now); got != c.want {
			t.Errorf("%s: the leader waits: %v", c.name, got)
		}
	}
}

func TestLeaderDoesNotWaitForAReturningFollower(t *testing.T) {
	const proposed = 100_000
	now := time.Now()
	m := newPeerMonitor(defaultRaftTimeout, func() int { return 0 }, func(string) bool { return true })
	m.record("a", Status{Entry: 5}, now.Add(-time.Hour))
	m.shouldWait(proposed, now)
	if m.record("a", Status{Entry: 50}, now); m.shouldWait(proposed, now) {
		t.Error("the leader waits while it catches up")
	}
	m.record("a", Status{Entry: proposed}, now)
	m.shouldWait(proposed, now)
	if !m.shouldWait(2*proposed, now) {
		t.Error("the leader does not wait when it falls behind afterwards")
	}
}
