//go:build system && linux

package faults

import (
	"errors"
	"path/filepath"
	"testing"
	"time"
)

// follower returns a node that does not lead.
func (r *testbed) follower() *node {
	r.t.Helper()
	leader := r.leader()
	for _, n := range r.nodes {
		if n != leader {
			return n
		}
	}
	return nil
}

// The leader's disk hangs, then a follower's, so that their writes wait in the kernel.
// The leader loses its leadership, and the node ends, although the kernel keeps its
// process.
func TestDiskHangs(t *testing.T) {
	requireFull(t)
	r := newTestbedOnDisks(t, "256M", nil)
	l := newLoad(r, 500)
	for _, which := range []func() *node{r.leader, r.follower} {
		l.awaitWrites(time.Now(), resumeWithin, "the start")
		n, now := which(), time.Now()
		end := hangDisk(n)
		l.awaitWrites(now.Add(time.Second), hangNoticedWithin+resumeWithin, "the disk of "+n.Name+" hung")
		end()
		r.ready()
	}
	r.verify(l)
}

// If a disk is full, its node ends and the others continue. With free space it comes
// back.
func TestDiskFull(t *testing.T) {
	requireFull(t)
	r := newTestbedOnDisks(t, "256M", nil)
	l := newLoad(r, 500)
	for _, which := range []func() *node{r.leader, r.follower} {
		l.awaitWrites(time.Now(), resumeWithin, "the start")
		n, now := which(), time.Now()
		end := fillDisk(n)
		l.awaitWrites(now, stopWithin, "the disk of "+n.Name+" was full")
		end()
		r.ready()
	}
	r.verify(l)
}

// If a sync or write of a running node fails, the node ends before it answers anybody.
func TestDiskFails(t *testing.T) {
	requireFull(t)
	path := strace(t)
	r := newTestbed(t)
	l := newLoad(r, 500)
	for _, fault := range []struct {
		inject, words string
		which         func() *node
	}{
		{"fdatasync:error=EIO", "input/output error", r.leader},
		{"fdatasync:error=EIO", "input/output error", r.follower},
		{"pwrite64:error=EIO", "input/output error", r.leader},
		{"pwrite64:error=ENOSPC", "the disk is full", r.follower},
	} {
		l.awaitWrites(time.Now(), resumeWithin, "the start")
		n, now := fault.which(), time.Now()
		end := failCalls(n, path, fault.inject, fault.words)
		l.awaitWrites(now, stopWithin, fault.inject+" in "+n.Name)
		end()
		r.ready()
	}
	r.verify(l)
}

// restartAll stops all nodes, changes them, and starts them again.
func (r *testbed) restartAll(change func(i int, n *node)) {
	r.t.Helper()
	r.stopAll()
	for i, n := range r.nodes {
		change(i, n)
	}
	for _, n := range r.nodes {
		n.start()
	}
	r.ready()
}

// Two disks of three need a tenth of a second for each sync, so that every majority
// includes a slow one. The nodes must not end because of that.
func TestDiskSlow(t *testing.T) {
	requireFull(t)
	path := strace(t)
	r := newTestbed(t)
	r.restartAll(func(i int, n *node) {
		if i > 0 {
			n.wrapper = straceSyncs(path, "delay_enter=100000")
		}
	})
	l := newLoad(r, 500)
	sleep(15 * time.Second)
	l.awaitWrites(time.Now(), resumeWithin, "two disks became slow")
	r.ready()
	r.verify(l)
}

// powerCycle cuts the power of some nodes at once and restores it.
func (r *testbed) powerCycle(nodes ...*node) {
	r.t.Helper()
	cutPower(nodes...)()
	r.ready()
}

// The leader loses power, then all nodes at once, under load.
func TestDiskPowerLoss(t *testing.T) {
	requireFull(t)
	r := newTestbedOnDisks(t, "256M", nil)
	l := newLoad(r, 500)
	for range 2 {
		for _, nodes := range [][]*node{{r.leader()}, r.nodes} {
			l.awaitWrites(time.Now(), stopWithin, "the start")
			sleep(2 * time.Second)
			r.powerCycle(nodes...)
		}
	}
	l.awaitWrites(time.Now(), stopWithin, "the power cuts")
	r.verify(l)
}

// This control cuts the power of disks that ignore every sync. The checks must find the
// loss, or they prove nothing.
func TestDiskLiesControl(t *testing.T) {
	requireFull(t)
	path := strace(t)
	r := newTestbedOnDisks(t, "256M", nil)
	r.restartAll(func(_ int, n *node) {
		d := n.disk()
		d.check(runProgram("sync", "-f", d.dir))
		n.wrapper = straceSyncs(path, "retval=0")
	})
	l := newLoad(r, 500)
	l.awaitWrites(time.Now(), stopWithin, "the start")
	sleep(3 * time.Second)
	l.mustEnd(t)
	for _, n := range r.nodes {
		n.wrapper = nil
	}
	r.powerCycle(r.nodes...)
	r.stopAll()
	for _, n := range r.nodes {
		err := newScan(l).node(filepath.Join(n.Dir, "journal"))
		if lost, ok := errors.AsType[*lostError](err); ok {
			t.Logf("%s: as expected, %v", n.Name, lost)
		} else {
			t.Errorf("%s: the loss of all acknowledged readings was not found: %v", n.Name, err)
		}
	}
}
