package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/fsm"
)

// beginSnapshot returns a history's snapshot and its sink, as Raft has them before it writes.
func (x *receiver) beginSnapshot(t *testing.T, h *history) (raft.FSMSnapshot, raft.SnapshotSink) {
	t.Helper()
	s, err := h.r.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	_, wire := raft.NewInmemTransport("")
	sink, err := x.store.Create(1, uint64(len(h.logs)), 2, raft.Configuration{}, 1, wire)
	if err != nil {
		t.Fatal(err)
	}
	return s, sink
}

// persisted writes a history's snapshot as Raft would, and opens it again.
func (x *receiver) persisted(t *testing.T, h *history) string {
	t.Helper()
	s, sink := x.beginSnapshot(t, h)
	if err := s.Persist(sink); err != nil {
		t.Fatal(err)
	}
	return sink.ID()
}

// A node's own snapshot does not contain the leaves of its journal, but reads as if it
// did. This holds with and without an image, and for a tail that ends within a block of
// the journal or at its end.
func TestOwnSnapshotRefersToJournal(t *testing.T) {
	for _, tc := range []struct {
		name string
		grow func(h *history)
	}{
		{"from genesis", func(h *history) {
			for i := range 3 * leavesAtOnce / 20 {
				h.commands(h.c.deposits(string(rune('a'+i)), 20)...)
			}
		}},
		{"with an image", func(h *history) {
			h.commands(h.c.deposits("early", 3)...)
			h.cutUntilDigest()
			h.cosign(0, 1)
			h.commands(h.c.deposits("late", 3)...)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newHistory(t, newCommittee(t))
			tc.grow(h)
			want := h.snapshot()
			whole := want.bytes(t)
			x := newReceiver(t, h, len(h.logs))
			x.replica.journal = h.r.journal
			id := x.persisted(t, h)
			meta, source, err := x.store.Open(id)
			if err != nil {
				t.Fatal(err)
			}
			defer source.Close()
			got, err := io.ReadAll(source)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got, whole) || meta.Size != int64(len(whole)) {
				t.Errorf("read %d bytes with a stated size of %d, want %d", len(got), meta.Size, len(whole))
			}
			state, err := os.ReadFile(x.store.state(id))
			if err != nil {
				t.Fatal(err)
			}
			from, to := want.Tail()
			var tail int
			err = h.r.journal.Leaves(from, to, func(_ uint64, leaf []byte) error { tail += blockHead + len(leaf); return nil })
			if err != nil {
				t.Fatal(err)
			}
			if len(state) != len(whole)-tail-blockHead+tailReferenceSize {
				t.Errorf("the file has %d bytes, of %d with a tail of %d", len(state), len(whole), tail)
			}
		})
	}
}

// A snapshot whose tail is not in the journal is reported as damaged.
func TestSnapshotWithoutItsTail(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("some", 3)...)
	x := newReceiver(t, h, 0) // its own journal is empty
	id := x.persisted(t, h)
	_, _, err := x.store.Open(id)
	if err == nil || !strings.Contains(err.Error(), "the journal does not hold its tail") || x.store.restoreErr == nil {
		t.Errorf("opened with %v, broken: %v", err, x.store.restoreErr)
	}
}

// A snapshot from another node must contain its leaves. One that refers to the receiver's
// journal is refused.
func TestReceivedSnapshotMustBeComplete(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("some", 3)...)
	var whole bytes.Buffer
	want := h.snapshot()
	if err := want.WriteBase(&whole); err != nil {
		t.Fatal(err)
	}
	from, to := want.Tail()
	data := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(whole.Bytes(), from), to)
	data = append(data, tailReferenceMark...)
	x := newReceiver(t, h, 1)
	if err := x.receive(t, uint64(len(h.logs)), data); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("taken with %v", err)
	}
}

