package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// smallSnapshots makes Raft take snapshots after a few entries and drop the log before
// them.
func smallSnapshots(c *Config) {
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 8, 2, 100*time.Millisecond
}

func (c *committee) snapshots(i int) []string {
	found, err := filepath.Glob(filepath.Join(c.nodeDir(i), "raft", "snapshots", "*", "meta.json"))
	if err != nil {
		c.t.Fatal(err)
	}
	found = slices.DeleteFunc(found, func(path string) bool { return strings.HasSuffix(filepath.Dir(path), unfinishedTrail) })
	slices.SortFunc(found, func(a, b string) int { return strings.Compare(snapshotTime(a), snapshotTime(b)) })
	return found
}

// snapshotTime returns when a snapshot was taken: the last part of its directory's name.
// The term and the index before it have variable lengths.
func snapshotTime(description string) string {
	id := filepath.Base(filepath.Dir(description))
	return id[strings.LastIndexByte(id, '-')+1:]
}

// awaitSnapshot submits commands until a node has a new snapshot.
func (c *committee) awaitSnapshot(i int, name string) {
	c.t.Helper()
	old := fmt.Sprint(c.snapshots(i))
	n := 0
	c.eventually("a snapshot is taken", func() error {
		c.must(c.leader(), c.deposit(fmt.Sprintf("%s %d", name, n)))
		n++
		if got := c.snapshots(i); len(got) == 0 || fmt.Sprint(got) == old {
			return errors.New("there is none")
		}
		return nil
	})
}

// A node that starts from a snapshot and a shorter journal continues as if it had never
// stopped.
func TestRestartFromSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, smallSnapshots).startAll()
		c.awaitSnapshot(1, "first")
		c.kill(1)
		newest := snapshotTime(c.snapshots(1)[len(c.snapshots(1))-1])
		c.must(c.leader(), c.deposits("meanwhile", 3)...)
		c.start(1)
		if at := c.members[1].SnapshotTime(); fmt.Sprint(at) < newest {
			t.Errorf("the newest snapshot is of %d, want %s or later", at, newest)
		}
		c.awaitReady(1)
		c.awaitAgreement()
		if !c.members[1].replica.journalComplete() {
			t.Error("the journal is not complete")
		}
		c.must(1, c.deposits("after", 3)...)
		c.awaitAgreement()
	})
}

// A follower that was away too long for the leader's log gets a snapshot from it, and
// fetches the missing leaves from its peers.
func TestBackfill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, smallSnapshots).startAll()
		early := c.must(0, c.deposits("early", 3)...)
		away := c.other(c.leader())
		c.stop(away)
		missed := c.must(c.leader(), c.deposits("missed", 40)...)
		c.awaitSnapshot(c.leader(), "more")
		c.awaitSnapshot(c.other(c.leader()), "yet more")
		c.start(away)
		c.awaitReady(away)
		c.awaitAgreement()
		m := c.members[away]
		if got, want := m.journal.Size(), m.View().TreeSize(); got < want {
			t.Fatalf("the journal holds %d leaves of %d", got, want)
		}
		for _, a := range append(early, missed...) {
			leaf := a.Outcome.Receipts[0]
			c.awaitFinal(away, leaf+1)
			r, err := m.Receipt(leaf)
			if err != nil {
				t.Fatalf("receipt %d: %v", leaf, err)
			}
			if _, err := proof.VerifyProof(c.genesis.Policy(), r.File); err != nil {
				t.Fatalf("receipt %d: %v", leaf, err)
			}
			o, final, err := m.Outcome(a.ID)
			if err != nil || o == nil || !final || string(o.Record()) != string(a.Outcome.Record()) {
				t.Fatalf("outcome of %s: %+v, final %v, %v", a.ID, o, final, err)
			}
		}
		if left, _ := filepath.Glob(filepath.Join(c.nodeDir(away), "backfill*")); len(left) > 0 {
			t.Errorf("files are left behind: %v", left)
		}
		// The node cosigns again, and needs no more records from peers.
		c.eventually("it signs again", func() error {
			c.must(away, c.deposit(fmt.Sprintf("sign %d", time.Now().UnixNano())))
			if m.finality.signer.Last().Size <= missed[len(missed)-1].Outcome.Leaf {
				return errors.New("not yet")
			}
			return nil
		})
		if err := m.journal.Verify(nil); err != nil {
			t.Error(err)
		}
		c.stop(away)
		c.start(away)
		c.awaitReady(away)
		c.awaitAgreement()
	})
}

// A snapshot with another tree than the journal's is refused and changes nothing.
func TestRestoreDiverged(t *testing.T) {
	c := newCommittee(t)
	source, r := newTestReplica(t, c), newTestReplica(t, c)
	source.ApplyBatch([]*raft.Log{command(1, 2, 2, c.tick(source.view.Load(), false))})
	if err := r.journal.Append(0, [][]byte{[]byte("an unrelated leaf")}, hashesOf([]byte("an unrelated leaf"))); err != nil {
		t.Fatal(err)
	}
	file := completeFile{snapshot.Snapshot{Base: source.bases.proven, State: source.view.Load(), Chain: proof.FormatChain(nil)}, source.journal.Leaves}
	data := file.bytes(t)
	_, err := r.readSnapshot(bytes.NewReader(data), false)
	if refused, ok := errors.AsType[*snapshot.Error](err); !ok || refused.Part != snapshot.PartTail || r.view.Load().Number() != 0 {
		t.Errorf("restore: %v", err)
	}
	if err := newTestReplica(t, c).Restore(io.NopCloser(bytes.NewReader(data))); err != nil {
		t.Errorf("on a node with an empty journal: %v", err)
	}
}
