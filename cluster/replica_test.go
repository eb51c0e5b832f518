package cluster

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/raft"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func openJournal(t *testing.T) *journal.Journal {
	t.Helper()
	j, err := journal.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	return j
}

func hashesOf(leaves ...[]byte) []tlog.Hash {
	var hashes []tlog.Hash
	for _, leaf := range leaves {
		hashes = append(hashes, tlog.RecordHash(leaf))
	}
	return hashes
}

// newTestReplica returns a replica without Raft.
func newTestReplica(t *testing.T, c *committee) *replica {
	t.Helper()
	r, err := newReplica(c.genesis, openJournal(t), newDiskWatch("", defaultDiskTimeout), newVerifier(), &testHost{t: t, snapshotHost: noSnapshotHost{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.digests.wait)
	return r
}

// testHost is the node around a replica in a test. A failure fails the test, unless
// onFail is set.
type testHost struct {
	snapshotHost
	t       *testing.T
	onFail  func(error)
	entries int // applied
}

func (h *testHost) entryApplied(*appliedEntry)     { h.entries++ }
func (h *testHost) membersChanged(*fsm.View) error { return nil }
func (h *testHost) stateReplaced(*fsm.View) error  { return nil }

func (h *testHost) ledgerAudited(err error) {
	if err != nil {
		h.t.Error(err)
	}
}

func (h *testHost) fail(err error) {
	if h.onFail == nil {
		h.t.Errorf("the replica failed: %v", err)
		return
	}
	h.onFail(err)
}

// setSnapshotHost replaces the source of the facts that snapshots need.
func (r *replica) setSnapshotHost(s snapshotHost) { r.host.(*testHost).snapshotHost = s }

// noSnapshotHost has no checkpoint and no peers.
type noSnapshotHost struct{}

func (noSnapshotHost) newestCheckpoint() cosign.FinalCheckpoint { return cosign.FinalCheckpoint{} }
func (noSnapshotHost) lastSigned() proof.Checkpoint             { return proof.Checkpoint{} }

func (noSnapshotHost) checkPlace(place) error { return nil }

func (noSnapshotHost) fetchProof(uint64, uint64, func(tlog.TreeProof) error) error {
	return errors.New("there is no peer")
}

func (noSnapshotHost) proveBase(snapshot.Base, cosign.FinalCheckpoint) (chain, evidence []byte, err error) {
	return proof.FormatChain(nil), nil, nil
}

// tick returns an entry with the clock statements of a majority.
func (c *committee) tick(view *fsm.View, cut bool) *fsm.Entry {
	at := time.Now().UnixMilli()
	e := &fsm.Entry{Number: view.Number() + 1, At: at, Cut: cut}
	for i := range 2 {
		s := fsm.ClockStatement{Node: uint8(i), At: at}
		message := fsm.ClockStatementMessage(view.Cluster(), view.Era(), view.Tick()+1, at, s.Rules)
		copy(s.Sig[:], ed25519.Sign(c.keys[i].node, message))
		e.ClockStatements = append(e.ClockStatements, s)
	}
	return e
}

// logData returns the data of a log entry with an encoded entry.
func logData(term uint64, entry []byte) []byte { return append(logPrefix(term), entry...) }

func command(index, term, built uint64, e *fsm.Entry) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: logData(built, e.Encode())}
}