// Under rules 2, snapshots with the same image share its file. A damaged one reaches nobody.
func TestSnapshotsShareTheirImage(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.knows = 2
	h.commands(h.c.command(fsm.RaiseRules{ThresholdHeader: h.c.threshold(), Rules: 2, Release: "v1.1.0"}, "raise_rules", "alice", "bob"))
	x := newReceiver(t, h, 0)
	x.replica.journal = h.r.journal
	var images []os.FileInfo
	var id, path string
	for round := range 4 {
		if round%2 == 0 {
			h.cutUntilDigest()
			h.cosign(0, 1)
		}
		h.commands(h.c.deposits(fmt.Sprint("round ", round), 3)...)
		id = x.persisted(t, h)
		meta, source, err := x.store.Open(id)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(source)
		if err = errors.Join(err, source.Close()); err != nil || !bytes.Equal(got, h.snapshot().bytes(t)) || meta.Size != int64(len(got)) {
			t.Errorf("round %d: it reads as %d other bytes, of %d: %v", round, len(got), meta.Size, err)
		}
		path = filepath.Join(x.store.path(id), fmt.Sprintf("image-%x", h.snapshot().Base.Digest))
		image, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		images = append(images, image)
	}
	if !os.SameFile(images[0], images[1]) || os.SameFile(images[1], images[2]) || !os.SameFile(images[2], images[3]) {
		t.Error("an image is written again, or an old one is kept")
	}
	for _, damage := range []func(string) error{func(path string) error { return os.Truncate(path, images[3].Size()-1) }, os.Remove} {
		if err := damage(filepath.Join(x.store.path(id), filepath.Base(path))); err != nil {
			t.Fatal(err)
		}
		if _, _, err := x.store.Open(id); err == nil || !strings.Contains(err.Error(), "its image is") || x.store.restoreErr == nil {
			t.Errorf("opened with %v, broken: %v", err, x.store.restoreErr)
		}
		h.commands(h.c.deposit("after " + id))
		id = x.persisted(t, h)
		image, _, err := openImage(x.store.path(id))
		if err != nil || image.Close() != nil {
			t.Fatalf("the next snapshot has the damage too: %v", err)
		}
	}
}

func TestLogBehindASnapshotIsBoundedByBytes(t *testing.T) {
	const room = 2 * fsm.MaxEntryBytes
	for size, first := range map[int]uint64{100: 1, room / 10: 30, room / 2: 38} {
		log, data := &guardedLog{recentLog: &recentLog{LogStore: raft.NewInmemStore()}}, make([]byte, size)
		for i := range uint64(50) {
			if err := log.recentLog.StoreLogs([]*raft.Log{{Index: i + 1, Data: data}}); err != nil {
				t.Fatal(err)
			}
		}
		err := log.trim(40, room)
		got, _ := log.FirstIndex()
		if last, _ := log.LastIndex(); err != nil || got != first || last != 50 {
			t.Errorf("entries of %d bytes: %d to %d are left, want them from %d: %v", size, got, last, first, err)
		}
	}
}

// Raft stops only after its snapshot, so a node that stops writes none.
func TestStopEndsASnapshot(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("bank", 3)...)
	x := newReceiver(t, h, len(h.logs))
	s, sink := x.beginSnapshot(t, h)
	h.r.stopping.Store(true)
	err := s.Persist(sink)
	if kept, _ := x.store.List(); !errors.Is(err, context.Canceled) || len(kept) > 0 {
		t.Errorf("%d snapshots are kept: %v", len(kept), err)
	}
	if why := fmt.Errorf("failed to persist snapshot: %w", err); !snapshotNotDue("failed to take snapshot", []any{"error", why}) {
		t.Errorf("the log has an error for %q", why)
	}
}

func TestLargeImageIsSyncedInParts(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "image"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	f := &syncingFile{file: file, unsynced: syncEvery - 4}
	for _, want := range []int{syncEvery - 1, 0, 3} {
		if n, err := f.Write([]byte("abc")); n != 3 || err != nil || f.unsynced != want {
			t.Errorf("wrote %d bytes (%v), and %d are not synced, want %d", n, err, f.unsynced, want)
		}
	}
	if got, err := os.ReadFile(file.Name()); string(got) != "abcabcabc" {
		t.Errorf("the file has %q: %v", got, err)
	}
}
