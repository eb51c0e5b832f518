//go:build system

package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// All nodes die at once and continue from their disks.
func TestSystemKillAll(t *testing.T) {
	c := startOnLoopback(t)
	answers := c.must(0, c.deposits("before", 10)...)
	receipt := answers[9].Outcome.Receipts[0]
	c.awaitFinal(0, receipt+1)
	size := c.members[0].FinalSize()
	for i := range c.members {
		c.kill(i)
	}
	c.startAll()
	c.awaitAgreement()
	c.must(1, c.deposits("after", 1)...)
	for i := range c.members {
		if got := c.members[i].FinalSize(); i == 0 && got < size {
			t.Errorf("node %d: the published checkpoint went back from %d to %d", i, size, got)
		}
		if _, err := c.members[i].Receipt(receipt); err != nil {
			t.Errorf("node %d: receipt %d: %v", i, receipt, err)
		}
	}
	c.awaitAgreement()
	if got := c.balance(2); got != 11_000 {
		t.Errorf("balance %d, want 11000", got)
	}
}

// A killed leader comes back with its data, and no acknowledged command is lost or
// applied twice.
func TestSystemKillLeader(t *testing.T) {
	c := startOnLoopback(t)
	stop := make(chan struct{})
	var wait sync.WaitGroup
	leader := c.leader()
	survivors := []*member{}
	for i, m := range c.members {
		if i != leader {
			survivors = append(survivors, m)
		}
	}
	result := make(chan *writer, 1)
	wait.Add(1)
	go func() {
		defer wait.Done()
		result <- c.write(stop, "w", survivors)
	}()
	c.eventually("the first writes are applied", func() error { return c.applied(survivors[0], 20) })
	c.kill(leader)
	killed := time.Now()
	next := c.leader()
	before := c.members[next].View().Commands()
	c.eventually("writes go on", func() error { return c.applied(c.members[next], before+20) })
	t.Logf("writes went on %s after the leader was killed", time.Since(killed).Round(time.Millisecond))
	c.start(leader)
	c.awaitReady(leader)
	close(stop)
	wait.Wait()
	w := <-result
	c.awaitAgreement()
	for reference, entry := range w.acknowledged {
		if entry == 0 || entry > c.members[leader].View().Number() {
			t.Errorf("deposit %q was acknowledged in entry %d", reference, entry)
		}
	}
	for i := range c.members {
		low, high := uint64(len(w.acknowledged))*1_000, uint64(len(w.acknowledged)+w.unknown)*1_000
		if got := c.balance(i); got < low || got > high {
			t.Errorf("node %d: balance %d, want %d to %d", i, got, low, high)
		}
	}
}

// This repeats the case with real sockets and files: a leader dies with entries that no
// other node has, and the others continue and drop their logs. When it comes back it
// drops these entries, continues from the others' snapshot, and can lead.
func TestSystemConflictingTailOfDeadLeader(t *testing.T) {
	c := startOnLoopback(t, smallSnapshots)
	c.must(0, c.deposits("common", 3)...)
	old := c.leader()
	c.kill(old)
	path := dataDir(c.nodeDir(old)).raftLog()
	log, err := logstore.Open(logstore.Config{Path: path, OnFailure: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	last, err := log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	var tip raft.Log
	if err := log.GetLog(last, &tip); err != nil {
		t.Fatal(err)
	}
	for i := range uint64(300) {
		stale := raft.Log{Index: last + 1 + i, Term: tip.Term, Type: raft.LogCommand, Data: logData(tip.Term, []byte("stale"))}
		if err := log.StoreLog(&stale); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	m := c.leader()
	c.awaitSnapshot(m, "majority")
	c.awaitSnapshot(m, "more of the majority")
	c.start(old)
	c.awaitReady(old)
	c.awaitAgreement()
	c.must(old, c.deposits("healed", 3)...)
	for i := range c.members {
		if i != old {
			c.stop(i)
			c.start(i)
			c.awaitReady(i)
		}
	}
	c.must(old, c.deposits("in the end", 3)...)
	c.awaitAgreement()
}

// A leader's write does not return. Its heartbeats would go on, so the leader disconnects
// from its peers. Another node leads, and this one ends without waiting for Raft. It
// comes back when the disk works again.
func TestSystemHungDiskLosesTheLead(t *testing.T) {
	// It runs alone and in memory: beside other work, a write to a healthy disk can take longer than this timeout.
	c := &committee{t: t, dir: testrun.FastDir(t)}
	c.found(3, func(config *Config) { config.DiskTimeout = minDiskTimeout })
	c.startAll()
	leader := c.leader()
	m := c.members[leader]
	c.members[leader] = nil
	// The write in Apply waits for this lock, and Raft waits for Apply.
	m.replica.mu.Lock()
	end := m.disk.begin("write to a disk that hangs")
	began := time.Now()
	err := m.exit(t)
	if _, hung := errors.AsType[*HungDiskError](err); !hung {
		t.Fatalf("the node ended with: %v", err)
	}
	if took := time.Since(began); testrun.TooSlow(took, 5*time.Second) {
		t.Errorf("the node ended after %s", took)
	}
	other := c.members[c.leader()]
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	answers, err := other.Submit(ctx, []*fsm.Command{c.deposit("while the disk hangs")})
	if err != nil || answers[0].Outcome == nil {
		t.Fatal(answers, err)
	}
	end()
	m.replica.mu.Unlock()
	c.eventually("the disk is free", func() error {
		node, err := New(c.config(leader))
		if err != nil {
			return err
		}
		return node.Close()
	})
	c.start(leader)
	c.awaitReady(leader)
}
