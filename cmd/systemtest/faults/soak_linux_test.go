//go:build system && linux

package faults

import (
	"flag"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var soakFor = flag.Duration("soak", 0, "cause random faults for so long")

// soakFaults are the faults that a soak draws from.
var soakFaults = []soakFault{
	{"leader killed", func(r *testbed) func() { return r.killed(r.leader()) }},
	{"a node killed", func(r *testbed) func() { return r.killed(r.anyNode()) }},
	{"all nodes killed", func(r *testbed) func() {
		for _, n := range r.nodes {
			n.Kill()
		}
		for _, n := range r.nodes {
			n.start()
		}
		return func() {}
	}},
	{"leader paused", func(r *testbed) func() { return paused(r.leader()) }},
	{"a node paused", func(r *testbed) func() { return paused(r.anyNode()) }},
	{"leader alone", func(r *testbed) func() {
		n := r.leader()
		r.isolate(n, r.others(n)...)
		return r.network.heal
	}},
	{"a node alone", func(r *testbed) func() {
		n := r.anyNode()
		r.isolate(n, r.others(n)...)
		return r.network.heal
	}},
	{"leader cannot send", func(r *testbed) func() {
		n := r.leader()
		r.block(n, r.others(n)...)
		return r.network.heal
	}},
	{"one direction cut", func(r *testbed) func() {
		n := r.anyNode()
		r.block(n, r.others(n)[0])
		return r.network.heal
	}},
	{"one link cut", func(r *testbed) func() {
		n := r.anyNode()
		r.isolate(n, r.others(n)[0])
		return r.network.heal
	}},
	{"a disk hangs", func(r *testbed) func() { return hangDisk(r.anyNode()) }},
	{"a disk is full", func(r *testbed) func() { return fillDisk(r.anyNode()) }},
	{"a sync fails", func(r *testbed) func() {
		return failCalls(r.anyNode(), strace(r.t), "fdatasync:error=EIO", "input/output error")
	}},
	{"leader without power", func(r *testbed) func() { return cutPower(r.leader()) }},
	{"all without power", func(r *testbed) func() {
		cutPower(r.nodes...)()
		return func() {}
	}},
	{"a clock is wrong", func(r *testbed) func() { return r.wrongClock(r.anyNode()) }},
	{"leader's clock is wrong", func(r *testbed) func() { return r.wrongClock(r.leader()) }},
	badNetworks[0], // last, as beginFault expects
	badNetworks[1],
}

// badNetworks occur alone, and sometimes beside another fault.
var badNetworks = []soakFault{
	{"packets lost", func(r *testbed) func() {
		r.setLinks(link{loss: 0.05})
		return r.network.heal
	}},
	{"packets late", func(r *testbed) func() {
		r.setLinks(link{delay: 50 * time.Millisecond, jitter: 30 * time.Millisecond})
		return r.network.heal
	}},
}

// soakFault starts a fault in a healthy committee. The result of begin ends the fault.
type soakFault struct {
	name  string
	begin func(r *testbed) (end func())
}

// anyNode returns a random node.
func (r *testbed) anyNode() *node { return r.nodes[r.random.IntN(len(r.nodes))] }

func (r *testbed) killed(n *node) func() {
	n.Kill()
	return n.start
}

func paused(n *node) func() {
	n.pause()
	return n.resume
}

// wrongClock changes a node's clock by some hours, a day, or decades.
func (r *testbed) wrongClock(n *node) (end func()) {
	off := []time.Duration{time.Hour, -time.Hour, 24 * time.Hour, -24 * time.Hour, -40 * 365 * 24 * time.Hour}[r.random.IntN(5)]
	r.t.Logf("         the clock of %s is wrong by %v", n.Name, off)
	return n.setClock(off)
}

// setClock changes the clock of a node that runs a program with withWrongClocks.
func (n *node) setClock(off time.Duration) (end func()) {
	n.testbed.t.Helper()
	if err := os.WriteFile(n.clockFile(), []byte(strconv.FormatInt(off.Milliseconds(), 10)), 0o600); err != nil {
		n.testbed.t.Fatal(err)
	}
	return func() {
		if err := os.Remove(n.clockFile()); err != nil {
			n.testbed.t.Fatal(err)
		}
	}
}

// beginFault starts a random fault, and one time in four a bad network beside it.
func (r *testbed) beginFault() (name string, end func()) {
	k := r.random.IntN(len(soakFaults))
	chosen := soakFaults[k]
	if r.random.IntN(4) > 0 || k >= len(soakFaults)-len(badNetworks) {
		return chosen.name, chosen.begin(r)
	}
	weather := badNetworks[r.random.IntN(len(badNetworks))]
	clearUp, undo := weather.begin(r), chosen.begin(r)
	return chosen.name + ", " + weather.name, func() {
		undo()
		clearUp()
	}
}

// wrongClocks is the program with a clock that tests can change.
var wrongClocks = sync.OnceValues(func() (string, error) {
	return rig.Build(filepath.Join(filepath.Dir(rig.Program()), "wrongclocks"), "-tags", "wrongclock")
})

// withWrongClocks lets the test run the program with a clock that it can change.
func withWrongClocks(t *testing.T) {
	t.Helper()
	program, err := wrongClocks()
	if err != nil {
		t.Fatal(err)
	}
	otherPrograms.Store(t.Name(), program)
}

// Random faults follow each other under load, for as long as -soak requests.
func TestSoak(t *testing.T) {
	if *soakFor == 0 {
		t.Skip("only with -soak: make soak T=20m")
	}
	strace(t)
	withWrongClocks(t)
	r := newTestbedOnDisks(t, "8G", newNetwork(t))
	l := newLoad(r, 500)
	began := time.Now()
	l.awaitWrites(began, resumeWithin, "the start")
	faults, slowest := 0, time.Duration(0)
	for time.Since(began) < *soakFor && !t.Failed() {
		last := time.Second + time.Duration(r.random.Int64N(int64(9*time.Second)))
		now := time.Now()
		name, end := r.beginFault()
		took := l.awaitWrites(now, slowResumeWithin, name)
		sleep(time.Until(now.Add(last)))
		end()
		r.ready()
		faults, slowest = faults+1, max(slowest, took)
		t.Logf("%8s  %-38s for %4.1f s, writes continued after %5d ms",
			now.Sub(began).Round(time.Second), name, time.Since(now).Seconds(), took.Milliseconds())
	}
	t.Logf("%d faults in %v, writes continued after %v at most", faults, time.Since(began).Round(time.Second), slowest.Round(time.Millisecond))
	r.verify(l)
}
