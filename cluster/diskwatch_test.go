package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

// Operations that return in time never end the node, however many there are. One that
// does not return is named. Each step of an operation has its own limit.
func TestDiskWatch(t *testing.T) {
	w := newDiskWatch("dir", 10*time.Second)
	look := func(times int) (err error) {
		for range times {
			err = errors.Join(err, w.check())
		}
		return err
	}
	for range 3 {
		end := w.begin("write")
		if err := look(hungChecks); err != nil {
			t.Error(err)
		}
		end()
	}
	steps := w.beginSteps("sync")
	for range 3 {
		steps.step("sync one file")
		if err := look(hungSyncChecks); err != nil {
			t.Error(err)
		}
	}
	steps.end()
	defer w.begin("write a byte")()
	if err := look(hungChecks); err != nil {
		t.Error(err)
	}
	hung, ok := errors.AsType[*HungDiskError](w.check())
	if !ok || hung.Operation != "write a byte" || hung.For != 10*time.Second || hung.Dir != "dir" {
		t.Errorf("got %v", hung)
	}
}

// A leader's write does not return. Its heartbeats would go on, so the leader disconnects
// from its peers. Another node leads, and this one ends without waiting for Raft. It
// comes back when the disk works again.
func TestHungDiskLosesTheLead(t *testing.T) {
	c := startOnLoopback(t, func(config *Config) { config.DiskTimeout = minDiskTimeout })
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
	if took := time.Since(began); took > 5*time.Second {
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
