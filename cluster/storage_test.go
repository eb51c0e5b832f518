package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/treasury"
)

// awaitFault waits until a node has a fault in a part or has none, and until a peer knows that.
func (c *committee) awaitFault(i int, part storagefault.Part, want bool) {
	c.t.Helper()
	c.eventuallyIn(time.Minute, fmt.Sprintf("the fault of %s is %v", part, want), func() error {
		for _, p := range c.members[c.other(i)].Status().Peers {
			has := slices.ContainsFunc(p.Status.Faults, func(f storagefault.Fault) bool { return f.Part == part && !f.Over })
			if p.Name == c.name(i) && p.Reached && has == want {
				return nil
			}
		}
		return fmt.Errorf("it has %+v", c.members[i].Status().Faults)
	})
}

func calmSnapshots(c *Config) {
	calmRaft(c)
	smallSnapshots(c)
}

// holdSnapshots keeps a node from taking its regular snapshots, until resume is called.
func (c *committee) holdSnapshots(i int) (resume func()) {
	m := c.members[i]
	setThreshold := func(entries uint64) {
		if err := m.consensus.reload(m.raft.Load(), func(s *raft.ReloadableConfig) { s.SnapshotThreshold = entries }); err != nil {
			c.t.Fatal(err)
		}
	}
	setThreshold(math.MaxUint64)
	sleepInBubble(time.Second) // for one that has begun
	return func() { setThreshold(m.config.SnapshotThreshold) }
}

// flip changes a byte of a file, or changes it back.
func flip(t *testing.T, path string, at int) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	b := []byte{0}
	_, err = f.ReadAt(b, int64(at))
	if err == nil {
		_, err = f.WriteAt([]byte{b[0] ^ 1}, int64(at))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// obstruct puts a file in the place of a directory. The returned function brings the directory back.
func obstruct(t *testing.T, dir string) (undo func()) {
	t.Helper()
	if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
			t.Fatal(err)
		}
	}
}

// One failed read makes a node unready. Time does not change that, only the right bytes do.
func TestUnreadableJournalIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, calmRaft).startAll()
		i := c.other(c.leader())
		o := c.must(i, c.deposit("soon unreadable"))[0].Outcome
		c.awaitAgreement()
		m := c.members[i]
		record, err := m.journal.Outcome(o.Ordinal)
		path := filepath.Join(m.dir.journal(), "outcomes", "0000000000.plain")
		whole, failed := os.ReadFile(path)
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		if _, err := m.Leaf(1 << 40); !errors.Is(err, ErrNoLeaf) {
			t.Errorf("a leaf beyond the end: %v", err)
		}
		sleepInBubble(2 * storageCheck)
		if faults := m.Status().Faults; faults != nil {
			t.Errorf("after a bad request: %+v", faults)
		}

		flip(t, path, bytes.Index(whole, record))
		if _, _, err := m.Outcome(o.ID); !errors.Is(err, journal.ErrUnreadable) {
			t.Fatalf("a damaged outcome is read: %v", err)
		}
		sleepInBubble(time.Minute)
		c.awaitFault(i, storagefault.Journal, true)
		if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "cannot be read") {
			t.Errorf("ready: %v", err)
		}
		reads := storagewatch.Reads{Journal: m.journal, Path: m.dir.unreadable()}
		if failures := reads.StillFailing(false); len(failures) != 1 {
			t.Errorf("a dry run finds %v", failures)
		}
		flip(t, path, bytes.Index(whole, record))
		if failures := reads.StillFailing(false); failures != nil {
			t.Errorf("after the repair, a dry run finds %v", failures)
		}
		if failures := reads.StillFailing(true); len(failures) != 1 {
			t.Errorf("before the running node has repeated the read, a dry run finds %v", failures)
		}
		c.awaitFault(i, storagefault.Journal, false)
		c.awaitReady(i)
		if _, err := os.Stat(m.dir.unreadable()); err == nil {
			t.Error("the list of failed reads stays")
		}
	})
}

