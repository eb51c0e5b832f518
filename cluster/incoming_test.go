package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A receiver is the replica of a follower, with the store through which Raft gives it
// snapshots.
type receiver struct {
	*replica
	store   *snapshotStore
	dir     string
	refused []error
}

// newReceiver returns a follower that has applied the first entries of a history and
// signed the result.
func newReceiver(t *testing.T, h *history, entries int) *receiver {
	t.Helper()
	x := &receiver{replica: newTestReplica(t, h.c), dir: t.TempDir()}
	x.ApplyBatch(h.logs[:entries])
	v := x.view.Load()
	x.setSnapshotHost(knownHistory{last: proof.Checkpoint{Origin: v.Origin(), Size: v.TreeSize(), Root: v.Root()}, peers: h.r.journal})
	inner, err := openSnapshotFiles(x.dir)
	if err != nil {
		t.Fatal(err)
	}
	x.store = newSnapshotStore(inner, &guardedLog{recentLog: &recentLog{LogStore: raft.NewInmemStore()}}, x.replica, &incomingSnapshots{
		path: filepath.Join(x.dir, "offered"), dir: filepath.Join(x.dir, "refused"), leader: func() string { return "node-c" },
		clock:   func() time.Time { return time.Date(2020, 2, 29, 12, 0, 0, 0, time.UTC) },
		space:   func() (uint64, error) { return snapshotSpace(x.dir) },
		refused: func(_ string, why error) { x.refused = append(x.refused, why) },
	})
	return x
}

// receive passes a snapshot from the leader on as Raft does, and returns the error of the
// sink's Close.
func (x *receiver) receive(t *testing.T, index uint64, data []byte, servers ...raft.Server) error {
	t.Helper()
	for _, m := range x.view.Load().Members() {
		servers = append(servers, raft.Server{ID: raft.ServerID(m.Name), Address: raft.ServerAddress(m.Name)})
	}
	_, wire := raft.NewInmemTransport("")
	sink, err := x.store.Create(1, index, 2, raft.Configuration{Servers: servers}, 1, wire)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bytes.NewReader(data).WriteTo(sink); err != nil {
		t.Fatal(err)
	}
	return sink.Close()
}

