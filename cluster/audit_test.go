package cluster

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/journal"
)

// sliceSource is a journal in memory, without the tree's hashes.
type sliceSource [][]byte

func (s sliceSource) Size() uint64 { return uint64(len(s)) }

func (s sliceSource) Leaves(from, to uint64, fn func(i uint64, leaf []byte) error) error {
	for i := from; i < to; i++ {
		if err := fn(i, s[i]); err != nil {
			return err
		}
	}
	return nil
}

// auditedJournal is the journal of a committee after some work. All nodes are stopped.
type auditedJournal struct {
	*committee
	dir    string // of the journal
	note   []byte
	leaves sliceSource
	digest [32]byte
}

func newAudited(t *testing.T) *auditedJournal {
	c := startOnLoopback(t)
	answers := c.must(0, c.deposits("audited", 30)...)
	c.must(1, c.deposits("audited too", 3)...)
	c.awaitFinal(0, answers[29].Outcome.Receipts[0]+1)
	c.awaitAgreement()
	a := &auditedJournal{committee: c, dir: c.members[0].dir.journal(), note: minimalNote(c.members[0].Checkpoint(), c.genesis.Policy().K)}
	c.stop(1)
	c.stop(2)
	m := c.members[0]
	view := m.View() // the node may still apply a tick
	a.digest = view.Digest()
	err := m.journal.Leaves(0, view.TreeSize(), func(_ uint64, leaf []byte) error {
		a.leaves = append(a.leaves, bytes.Clone(leaf))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	c.stop(0)
	return a
}

// minimalNote removes the cosignatures that a note does not need, so that no byte of the
// rest may change. It also removes lines of unknown keys, which verifiers of signed notes
// must ignore.
func minimalNote(note []byte, k int) []byte {
	text, signatures, _ := bytes.Cut(note, []byte("\n\n"))
	lines := bytes.SplitAfter(signatures, []byte("\n"))
	kept := bytes.Join(lines[:min(1+k, len(lines))], nil)
	return slices.Concat(text, []byte("\n\n"), kept)
}

// findLeaf returns the first leaf for which ask returns true.
func (a *auditedJournal) findLeaf(what string, ask func(leaf []byte) bool) uint64 {
	a.t.Helper()
	for i, leaf := range a.leaves {
		if ask(leaf) {
			return uint64(i)
		}
	}
	a.t.Fatalf("the journal holds no %s", what)
	return 0
}

func isReceipt(kind string) func([]byte) bool {
	return func(leaf []byte) bool { return bytes.HasPrefix(leaf, []byte(`{"kind":"`+kind+`"`)) }
}

// treeOf lists the files of a directory with sizes and times.
func treeOf(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		b.WriteString(path + " " + info.ModTime().String() + " " + number(uint64(info.Size())) + "\n")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// An entry that all nodes refused is replayed from the single leaf that records it.
func TestAuditRefusedEntry(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	dir := t.TempDir()
	j, err := journal.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	r.journal = j
	apply := func(index uint64, data []byte) {
		r.ApplyBatch([]*raft.Log{{Index: index, Term: 1, Data: logData(1, data)}})
	}
	apply(1, c.tick(r.view.Load(), false).Encode())
	apply(2, []byte("nonsense"))
	apply(3, c.tick(r.view.Load(), true).Encode())
	want := r.view.Load()
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	report, err := audit.Run(t.Context(), audit.Config{Genesis: c.genesis, Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	if !report.Clean() || report.Refused != 1 || len(report.Alarms) != 0 || report.Digest != want.Digest() {
		t.Errorf("%v, refused %d, alarms %v", report.FirstMismatch, report.Refused, report.Alarms)
	}
}

// An audit that continues reads only the new leaves, and has the result of a whole one.
func TestAuditContinues(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	var notes [][]byte
	for round := range 3 {
		h.commands(h.c.deposits(fmt.Sprint("round ", round), 4)...)
		h.cutUntilDigest()
		h.cosign(0, 1)
		notes = append(notes, h.note.Note)
	}
	h.commands(h.c.deposit("behind the checkpoint"))
	var leaves sliceSource
	_ = h.r.journal.Leaves(0, h.r.journal.Size(), func(_ uint64, leaf []byte) error { leaves = append(leaves, bytes.Clone(leaf)); return nil })
	path := filepath.Join(t.TempDir(), "state")
	run := func(from sliceSource, note []byte) (audit.Report, error) {
		var saved bytes.Buffer
		r, err := audit.Run(t.Context(), audit.Config{Genesis: h.c.genesis, Source: from, Checkpoint: note, Resume: path, Save: &saved})
		if err == nil && r.Clean() {
			err = os.WriteFile(path, saved.Bytes(), 0o600)
		}
		return r, err
	}
	first, err := run(leaves, notes[0])
	if err != nil || !first.Clean() || first.Resumed != 0 {
		t.Fatalf("%+v, %v", first, err)
	}
	newer := slices.Clone(leaves)
	clear(newer[:first.Checkpoint.Size])
	forged := slices.Clone(newer)
	forged[first.Checkpoint.Size+2] = bytes.Replace(forged[first.Checkpoint.Size+2], []byte("round 1"), []byte("round 7"), 1)
	if r, err := run(forged, notes[2]); err != nil || r.Clean() {
		t.Errorf("a forged new leaf: %+v, %v", r, err)
	}
	fork := h.fork(t, 1)
	fork.commands(h.c.deposits("another history", 40)...)
	fork.cutUntilDigest()
	fork.cosign(0, 1)
	if r, err := run(leaves, fork.note.Note); err != nil || r.Clean() {
		t.Errorf("the checkpoint of another history: %+v, %v", r, err)
	}
	for _, resumed := range []uint64{first.Checkpoint.Size, uint64(len(leaves)) - 3} {
		next, err := run(newer, notes[2])
		if err != nil || next.Resumed != resumed {
			t.Fatalf("continued at %d, want %d: %v", next.Resumed, resumed, err)
		}
		next.Resumed, next.Checkpoint = 0, first.Checkpoint
		if !reflect.DeepEqual(next, first) {
			t.Errorf("continued: %+v\nwhole: %+v", next, first)
		}
	}
	if _, err := run(leaves, notes[1]); err == nil || !strings.Contains(err.Error(), "audit a node that is up to date") {
		t.Errorf("an older checkpoint: %v", err)
	}
	whole, _ := os.ReadFile(path)
	for want, content := range map[string][]byte{
		"is corrupt": whole[:len(whole)-1], "is not the saved state": []byte("my notes"), "newer": bytes.Replace(whole, []byte("audit 1"), []byte("audit 3"), 1),
	} {
		_ = os.WriteFile(path, content, 0o600)
		if _, err := run(leaves, notes[2]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// The result at any cut lets a later audit continue, and it then reports the same as one from the genesis.
func TestAuditContinuesAtACut(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	for round := range 3 {
		h.commands(h.c.deposits(fmt.Sprint("tranche ", round), 2)...)
		h.cutUntilDigest()
	}
	h.cosign(0, 1)
	var leaves sliceSource
	_ = h.r.journal.Leaves(0, h.r.journal.Size(), func(_ uint64, leaf []byte) error { leaves = append(leaves, bytes.Clone(leaf)); return nil })
	config := audit.Config{Genesis: h.c.genesis, Source: leaves, Checkpoint: h.note.Note}
	saving := config
	states := map[uint64]*bytes.Buffer{}
	saving.OnCut = func(size uint64, root tlog.Hash, save func(io.Writer) error) error {
		if want, err := h.r.journal.Root(size); err != nil || root != want {
			t.Errorf("the root of %d leaves is %s, want %s: %v", size, root, want, err)
		}
		states[size] = new(bytes.Buffer)
		return save(states[size])
	}
	whole, err := audit.Run(t.Context(), saving)
	if err != nil || !whole.Clean() || len(states) < 2 {
		t.Fatalf("%d states of %+v: %v", len(states), whole, err)
	}
	config.Resume = filepath.Join(t.TempDir(), "state")
	for size, state := range states {
		if err := os.WriteFile(config.Resume, state.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		continued, err := audit.Run(t.Context(), config)
		if err != nil || !continued.Clean() || continued.Resumed != size || continued.Digest != whole.Digest {
			t.Errorf("from leaf %d: %+v, %v", size, continued, err)
		}
	}
}
