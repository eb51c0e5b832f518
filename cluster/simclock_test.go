package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

const (
	// simJump is how far clocks jump ahead. Its wait of a day is longer than any fault.
	simJump = 30 * 24 * time.Hour
	// simForgiveness is how many timeouts a node with a right clock may distrust the leaders that made no tick during a
	// jump: longestPenalty in raftguard, which is longer than distrustFor.
	simForgiveness = 64
	// simJumpEvery says that one of so many rounds has a jump.
	simJumpEvery = 8
)

// simJumps set the clocks of a majority ahead, and return when they must be right again. The invariants check for each
// entry that replicated time does not follow.
var simJumps = []struct {
	name string
	run  func(w *simWorld)
}{
	{"the clocks of a majority jump ahead", func(w *simWorld) {
		for _, i := range w.mostNodes() {
			w.nodes[i].clock.set(simJump, 0)
		}
		w.outlastBriefDoubt()
	}},
	{"a majority boots ahead while the others stay up", func(w *simWorld) {
		w.bootAhead(w.mostNodes())
		w.outlastBriefDoubt()
	}},
	{"all nodes boot ahead for some seconds", func(w *simWorld) {
		w.bootAhead(w.rand.Perm(len(w.nodes)))
		w.sleep(w.around(briefDoubt / 2))
	}},
}

// mostNodes returns a majority.
func (w *simWorld) mostNodes() []int { return w.rand.Perm(len(w.nodes))[:len(w.nodes)/2+1] }

func (w *simWorld) outlastBriefDoubt() { w.sleep(2*briefDoubt + w.around(8*w.pace.raft)) }

// bootAhead crashes nodes, and starts them with clocks that are ahead.
func (w *simWorld) bootAhead(nodes []int) {
	for _, i := range nodes {
		w.crash(i, false)
	}
	for _, i := range nodes {
		w.nodes[i].clock.set(simJump, 0)
		w.start(i)
	}
}

// maybeJumpClocks lets the clocks of a healthy committee jump in some rounds.
func (w *simWorld) maybeJumpClocks() {
	if w.rand.IntN(simJumpEvery) == 0 {
		w.jumpClocks(w.rand.IntN(len(simJumps)))
	}
}

// jumpClocks runs one of simJumps, sets the clocks right, and requires that the committee goes on.
func (w *simWorld) jumpClocks(kind int) {
	w.within("all nodes are ready", w.ready)
	w.awaitHeights() // so each node has seen a tick since its start
	w.story.add(w.now(), simJumps[kind].name)
	simJumps[kind].run(w)
	w.resetClocks()
	w.story.add(w.now(), "the clocks are right again")
	for began := time.Now(); w.ready() != nil && time.Since(began) < simForgiveness*w.pace.raft; {
		w.sleep(w.pace.raft)
	}
	w.within("all nodes are ready", w.ready)
	w.awaitHeights()
}

// awaitHeights waits until all nodes have applied two more ticks, and a later height.
func (w *simWorld) awaitHeights() {
	before := w.member(w.leader()).View()
	w.within("ticks and heights advance", func() error {
		for i := range w.nodes {
			if v := w.member(i).View(); v.Tick() < before.Tick()+2 || v.Height() <= before.Height() {
				return fmt.Errorf("node %d is at tick %d and height %d", i, v.Tick(), v.Height())
			}
		}
		return nil
	})
}

// Each kind of jump happens once under load, which the random faults do not guarantee.
func TestSimulationOfClockJumps(t *testing.T) {
	testrun.FullOnly(t)
	skipIfShort(t)
	t.Parallel()
	seed := firstSeed(t)
	c, dir := newSimCommittee(t, 3+2*int(seed%2)), testrun.FastDir(t)
	synctest.Test(t, func(t *testing.T) {
		t.Logf("seed %d", seed)
		w := newSimWorld(t, c, dir, simUsual, seed)
		defer w.end()
		for i := range w.nodes {
			w.start(i)
		}
		l := newSimLoad(w)
		defer l.abort()
		l.begin()
		for kind := range simJumps {
			w.jumpClocks(kind)
			l.mustAccept("writes go on", w.nextWrite(l)())
		}
		w.conclude(l)
	})
}
