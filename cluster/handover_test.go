package cluster

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestOrderOfSuccessors(t *testing.T) {
	ordered := []PeerStatus{
		{Name: "newest", Reached: true, Status: Status{Entry: 8}},
		{Name: "older", Reached: true, Status: Status{Entry: 7}},
		{Name: "stopping", Reached: true, Status: Status{Entry: 9, NotReady: []string{"the node is stopping"}}},
		{Name: "unreachable", Status: Status{Entry: 10}},
	}
	for i, p := range ordered[1:] {
		if compareSuccessors(ordered[i], p) >= 0 {
			t.Errorf("%s does not come before %s", ordered[i].Name, p.Name)
		}
	}
}

// The best successor fails just before the handover, so its status is still good.
func TestHandoverTriesTheNextSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.awaitAgreement()
		leader := c.leader()
		old, lost := c.members[leader], c.other(leader)
		c.net.isolate(func(a, _ int) bool { return a == lost })
		old.monitor.record(c.name(lost), Status{Entry: 1 << 40}, time.Now())
		if best := slices.MinFunc(old.activePeers(), compareSuccessors); best.Name != c.name(lost) {
			t.Fatalf("%s is the first choice", best.Name)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if next, err := old.StepDown(ctx); err != nil || next != c.name(c.third(leader, lost)) {
			t.Errorf("%q leads, %v", next, err)
		}
	})
}

// Raft polls until the successor has confirmed the last entry. Without a pause in that loop, simulated time stands still.
func TestHandoverWaitsForTheSuccessorsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, calmRaft).startAll()
		c.awaitAgreement()
		leader := c.leader()
		r, far := c.members[leader].raft.Load(), c.other(leader)
		c.net.change(func() { c.net.links[far][leader].delay = 20 * simDelay })
		sleepInBubble(time.Second)
		c.must(leader, c.deposit("not confirmed by the successor"))
		if err := transferTo(t.Context(), r, c.name(far)); err != nil {
			t.Error(err)
		}
	})
}
