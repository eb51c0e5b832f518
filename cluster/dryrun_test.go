package cluster

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/cluster/journal"
)

// dryRun opens a node as the doctor does, and asks its peers.
func (c *committee) dryRun(i int) (report DryRunReport, waitsFor string, err error) {
	c.t.Helper()
	config := c.config(i)
	config.DryRun = true
	n, err := New(config)
	if err != nil {
		return report, "", err
	}
	defer n.calls.client.CloseIdleConnections()
	if report, err = n.DryRun(c.t.Context()); err == nil {
		waitsFor, err = n.AskPeers(c.t.Context())
	}
	return report, waitsFor, errors.Join(err, n.Close())
}

// remove removes the files of a node that match a pattern.
func (c *committee) remove(i int, pattern string) {
	c.t.Helper()
	paths, _ := filepath.Glob(filepath.Join(c.nodeDir(i), pattern))
	if len(paths) == 0 {
		c.t.Fatalf("there is no %s", pattern)
	}
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestDryRunOfEachStage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		if report, _, err := c.dryRun(0); err != nil || !report.Fresh {
			t.Fatalf("before the first start: %+v, %v", report, err)
		}
		if _, err := os.Stat(c.nodeDir(0)); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("the dry run has created the directory: %v", err)
		}
		c.startAll()
		i := c.other(c.leader())
		c.must(i, c.deposits("first", 5)...)
		c.awaitAllFinal(i)
		if err := c.members[i].raft.Load().Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		c.must(i, c.deposit("after the snapshot"))
		size := c.members[i].View().TreeSize()
		if report, _, err := c.dryRun(i); err != nil || len(report.Unchecked) != 2 {
			t.Fatalf("while the node runs: %+v, %v", report, err)
		}
		c.kill(i)
		if report, waitsFor, err := c.dryRun(i); err != nil || report.Leaves < size || waitsFor != "" {
			t.Fatalf("after a crash at %d leaves: %+v, %q, %v", size, report, waitsFor, err)
		}
		for pattern, want := range map[string]string{"journal/leaves/*": "journal is corrupt", "raft/snapshots/*/state.bin": "state.bin"} {
			restore := c.saveDir(i)
			c.remove(i, pattern)
			if _, _, err := c.dryRun(i); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("without %s: %v", pattern, err)
			}
			restore()
		}
		restore := c.saveDir(i)
		c.wipe(i)
		if _, _, err := c.dryRun(i); !errors.As(err, new(*EmptiedDirError)) {
			t.Errorf("with an emptied directory: %v", err)
		}
		restore()
	})
}

// Only the peers know that a directory is an old copy.
func TestDryRunOfAnOldCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		old := c.other(c.leader())
		third := 3 - old - c.leader()
		c.stop(old)
		restore := c.saveDir(old)
		c.start(old)
		c.stop(third) // so the next checkpoint needs the signature of the node
		c.awaitReady(old)
		forgotten := c.must(old, c.deposit("forgotten"))[0].Outcome // the follower may not have applied it yet
		c.awaitFinal(old, forgotten.Leaf+1)
		c.stop(old)
		restore()
		if _, _, err := c.dryRun(old); !errors.As(err, new(*OldCopyError)) {
			t.Errorf("beside a peer: %v", err)
		}
		c.stop(3 - old - third)
		if _, waitsFor, err := c.dryRun(old); err != nil || !strings.Contains(waitsFor, "old copy") {
			t.Errorf("without peers: %q, %v", waitsFor, err)
		}
	})
}

// A dry run passes the damage with which a node starts, and reports it.
func TestDryRunReportsDamageOfTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgedCommittee(t, 3)
		a.stop(0)
		var log strings.Builder
		usual := a.change
		a.change = func(c *Config) {
			usual(c)
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		}
		lost := a.segment(0, journal.PartLeaves, 1)
		mustSucceed(t, os.Remove(lost))
		_, _, err := a.dryRun(0)
		mustSucceed(t, err)
		if _, err := os.Stat(lost); err == nil || !strings.Contains(log.String(), "0000000001.sealed: the segment has neither") {
			t.Errorf("the dry run has repaired the segment, or its log is\n%s", &log)
		}
	})
}