// An entry that was built in another term than that of its log entry is dropped, because
// another entry has its number by then.
func TestLateEntryDropped(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	first := c.tick(r.view.Load(), false)
	late := &fsm.Entry{Number: 2, At: first.At, Commands: []*fsm.Command{c.deposit("late")}}
	second := &fsm.Entry{Number: 2, At: first.At, Commands: []*fsm.Command{c.deposit("in time")}}
	results := r.ApplyBatch([]*raft.Log{
		command(1, 3, 3, first),
		{Index: 2, Term: 3, Type: raft.LogConfiguration},
		command(3, 5, 3, late), // built in term 3, logged in term 5
		command(4, 5, 5, second),
	})
	if results[1] != nil || !errors.Is(results[2].(error), errStaleTerm) {
		t.Fatalf("results: %v", results)
	}
	for _, i := range []int{0, 3} {
		result, ok := results[i].(*fsm.Result)
		if !ok || result.Refused {
			t.Fatalf("result %d: %+v", i, results[i])
		}
	}
	v := r.view.Load()
	if v.Number() != 2 || len(v.Alarms()) != 0 || v.Commands() != 1 {
		t.Errorf("number %d, alarms %v, commands %d", v.Number(), v.Alarms(), v.Commands())
	}
	if r.index.Load() != 4 {
		t.Errorf("index %d, want 4", r.index.Load())
	}
}

// Data that no honest leader writes is recorded, and raises no alarm.
func TestForeignBytes(t *testing.T) {
	for _, data := range [][]byte{nil, {1, 2, 3}, logData(7, []byte("no entry"))} {
		c := newCommittee(t)
		r := newTestReplica(t, c)
		results := r.ApplyBatch([]*raft.Log{{Index: 1, Term: 7, Type: raft.LogCommand, Data: data}})
		result, ok := results[0].(*fsm.Result)
		if !ok || !result.Refused {
			t.Fatalf("%x: %+v", data, results[0])
		}
		if r.journal.Size() != 1 || len(r.view.Load().Alarms()) != 0 {
			t.Errorf("%x: %d leaves, alarms %v", data, r.journal.Size(), r.view.Load().Alarms())
		}
	}
}

// The leader's own entry is applied as it was parsed; any other one is parsed and
// verified. Both produce the same leaves.
func TestOwnEntries(t *testing.T) {
	c := newCommittee(t)
	leader, follower := newTestReplica(t, c), newTestReplica(t, c)
	first := c.tick(leader.view.Load(), false)
	e := &fsm.Entry{Number: 2, At: first.At, Commands: c.deposits("known", 50)}
	raw := e.Encode()
	leader.ownEntries.put(2, raw, e)
	logs := []*raft.Log{command(1, 2, 2, first), {Index: 2, Term: 2, Type: raft.LogCommand, Data: logData(2, raw)}}
	for _, r := range []*replica{leader, follower} {
		r.ApplyBatch(logs)
	}
	if leader.view.Load().Digest() != follower.view.Load().Digest() || leader.view.Load().Root() != follower.view.Load().Root() {
		t.Error("leader and follower differ")
	}
	if got := leader.view.Load().Commands(); got != 50 {
		t.Errorf("%d commands", got)
	}
	if len(leader.ownEntries.entries) != 0 {
		t.Error("the entry is kept after it was applied")
	}

	var k ownEntries
	k.put(2, raw, e)
	if k.take(3, raw) != nil || k.take(2, append(slices.Clone(raw), 0)) != nil {
		t.Error("other bytes, or another term, return the node's own entry")
	}
	for n := range uint64(3 * maxOwnEntries) {
		k.put(9, nil, &fsm.Entry{Number: n})
	}
	if len(k.entries) > maxOwnEntries {
		t.Errorf("%d entries are kept, want at most %d", len(k.entries), maxOwnEntries)
	}
}

// A failed write stops the replica for good: it applies and answers nothing afterwards.
func TestFailStop(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	var failed error
	host := r.host.(*testHost)
	host.onFail = func(err error) { failed = err }
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	first := c.tick(r.view.Load(), false)
	results := r.ApplyBatch([]*raft.Log{command(1, 2, 2, first), command(2, 2, 2, first)})
	for i, result := range results {
		if err, ok := result.(error); !ok || !errors.Is(err, errStopped) {
			t.Errorf("result %d: %v", i, result)
		}
	}
	if failed == nil || host.entries != 0 || r.view.Load().Number() != 0 {
		t.Errorf("fatal %v, answered %d, number %d", failed, host.entries, r.view.Load().Number())
	}
}