// The Raft library only logs that it cannot take, send or store a snapshot.
func TestFailingSnapshotsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, calmSnapshots).startAll()
		leader := c.leader()
		i := c.other(leader)
		undo := obstruct(t, filepath.Join(c.nodeDir(i), "raft", "snapshots"))
		for n := range 10 {
			c.must(leader, c.deposit(fmt.Sprint("unsaved ", n)))
		}
		c.awaitFault(i, storagefault.TakenSnapshot, true)
		sleepInBubble(minSnapshotPatience + 2*storageCheck)
		if s := c.members[i].Status(); s.SnapshotOverdueMs == 0 || s.SnapshotLag < 10 || c.members[leader].Status().SnapshotOverdueMs != 0 {
			t.Errorf("%d entries wait for %d ms", s.SnapshotLag, s.SnapshotOverdueMs)
		}
		undo()
		c.awaitFault(i, storagefault.TakenSnapshot, false)

		c.stop(i)
		c.awaitSnapshot(leader, "missed")
		c.awaitSnapshot(leader, "missed too")
		// The leader opens its newest snapshot for the stopped follower again and again. No other may replace it meanwhile,
		// so the follower starts only later: the leader renews a snapshot that was refused.
		resume := c.holdSnapshots(leader)
		kept := c.snapshots(leader)
		flip(t, filepath.Join(filepath.Dir(kept[len(kept)-1]), snapshotState), 0)
		c.awaitFault(leader, storagefault.StoredSnapshot, true)
		resume()
		c.awaitSnapshot(leader, "a whole one")
		c.awaitFault(leader, storagefault.StoredSnapshot, false)

		blocked := filepath.Join(dataDir(c.nodeDir(i)).incoming(), "in the way")
		c.prepare = func(int, *Node) {
			if err := os.MkdirAll(blocked, 0o700); err != nil {
				t.Fatal(err)
			}
		}
		c.start(i)
		c.awaitFault(i, storagefault.ReceivedSnapshot, true)
		if err := os.RemoveAll(filepath.Dir(blocked)); err != nil {
			t.Fatal(err)
		}
		c.awaitFault(i, storagefault.ReceivedSnapshot, false)
		c.awaitReady(i)
	})
}

// The node writes the time of a backup as soon as it can.
func TestSmallFilesAreWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, calmRaft).startAll()
		m := c.members[0]
		if err := os.MkdirAll(filepath.Join(m.dir.lastBackup(), "in the way"), 0o700); err != nil {
			t.Fatal(err)
		}
		if m.RecordBackup() == nil {
			t.Fatal("the backup is recorded")
		}
		c.awaitFault(0, storagefault.Notes, true)
		if err := os.RemoveAll(m.dir.lastBackup()); err != nil {
			t.Fatal(err)
		}
		c.awaitFault(0, storagefault.Notes, false)
		if m.Status().BackupAt == 0 {
			t.Error("the backup is forgotten")
		}
	})
}

// An auditor is late when it is stuck or has stopped, but not while it waits for its journal.
func TestAuditorReportsItsLag(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("audited", 3)...)
	synctest.Test(t, func(t *testing.T) {
		proceed := make(chan struct{})
		var falsify atomic.Bool
		a := &auditor{
			leafFollower: leafFollower{replica: h.r, share: 1}, path: filepath.Join(t.TempDir(), "audited"), every: time.Minute,
			onCompared: func(error) {
				<-proceed
				if falsify.Load() { // here, since no other goroutine may change a view that the auditor reads
					h.view().Ledger().Post([]treasury.Leg{{From: treasury.External("BLOCK"), To: "payer/city", Amount: fsm.Amount{Lo: 1}}})
				}
			},
		}
		after := func(d time.Duration) Status {
			sleepInBubble(d)
			synctest.Wait()
			s := Status{TreeSize: h.view().TreeSize()}
			a.describe(&s)
			return s
		}
		setGap := func(gap *journalGap) {
			h.r.mu.Lock()
			defer h.r.mu.Unlock()
			h.r.setGap(gap)
		}
		setGap(&journalGap{target: h.view()})
		go a.run(t.Context())
		if s := after(time.Hour); s.AuditLateMs != 0 || s.AuditLag != s.TreeSize {
			t.Errorf("without a journal: %d ms, %d leaves", s.AuditLateMs, s.AuditLag)
		}
		setGap(nil)
		if s := after(time.Hour); s.AuditLateMs < (50 * time.Minute).Milliseconds() {
			t.Errorf("stuck: %d ms", s.AuditLateMs)
		}
		close(proceed)
		if s := after(time.Hour); s.AuditLateMs != 0 || s.AuditLag != 0 || s.AuditStopped {
			t.Errorf("working: %+v", s)
		}
		falsify.Store(true)
		if s := after(time.Hour); !s.AuditStopped {
			t.Errorf("after an error: %+v", s)
		}
	})
}

