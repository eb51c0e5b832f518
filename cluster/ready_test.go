package cluster

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestConfirmedDistance(t *testing.T) {
	own := Status{Entry: 100, Now: 1_000, Leader: "p0"}
	ahead, level, liar := Status{Entry: 900, Now: 61_000}, Status{Entry: 100, Now: 1_000}, Status{Entry: math.MaxUint64, Now: math.MaxInt64}
	far := distance{800, time.Minute}
	for name, c := range map[string]struct {
		peers  []Status // the first one leads
		faulty int
		stale  bool
		want   distance
	}{
		"two peers are ahead":              {peers: []Status{ahead, ahead}, want: far},
		"a follower lies":                  {peers: []Status{level, liar}},
		"the leader lies":                  {peers: []Status{liar, level}},
		"a liar cannot add to a lag":       {peers: []Status{ahead, liar}, want: far},
		"a liar, and a wrong clock here":   {peers: []Status{level, liar}, stale: true},
		"two of seven lie":                 {peers: []Status{level, liar, liar, level, level, level}, faulty: 2},
		"the only peer lies":               {peers: []Status{liar}},
		"the only peer and the clock":      {peers: []Status{ahead}, stale: true, want: far},
		"a follower hides the committee's": {peers: []Status{ahead, {}}, stale: true, want: far},
	} {
		var peers []PeerStatus
		for i, s := range c.peers {
			peers = append(peers, PeerStatus{Name: fmt.Sprint("p", i), Reached: true, Status: s})
		}
		if got := confirmedDistance(own, peers, c.faulty, c.stale); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// A follower at the lag that its leader allows stays ready, but does not become ready there.
func TestReadinessDoesNotFlap(t *testing.T) {
	loaded := distance{entries: maxTrailing + 100, time: 2 * defaultIdleTick}
	if loaded.exceeds(true, defaultIdleTick) || !loaded.exceeds(false, defaultIdleTick) {
		t.Error("the limits for entries are wrong")
	}
	if !(distance{entries: farEntries + 1}).exceeds(true, defaultIdleTick) || !(distance{4, 4 * defaultIdleTick}).exceeds(true, defaultIdleTick) {
		t.Error("a node that is far behind stays ready")
	}
}

// A follower that applies one entry after the other, but slower than the committee, has recent ticks and a short queue.
// It is not ready, says how far it is behind, and does not blame its clock.
func TestSlowFollowerIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, calmRaft).startAll()
		i := c.other(c.leader())
		c.stop(i)
		sleepInBubble(3 * time.Minute)
		next := make(chan struct{})
		c.prepare = func(_ int, n *Node) { n.replica.host = &pacedHost{n, next} }
		m := c.start(i)
		for range 15 {
			next <- struct{}{}
			sleepInBubble(time.Second)
		}
		s := m.Status()
		not, _ := errors.AsType[*NotReady](m.Ready())
		if not == nil || len(not.Reasons) != 1 || !strings.Contains(not.Reasons[0], fmt.Sprintf("is %d log entries and 2 min", s.Lag)) {
			t.Errorf("%v; lag %d", not, s.Lag)
		}
		if len(s.LocalAlarms) > 0 {
			t.Errorf("alarms %v", s.LocalAlarms)
		}
		for _, p := range c.members[c.leader()].Status().Peers {
			if p.Status.Behind != (p.Name == m.Name()) {
				t.Errorf("the leader has this status of %s: %+v", p.Name, p.Status)
			}
		}
		close(next)
		c.awaitReady(i)
	})
}

// A pacedHost lets a node apply one entry for each value.
type pacedHost struct {
	*Node
	next <-chan struct{}
}

func (h *pacedHost) entryApplied(a *appliedEntry) {
	h.Node.entryApplied(a)
	<-h.next
}

// The status does not wait for a write of the journal.
func TestStatusDuringAWrite(t *testing.T) {
	c := newCommittee(t)
	n := c.open(0)
	defer n.Close()
	n.replica.mu.Lock()
	defer n.replica.mu.Unlock()
	if err := within(patience, "the status", n.Ready); !errors.As(err, new(*NotReady)) {
		t.Error(err)
	}
}
