package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// simDialFaults stop the connections that some nodes dial, while those in the other direction work.
var simDialFaults = []simFault{
	{"nobody can call the leader", func(w *simWorld) func() { return w.closePort(w.leader()) }},
	{"a node restarts and cannot call out", func(w *simWorld) func() {
		i := w.randomNode()
		w.crash(i, false)
		defer w.start(i)
		return w.stopCalls(i)
	}},
	{"one node cannot call the leader, which cannot call another", func(w *simWorld) func() {
		leader, n := w.leader(), len(w.nodes)
		return w.block(func(from, to int) bool {
			return from == (leader+1)%n && to == leader || from == leader && to == (leader+2)%n
		})
	}},
	{"nobody can call a node", func(w *simWorld) func() { return w.closePort(w.randomNode()) }},
	{"the leader cannot call out", func(w *simWorld) func() { return w.stopCalls(w.leader()) }},
	{"a node cannot call out", func(w *simWorld) func() { return w.stopCalls(w.randomNode()) }},
	{"some nodes cannot call some others", func(w *simWorld) func() {
		return w.block(func(int, int) bool { return w.rand.IntN(len(w.nodes)*len(w.nodes)) < 3 })
	}},
}

func (w *simWorld) closePort(i int) (end func()) {
	return w.block(func(_, to int) bool { return to == i })
}

func (w *simWorld) stopCalls(i int) (end func()) {
	return w.block(func(from, _ int) bool { return from == i })
}

// block puts firewalls of one kind between nodes.
func (w *simWorld) block(between func(from, to int) bool) (end func()) {
	wall := []simWall{wallRejects, wallDrops}[w.rand.IntN(2)]
	for from := range w.nodes {
		for to := range w.nodes {
			if from != to && between(from, to) {
				w.net.block(from, to, wall)
				w.story.add(w.now(), fmt.Sprintf("  wall %d from node %d to %d", wall, from, to))
			}
		}
	}
	return w.net.heal
}

// resumesWithin returns the time in which a quorum that is connected in both directions must accept a command.
func (w *simWorld) resumesWithin() time.Duration {
	for from := range w.nodes {
		for to := range w.nodes {
			if w.net.wall(from, to) != wallOpen {
				return w.timeouts(simReplace)
			}
		}
	}
	return w.timeouts(simResume)
}

// simHealthSettles is after how many timeouts all nodes know of a fault.
const simHealthSettles = 8

// checkReserve requires that a connected quorum remains when as many nodes fail as any node allows. A hostile member can
// claim to work, so it may add itself.
func (w *simWorld) checkReserve() {
	truth := max(len(w.majority())-int(w.genesis.Cosigners), 0)
	for i := range w.nodes {
		if m := w.member(i); m != nil {
			count := m.Status().Health(m.View()).Count()
			if count.Voters = slices.DeleteFunc(count.Voters, func(name string) bool { return name == w.attacking }); count.Spare() > truth {
				w.errorf("node %d lets %d nodes fail, and %d may: %+v", i, count.Spare(), truth, count)
			}
		}
	}
}

// Under each fault, a connected quorum makes progress, no node promises too much, and nobody is blamed.
func TestSimulationOfDialling(t *testing.T) {
	skipIfShort(t)
	seed := firstSeed(t)
	for _, nodes := range testrun.Size([]int{3}, []int{3, 5, 7}) {
		c, dir := newSimCommittee(t, nodes), testrun.FastDir(t)
		synctest.Test(t, func(t *testing.T) {
			w := newSimWorld(t, c, dir, simUsual, seed)
			defer w.end()
			for i := range w.nodes {
				w.start(i)
			}
			l := newSimLoad(w)
			defer l.abort()
			l.begin()
			for _, fault := range testrun.Size(simDialFaults[:3], simDialFaults) {
				w.sleep(unreachableFor)
				write, end := w.nextWrite(l), w.startFault(fault)
				if len(w.majority()) > 0 {
					l.mustAccept("writes go on", write())
				}
				w.sleep(simHealthSettles * w.pace.raft)
				w.checkReserve()
				end()
				w.within("all nodes are ready", w.ready)
				w.checkNoAlarms()
			}
			t.Logf("seed %d, %d nodes: writes back after %d timeouts at most", seed, nodes, w.longestOutage)
		})
	}
}

func (w *simWorld) checkNoAlarms() {
	for i := range w.nodes {
		if alarms := w.member(i).Status().LocalAlarms; len(alarms) > 0 {
			w.errorf("node %d has the alarms %v", i, alarms)
		}
	}
}