// The node's own snapshots and renames raise nothing, and the loss of each needed file is noticed.
func TestLostFilesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := filepath.Join(t.TempDir(), "node.key")
		if err := os.WriteFile(key, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c := newCommitteeOfSlowBlocks(t, 3, func(config *Config) {
			calmSnapshots(config)
			config.StartFiles = []string{key, key + ".absent"}
		}).startAll()
		i := c.other(c.leader())
		m := c.members[i]
		for _, name := range []string{"first", "second", "third"} {
			c.awaitSnapshot(i, name)
		}
		if n := m.storage.Count(storagefault.OpenFile) + m.storage.Count(storagefault.NeededFile); n > 0 {
			t.Fatalf("%d false alarms", n)
		}
		for path, part := range map[string]storagefault.Part{
			m.dir.raftLog():                                              storagefault.OpenFile,
			m.dir.raftLog() + ".mark":                                    storagefault.OpenFile,
			filepath.Join(m.dir.journal(), "hashes"):                     storagefault.OpenFile,
			filepath.Join(m.dir.journal(), "leaves", "0000000000.plain"): storagefault.OpenFile,
			m.dir.identity():                                             storagefault.NeededFile,
			key:                                                          storagefault.NeededFile,
		} {
			if err := os.Rename(path, path+".away"); err != nil {
				t.Fatal(err)
			}
			if part == storagefault.OpenFile { // another file at the path does not help
				if err := os.WriteFile(path, nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			c.awaitFault(i, part, true)
			if err := m.Ready(); (err != nil) != (part == storagefault.OpenFile) {
				t.Errorf("without %s: %v", path, err)
			}
			if err := os.Rename(path+".away", path); err != nil {
				t.Fatal(err)
			}
			c.awaitFault(i, part, false)
		}
		// Ticks cause snapshots too, and a new one would replace the lost one before the next check.
		snapshotAfter := func(entries uint64) {
			if err := m.consensus.reload(m.raft.Load(), func(r *raft.ReloadableConfig) { r.SnapshotThreshold = entries }); err != nil {
				t.Fatal(err)
			}
		}
		snapshotAfter(1 << 30)
		sleepInBubble(storageCheck) // for one that has begun
		if err := os.Remove(m.consensus.snapshots.needed()[0].Path); err != nil {
			t.Fatal(err)
		}
		c.awaitFault(i, storagefault.NeededFile, true)
		snapshotAfter(m.config.SnapshotThreshold)
		c.awaitSnapshot(i, "a new one")
		c.awaitFault(i, storagefault.NeededFile, false)
	})
}

// No length that a leader states is a fault of the storage. The status shows only one that more free space would allow.
func TestLongSnapshotIsNoStorageFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeOfSlowBlocks(t, 3, calmRaft).startAll()
		m := c.members[c.other(c.leader())]
		disk := int64(m.Space().Total)
		for _, offer := range []struct{ length, shown int64 }{{-1, 0}, {disk + 1, 0}, {disk / 2, disk / 2}} {
			_, err := m.snapshotFile(offer.length)
			if err == nil {
				t.Fatalf("%d bytes are accepted", offer.length)
			}
			m.refused(c.name(c.leader()), err)
			if s := m.Status(); s.Faults != nil || s.SnapshotOffered != uint64(offer.shown) {
				t.Errorf("after %d bytes: %d are shown, faults %+v", offer.length, s.SnapshotOffered, s.Faults)
			}
		}
		sleepInBubble(shortageShown)
		if s := m.Status(); s.SnapshotOffered != 0 {
			t.Errorf("%d bytes are still shown", s.SnapshotOffered)
		}
	})
}
