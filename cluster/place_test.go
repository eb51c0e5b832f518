package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPlaces(t *testing.T) {
	var p places
	p.restart(place{10, 1, 100})
	for i := range uint64(3 * maxPlaces) {
		p.add(place{12 + 2*i, 1, 101 + i})
	}
	last := uint64(12 + 2*(3*maxPlaces-1))
	for index, want := range map[uint64]uint64{last: 100 + 3*maxPlaces, last - 1: 99 + 3*maxPlaces, last + 1: 0, 10: 0} {
		if x, known := p.at(index); x.size != want || known != (want > 0) {
			t.Errorf("%d leaves after entry %d, %v; want %d", x.size, index, known, want)
		}
	}
	p.restart(place{7, 1, 70})
	if x, known := p.at(7); x.size != 70 || !known {
		t.Errorf("%d leaves after the snapshot", x.size)
	}
	if _, known := p.at(6); known {
		t.Error("the snapshot has no places before it")
	}
}

type misplaced struct{ knownHistory }

func (misplaced) checkPlace(place) error { return errors.New("nobody confirms it") }

// A leader sends a genuine state with another index of Raft's log. The receiver keeps its own.
func TestMisplacedSnapshot(t *testing.T) {
	h, seen := honestHistory(t)
	x := newReceiver(t, h, seen)
	x.setSnapshotHost(misplaced{x.host.(*testHost).snapshotHost.(knownHistory)})
	if err := x.receive(t, 100, h.snapshot().bytes(t)); err == nil || len(x.refused) > 0 {
		t.Errorf("%v, reported as a forgery: %v", err, x.refused)
	}
	if kept, err := x.store.List(); err != nil || len(kept) > 0 {
		t.Errorf("%d snapshots are kept, %v", len(kept), err)
	}
}

// forgetfulFive returns five nodes, of which one is down and needs a snapshot. The other followers have restarted from
// newer snapshots than the leader's, so none can confirm its place.
func forgetfulFive(t *testing.T) (c *committee, leader, down int) {
	c = newCommitteeInMemory(t, 5, func(c *Config) { c.SnapshotInterval, c.TrailingLogs = time.Hour, 2 }).startAll()
	leader = c.leader()
	c.must(leader, c.deposit("first"))
	c.awaitAllFinal(leader)
	down = c.other(leader)
	c.stop(down)
	sleepInBubble(time.Minute)
	mustSucceed(t, takeSnapshot(t.Context(), c.members[leader].raft.Load()))
	sleepInBubble(10 * time.Second)
	for _, i := range c.runningNodes() {
		if i != leader {
			mustSucceed(t, takeSnapshot(t.Context(), c.members[i].raft.Load()))
			c.stop(i)
			c.start(i)
			sleepInBubble(3 * time.Second)
		}
	}
	if c.leader() != leader {
		t.Fatal("the leader has changed")
	}
	return c, leader, down
}

func TestReturningNodeGetsASnapshotThatOthersCanConfirm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, down := forgetfulFive(t)
		want := c.members[leader].View().Number()
		c.start(down)
		sleepInBubble(time.Minute)
		if got := c.members[down].View().Number(); got < want {
			t.Errorf("it has applied %d of %d entries", got, want)
		}
	})
}

func TestNewNodeGetsASnapshotThatOthersCanConfirm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, down := forgetfulFive(t)
		d, command := c.addReplacement(c.name(down))
		c.must(leader, command)
		c.start(d)
		sleepInBubble(time.Minute)
		if _, pending := c.members[leader].View().Pending(); pending {
			t.Error("the replacement is still pending")
		}
	})
}

// A hostile follower can refuse every snapshot.
func TestRefusalsCauseFewSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, func(c *Config) { c.SnapshotInterval = time.Hour }).startAll()
		leader := c.leader()
		c.must(leader, c.deposit("first"))
		c.awaitAllFinal(leader)
		taken := map[int64]bool{}
		for range 5 * renewalPause / 2 / time.Second {
			c.members[leader].followerRefused.fire()
			sleepInBubble(time.Second)
			taken[c.members[leader].SnapshotTime()] = true
		}
		if len(taken) != 3 {
			t.Errorf("snapshots in two and a half pauses: %v", taken)
		}
	})
}