// restore does what Raft does after the sink is closed.
func (x *receiver) restore(t *testing.T) {
	t.Helper()
	kept, err := x.store.List()
	if err != nil || len(kept) != 1 {
		t.Fatalf("%d snapshots, %v", len(kept), err)
	}
	_, source, err := x.store.Open(kept[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	if err := (stateMachine{replica: x.replica, snapshots: x.store}).Restore(source); err != nil {
		t.Fatal(err)
	}
}

// honestHistory returns a history with a proven frozen state and entries after it. Its
// followers have applied the first seen entries.
func honestHistory(t *testing.T) (h *history, seen int) {
	t.Helper()
	c := newCommittee(t)
	h = newHistory(t, c)
	h.commands(c.deposits("early", 2)...)
	seen = len(h.logs)
	h.commands(c.deposits("later", 2)...)
	h.cutUntilDigest()
	h.cosign(0, 1)
	h.commands(c.deposits("behind the checkpoint", 2)...)
	return h, seen
}

// editLeaves changes the leaves of a tail. If change returns nil, the leaf is omitted.
func editLeaves(s completeFile, change func(i uint64, leaf []byte) []byte) completeFile {
	inner := s.leaves
	s.leaves = func(from, to uint64, fn func(uint64, []byte) error) error {
		return inner(from, to, func(i uint64, leaf []byte) error {
			if leaf = change(i, bytes.Clone(leaf)); leaf == nil {
				return nil
			}
			return fn(i, leaf)
		})
	}
	return s
}

// checkRefused checks the error and the archived file, and that Raft has no new snapshot.
func (x *receiver) checkRefused(t *testing.T, err error, part snapshot.Part) {
	t.Helper()
	refused, ok := errors.AsType[*snapshot.Error](err)
	if !ok || refused.Part != part {
		t.Fatalf("%v, want it refused for its %s", err, part)
	}
	if kept, err := x.store.List(); err != nil || len(kept) > 0 {
		t.Errorf("Raft has %d snapshots, %v", len(kept), err)
	}
	if len(x.refused) != 1 || !errors.Is(x.refused[0], refused) {
		t.Errorf("reported refusals: %v", x.refused)
	}
	about, err := filepath.Glob(filepath.Join(x.dir, "refused", "*.json"))
	if err != nil || len(about) != 1 {
		t.Fatalf("kept: %v, %v", about, err)
	}
	data, err := os.ReadFile(about[0])
	if err != nil {
		t.Fatal(err)
	}
	var kept refusalRecord
	if err := json.Unmarshal(data, &kept); err != nil || kept.From != "node-c" || kept.Index != 100 || kept.Why == "" || kept.At.Year() != 2020 {
		t.Errorf("%s: %+v, %v", about[0], kept, err)
	}
	if _, err := os.Stat(about[0][:len(about[0])-len(".json")] + ".snapshot"); err != nil {
		t.Error(err)
	}
}

// unrelated returns a history that shares nothing with what the follower has seen.
func (h *history) unrelated(t *testing.T) *history {
	t.Helper()
	f := newHistory(t, h.c)
	f.commands(h.c.deposits("elsewhere", 5)...)
	f.cutUntilDigest()
	return f
}

func alteredDigest(t *testing.T, file []byte) []byte {
	t.Helper()
	p, err := proof.ParseProof(file)
	if err != nil {
		t.Fatal(err)
	}
	_, body, err := fsm.ParseReceipt(p.Leaf)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(p.Leaf, []byte(`"value":"`)) + len(`"value":"`)
	if body.(*fsm.CutReceipt).Digest == nil || at < len(`"value":"`) {
		t.Fatal("the receipt states no digest")
	}
	p.Leaf[at] = "0123456789abcdef"[(bytes.IndexByte([]byte("0123456789abcdef"), p.Leaf[at])+1)%16]
	return proof.FormatProof(p.Leaf, p.Index, p.Path, p.Note)
}

// forgedFrame replaces the second signature of a command leaf by that of another key.
func forgedFrame(t *testing.T, leaf []byte) []byte {
	t.Helper()
	c, err := fsm.ParseFrame(leaf[1:])
	if err != nil {
		t.Fatal(err)
	}
	return append([]byte{fsm.LeafCommand}, alterCommand(t, c, func(e *envelope.Envelope) { e.Signatures[1].Sig[5] ^= 1 }).Frame()...)
}

// If no peer proves that a snapshot continues this node's history, it is refused but not
// reported as forged. It is accepted once a peer has the proof.
func TestUnprovenSnapshot(t *testing.T) {
	h, seen := honestHistory(t)
	x := newReceiver(t, h, seen)
	peers := x.host.(*testHost).snapshotHost
	x.setSnapshotHost(knownHistory{last: peers.lastSigned()})
	data := h.snapshot().bytes(t)
	if err := x.receive(t, 100, data); !errors.Is(err, snapshot.ErrUnproven) || len(x.refused) > 0 {
		t.Fatalf("%v, reported %v", err, x.refused)
	}
	x.setSnapshotHost(peers)
	if err := x.receive(t, 100, data); err != nil {
		t.Fatal(err)
	}
}

// Raft's index and configuration, which come with a snapshot, are checked too.
func TestForgedSnapshotMetadata(t *testing.T) {
	h, seen := honestHistory(t)
	data := h.snapshot().bytes(t)
	for _, tc := range []struct {
		name   string
		index  uint64
		server raft.Server
		want   bool
	}{
		{"a member", 100, raft.Server{ID: "node-b", Address: "node-b"}, true},
		{"an index that is applied", uint64(seen) - 1, raft.Server{ID: "node-b", Address: "node-b"}, false},
		{"a stranger", 100, raft.Server{ID: "node-x", Address: "node-x"}, false},
		{"a member elsewhere", 100, raft.Server{ID: "node-b", Address: "10.0.0.1:1"}, false},
	} {
		x := newReceiver(t, h, seen)
		x.index.Store(uint64(seen))
		if err := x.receive(t, tc.index, data, tc.server); (err == nil) != tc.want || (len(x.refused) == 0) != tc.want {
			t.Errorf("%s: %v, reported %v", tc.name, err, x.refused)
		}
	}
}

// A node that installed a snapshot, or started from its own, can prove its next snapshot
// with the evidence in that one.
func TestSnapshotOfSnapshot(t *testing.T) {
	h, seen := honestHistory(t)
	x := newReceiver(t, h, seen)
	if err := x.receive(t, 100, h.snapshot().bytes(t)); err != nil {
		t.Fatal(err)
	}
	x.restore(t)
	if x.journalComplete() {
		t.Fatal("the journal cannot be complete: the leaves before the image are missing")
	}
	if _, err := x.Snapshot(); err == nil {
		t.Fatal("a snapshot is taken without the journal")
	}
	target := x.gapTarget()
	if err := (&missingRecords{journal: x.journal}).fetch(&piecewise{whole: h.r.journal, calls: 1000, sent: map[string]int{}}, target); err != nil {
		t.Fatal(err)
	}
	if closed, err := x.closeGap(target); !closed || err != nil {
		t.Fatalf("close: %v, %v", closed, err)
	}
	if root, err := x.journal.Root(h.view().TreeSize()); err != nil || root != h.view().Root() {
		t.Fatalf("the leaves of the tail are not in the journal: %v", err)
	}
	second := &history{c: h.c, r: x.replica, at: h.at, logs: h.logs, note: h.note}
	x.setSnapshotHost(second)
	third := newReceiver(t, h, 0)
	if err := third.receive(t, 100, second.snapshot().bytes(t)); err != nil {
		t.Fatal(err)
	}
	third.restore(t)
	if third.view.Load().Digest() != h.view().Digest() {
		t.Error("the state is not the same")
	}
	// Both nodes continue alike, with the digest of the same frozen state in the same
	// receipt.
	for range 4 {
		result := h.cut()
		for _, r := range []*replica{x.replica, third.replica} {
			if got := r.Apply(h.logs[len(h.logs)-1]).(*fsm.Result); got.Refused || r.view.Load().Root() != h.view().Root() {
				t.Fatalf("entry %d: another root", result.Number)
			}
		}
	}
}

// A leader that sends a snapshot without end does not fill the disk. A snapshot that
// exceeds the space is refused and deleted, and the next one that fits is accepted.
func TestEndlessOffer(t *testing.T) {
	h, seen := honestHistory(t)
	x := newReceiver(t, h, seen)
	room := uint64(100_000)
	x.store.incoming.space = func() (uint64, error) { return room, nil }
	_, wire := raft.NewInmemTransport("")
	sink, err := x.store.Create(1, 99, 2, raft.Configuration{}, 1, wire)
	if err != nil {
		t.Fatal(err)
	}
	var written uint64
	for block := make([]byte, 4_096); err == nil && written <= 2*room; {
		var n int
		n, err = sink.Write(block)
		written += uint64(n)
	}
	info, statErr := os.Stat(x.store.incoming.path)
	if err == nil || statErr != nil || written > room || uint64(info.Size()) != written {
		t.Errorf("%d bytes written with room for %d: %v, %v", written, room, err, statErr)
	}
	if err := sink.Cancel(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(x.store.incoming.path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is still there: %v", err)
	}
	room = 1 << 30
	if err := x.receive(t, 100, h.snapshot().bytes(t)); err != nil {
		t.Errorf("an honest snapshot after that: %v", err)
	}
}
