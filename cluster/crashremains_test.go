package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/raftguard"
)

// Raft writes the term of a new node before its configuration. A committee must begin even if all its nodes were killed
// between the two.
func TestKilledDuringBootstrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		for i := range c.members {
			n := c.open(i)
			mustSucceed(t, n.raftStore.SetUint64(raftTerm, bootstrapTerm))
			mustSucceed(t, n.Close())
		}
		c.startAll()
		c.must(c.leader(), c.deposit("first"))
		c.awaitAgreement()
	})
}

func TestRemainsOfReceivedSnapshotsAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.stop(0)
		remains := []string{"offered.tmp", "arriving-417.tmp", "backfill.tmp.leaves"}
		for _, name := range remains {
			mustSucceed(t, os.WriteFile(filepath.Join(c.nodeDir(0), name), []byte("half"), 0o600))
		}
		c.start(0)
		c.awaitReady(0)
		for _, name := range remains {
			if _, err := os.Stat(filepath.Join(c.nodeDir(0), name)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// openStore opens the snapshots and the chain of a log, as a node does before it starts Raft.
func openStore(t *testing.T, raftDir string, log *raft.InmemStore) (*snapshotStore, error) {
	t.Helper()
	files, err := openSnapshotFiles(raftDir)
	mustSucceed(t, err)
	logs := &guardedLog{recentLog: &recentLog{LogStore: log}}
	logs.chain = raftguard.NewChain(logs.recentLog, log)
	store := newSnapshotStore(files, logs, nil, nil)
	mustSucceed(t, store.fitLog())
	mustSucceed(t, logs.chain.Open(2))
	return store, store.openChain()
}

func logOfEntries(t *testing.T, last uint64) *raft.InmemStore {
	t.Helper()
	log := raft.NewInmemStore()
	for index := range last {
		mustSucceed(t, log.StoreLog(&raft.Log{Index: index + 1, Term: 2}))
	}
	return log
}

// The digests of entries go before the entries. A leader would go on sending such entries, and no follower accepts them.
func TestKilledDuringCompaction(t *testing.T) {
	raftDir, log := t.TempDir(), logOfEntries(t, 40)
	writeSnapshots(t, raftDir, 30)
	store, err := openStore(t, raftDir, log)
	mustSucceed(t, err)
	mustSucceed(t, store.log.chain.Shorten(25))
	_, err = openStore(t, raftDir, log)
	mustSucceed(t, err)
	first, _ := log.FirstIndex()
	if last, _ := log.LastIndex(); first != 26 || last != 40 {
		t.Errorf("the log holds the entries %d to %d, want 26 to 40", first, last)
	}
}

// A snapshot of the leader leaves an empty log, so no first entry shows that this snapshot is missing.
func TestLostSnapshotBeforeAnEmptyLog(t *testing.T) {
	raftDir, log := t.TempDir(), logOfEntries(t, 20)
	dirs := writeSnapshots(t, raftDir, 10, 90)
	_, err := openStore(t, raftDir, log)
	mustSucceed(t, err)
	for _, lost := range []string{dirs[1], dirs[0]} {
		mustSucceed(t, os.RemoveAll(lost))
		if _, err := openStore(t, raftDir, log); err == nil || !strings.Contains(err.Error(), "a snapshot is missing") {
			t.Errorf("without %s: %v", lost, err)
		}
	}
}

// A refusal that stops halfway must leave its record, which raises the alarm at the next start.
func TestInterruptedRefusalKeepsItsRecord(t *testing.T) {
	dir := t.TempDir()
	incoming := &incomingSnapshots{
		path: filepath.Join(dir, "offered"), dir: filepath.Join(dir, "refused"), clock: time.Now,
		leader: func() string { return "node-c" }, space: func() (uint64, error) { return 100, nil },
	}
	for _, interrupted := range []bool{true, false} {
		s, err := incoming.create(7, 2)
		mustSucceed(t, err)
		if interrupted {
			mustSucceed(t, os.Remove(incoming.path))
		}
		path, err := incoming.archive(s, errors.New("false"))
		incoming.discard(s)
		if records, _ := incoming.refusedFiles(); len(records) != 1 || (err != nil) != interrupted {
			t.Fatalf("interrupted %v: the records are %v: %v", interrupted, records, err)
		}
		if _, err := os.Stat(path + ".snapshot"); !interrupted && err != nil {
			t.Errorf("the next refusal does not add the snapshot: %v", err)
		}
	}
}