// Replaying the log over a journal that already has its results changes nothing.
func TestReplay(t *testing.T) {
	c := newCommittee(t)
	r := newTestReplica(t, c)
	var logs []*raft.Log
	apply := func(e *fsm.Entry) {
		l := command(uint64(len(logs)+1), 2, 2, e)
		logs = append(logs, l)
		r.ApplyBatch([]*raft.Log{l})
	}
	apply(c.tick(r.view.Load(), false))
	cmd := c.deposit("replayed")
	apply(&fsm.Entry{Number: 2, At: time.Now().UnixMilli(), Commands: []*fsm.Command{cmd, c.deposit("too")}})
	apply(c.tick(r.view.Load(), true))
	again, err := newReplica(c.genesis, r.journal, r.disk, newVerifier(), r.host)
	if err != nil {
		t.Fatal(err)
	}
	size := r.journal.Size()
	again.ApplyBatch(logs)
	again.digests.wait()
	if r.journal.Size() != size || again.view.Load().Digest() != r.view.Load().Digest() {
		t.Errorf("journal of %d leaves, was %d", r.journal.Size(), size)
	}
	ordinals, err := r.journal.Get(commandKey(cmd.Identity()))
	if err != nil || !slices.Equal(ordinals, []uint64{0}) {
		t.Errorf("the index returned %v, %v", ordinals, err)
	}
}

// While the journal has a gap, nothing is written to it. The results of new entries wait
// in memory up to a limit, and are fetched from peers beyond it.
func TestGap(t *testing.T) {
	c := newCommittee(t)
	source := newTestReplica(t, c)
	source.ApplyBatch([]*raft.Log{command(1, 2, 2, c.tick(source.view.Load(), false))})
	var image bytes.Buffer
	if err := source.view.Load().WriteSnapshot(&image, source.view.Load().Digest()); err != nil {
		t.Fatal(err)
	}
	machine, _, err := fsm.ReadSnapshot(c.genesis, &image)
	if err != nil {
		t.Fatal(err)
	}
	r := newTestReplica(t, c)
	if err := r.install(&restoredState{machine: machine, gap: &journalGap{target: machine.View()}}); err != nil {
		t.Fatal(err)
	}
	target := r.gapTarget()
	if target == nil || r.journalComplete() {
		t.Fatal("there is no gap")
	}
	logs := []*raft.Log{command(2, 2, 2, &fsm.Entry{Number: 2, At: time.Now().UnixMilli(), Commands: c.deposits("held", 3)})}
	source.ApplyBatch(logs)
	r.ApplyBatch(logs)
	if r.journal.Size() != 0 || r.gapTarget() != target || len(r.gap.held) != 1 {
		t.Fatalf("journal of %d leaves, %d results held", r.journal.Size(), len(r.gap.held))
	}
	// The leaves up to the gap's target come from another replica.
	err = source.journal.Leaves(0, target.TreeSize(), func(i uint64, leaf []byte) error {
		return r.journal.Append(i, [][]byte{leaf}, hashesOf(leaf))
	})
	if err != nil {
		t.Fatal(err)
	}
	if closed, err := r.closeGap(target); !closed || err != nil {
		t.Fatalf("close: %v, %v", closed, err)
	}
	if root, err := r.journal.Root(r.view.Load().TreeSize()); err != nil || root != source.view.Load().Root() {
		t.Errorf("root %v, %v", root, err)
	}

	g := &journalGap{target: target}
	big := &fsm.Result{Leaves: [][]byte{make([]byte, maxHeldBytes)}}
	small := &fsm.Result{Leaves: [][]byte{make([]byte, 1)}}
	g.add(big, source.view.Load)
	g.add(small, source.view.Load)
	if g.target == target || len(g.held) != 0 || g.bytes != 0 {
		t.Errorf("beyond the bound %d results are held", len(g.held))
	}
}
