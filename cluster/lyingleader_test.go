package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// alterSnapshots changes all snapshots on a node's disk and adjusts their checksums, as a
// dishonest node would. It makes them complete, because the node's journal remains
// unchanged.
func (c *committee) alterSnapshots(i int, change func(state []byte)) {
	c.t.Helper()
	store := &snapshotStore{replica: c.members[i].replica}
	var err error
	if store.snapshotFiles, err = inspectSnapshotFiles(filepath.Join(c.nodeDir(i), "raft")); err != nil {
		c.t.Fatal(err)
	}
	for _, path := range c.snapshots(i) {
		_, source, err := store.Open(filepath.Base(filepath.Dir(path)))
		if err != nil {
			c.t.Fatal(err)
		}
		data, err := io.ReadAll(source)
		if err := errors.Join(err, source.Close()); err != nil {
			c.t.Fatal(err)
		}
		change(data)
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), snapshotState), data, 0o600); err != nil {
			c.t.Fatal(err)
		}
		text, err := os.ReadFile(path)
		if err != nil {
			c.t.Fatal(err)
		}
		var meta map[string]any
		if err := json.Unmarshal(text, &meta); err != nil {
			c.t.Fatal(err)
		}
		sum := crc64.New(crc64.MakeTable(crc64.ECMA))
		_, _ = sum.Write(data)
		meta["CRC"], meta["Size"] = sum.Sum(nil), len(data)
		if text, err = json.Marshal(meta); err != nil {
			c.t.Fatal(err)
		}
		if err := os.WriteFile(path, text, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

// awaitNoSnapshot waits until a node has no reason to take another snapshot.
func (c *committee) awaitNoSnapshot(i int) {
	c.t.Helper()
	m := c.members[i]
	c.eventually("no further snapshot is due", func() error {
		var index uint64
		for _, path := range c.snapshots(i) {
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			var meta raft.SnapshotMeta
			if err := json.Unmarshal(data, &meta); err != nil {
				return err
			}
			index = max(index, meta.Index)
		}
		if m.View().NeedsCut() || m.raft.Load().LastIndex() >= index+m.config.SnapshotThreshold {
			return errors.New("there is")
		}
		return nil
	})
}

// A leader sends a follower that was away a snapshot with a changed amount in one
// receipt. The follower keeps its state, archives the forged snapshot and raises an
// alarm. It continues from the next honest snapshot, also after a restart in between.
func TestLyingLeaderSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, smallSnapshots).startAll()
		c.must(0, c.deposits("early", 3)...)
		leader := c.leader()
		away := c.other(leader)
		c.awaitAgreement()
		before := c.balance(away)
		c.stop(away)
		own := c.snapshots(away)
		c.must(leader, c.deposits("missed", 40)...)
		c.awaitSnapshot(leader, "more")
		c.awaitNoSnapshot(leader)
		c.alterSnapshots(leader, func(state []byte) {
			at := bytes.LastIndex(state, []byte("BLOCK"))
			state[at] = 'b'
		})
		c.start(away)
		refused := func() error {
			if !slices.Contains(c.members[away].Status().LocalAlarms, AlarmSnapshot) {
				return errors.New("no alarm")
			}
			return nil
		}
		c.eventually("the snapshot is refused", refused)
		if got := c.balance(away); got > before {
			t.Errorf("balance %d, before %d", got, before)
		}
		if got := c.snapshots(away); !slices.Equal(got, own) {
			t.Errorf("Raft's snapshots are %v, before %v", got, own)
		}
		if kept, _ := filepath.Glob(filepath.Join(dataDir(c.nodeDir(away)).refused(), "*.snapshot")); len(kept) == 0 {
			t.Error("the lie is not kept")
		}
		c.stop(away)
		c.start(away)
		c.eventually("the alarm is raised after a restart", refused)
		c.awaitSnapshot(c.leader(), "honest")
		c.awaitReady(away)
		c.awaitAgreement()
	})
}

// A snapshot of another version is not damaged: the error must not advise replacing the
// node.
func TestSnapshotOfOtherVersionIsNotDamaged(t *testing.T) {
	err := &DamagedSnapshotError{"snapshots/1-2-3", fmt.Errorf("state: %w", &fsm.OtherVersionError{Found: "tallyvault-image v1", Want: "tallyvault-image v2"})}
	if said := err.Error(); strings.Contains(said, "corrupt") || !strings.Contains(said, "start the version that wrote it") {
		t.Error(said)
	}
	err.Err = fmt.Errorf("state: %w", &fsm.UnknownRulesError{Rules: 9, Release: "v9.0.0"})
	if said := err.Error(); strings.Contains(said, "corrupt") || !strings.Contains(said, "install release v9.0.0") {
		t.Error(said)
	}
}
