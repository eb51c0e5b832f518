//go:build system && linux

package faults

import (
	"errors"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// resumeWithin is how soon writes continue after the loss of any one node.
const resumeWithin = 5 * time.Second

// awaitWrites waits until a reading that was sent after a moment is accepted. The bound counts only
// with -full or in the full run, so that a busy machine cannot fail the short tests.
func (l *load) awaitWrites(since time.Time, bound time.Duration, after string) time.Duration {
	l.testbed.t.Helper()
	if !*full && !testrun.Full() {
		bound = rig.Patience
	}
	var took time.Duration
	rig.AwaitWithin(l.testbed.t, bound+10*time.Second, "readings are accepted after "+after, func() error {
		at, ok := l.answers.firstAccepted(since)
		if !ok {
			return errors.New("none is")
		}
		took = at.Sub(since)
		return nil
	})
	if took > bound {
		l.testbed.t.Errorf("after %s writes continued only after %v, want %v", after, took, bound)
	}
	return took
}

// If the leader is killed under load, another one replaces it. The clients continue
// without help, and every answer remains true.
func TestKillLeader(t *testing.T) {
	times := 2
	if *full {
		times = 20
	}
	r := newTestbed(t)
	l := newLoad(r, 500)
	l.awaitWrites(time.Now(), resumeWithin, "the start")
	var slowest time.Duration
	for range times {
		leader := r.leader()
		now := time.Now()
		leader.Kill()
		slowest = max(slowest, l.awaitWrites(now, resumeWithin, "the loss of the leader"))
		leader.start()
		r.ready()
	}
	t.Logf("%d leaders killed, writes continued after %v at most", times, slowest.Round(time.Millisecond))
	r.verify(l)
}

// Any node may be killed, and all of them at once.
func TestKillRandomAndAll(t *testing.T) {
	requireFull(t)
	r := newTestbed(t)
	l := newLoad(r, 500)
	for range 4 {
		n := r.nodes[r.random.IntN(len(r.nodes))]
		now := time.Now()
		n.Kill()
		l.awaitWrites(now, resumeWithin, "the loss of "+n.Name)
		n.start()
		r.ready()
	}
	for range 3 {
		for _, n := range r.nodes {
			n.Kill()
		}
		now := time.Now()
		for _, n := range r.nodes {
			n.start()
		}
		l.awaitWrites(now, 15*time.Second, "the loss of all nodes")
		r.ready()
	}
	r.verify(l)
}

// A leader that was paused during an election still believes that it leads. It must
// neither answer a linearizable read from its old state nor get an entry into the log.
func TestPauseLeader(t *testing.T) {
	requireFull(t)
	lasts := []time.Duration{2 * time.Second, 10 * time.Second, 4 * time.Second, 4 * time.Second}
	r := newTestbed(t)
	l := newLoad(r, 500)
	l.awaitWrites(time.Now(), resumeWithin, "the start")
	for _, last := range lasts {
		leader := r.leader()
		now := time.Now()
		leader.pause()
		time.AfterFunc(last, leader.resume)
		l.awaitWrites(now, resumeWithin, "the pause of the leader")
		sleep(time.Until(now.Add(last + time.Second)))
		r.ready()
	}
	r.verify(l)
}
