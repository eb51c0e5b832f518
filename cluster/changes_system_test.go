//go:build system

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A follower that was away while the committee changed receives a snapshot with the
// policy chain from genesis on. It accepts the snapshot and uses the chain to verify
// receipts from before and after the change.
func TestSystemSnapshotAcrossReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5, smallSnapshots).startAll()
		leader := c.leader()
		first := c.must(leader, c.deposit("first"))[0].Outcome
		away := c.other(leader)
		gone := 0
		for gone == leader || gone == away {
			gone++
		}
		has := c.members[away].raft.Load().LastIndex()
		c.stop(away)
		fresh, cmd := c.addReplacement(c.name(gone))
		c.start(fresh)
		old := c.members[gone]
		c.must(leader, cmd)
		if removed, ok := errors.AsType[*RemovedError](old.exit(t)); !ok || removed.By != c.name(fresh) {
			t.Fatal("the old node does not report that it was replaced")
		}
		c.members[gone] = nil
		c.checkPolicyChain(c.leader(), 1)
		n := 0
		c.eventually("the chain goes into the snapshots", func() error {
			n++
			c.awaitSnapshot(c.leader(), fmt.Sprint("more ", n))
			for i, m := range c.members { // each of them may lead later
				if m == nil {
					continue
				}
				if c.chainOf(i) != 1 {
					return fmt.Errorf("it is not in that of %s", m.Name())
				}
				first, err := m.raftStore.FirstIndex()
				if err != nil {
					return err
				}
				if first <= has+1 {
					return fmt.Errorf("%s does not need one for the follower", m.Name())
				}
			}
			return nil
		})
		last := c.must(c.leader(), c.deposit("last"))[0].Outcome
		c.start(away)
		c.awaitReady(away)
		c.awaitAgreement()
		c.checkPolicyChain(away, 1, first.Leaf, last.Leaf)
	})
}

// Every forgery of a leader is refused before Raft accepts it as the newest snapshot. The
// state stays unchanged, the forged file is kept, and an honest snapshot is accepted
// afterwards.
func TestSystemForgedSnapshots(t *testing.T) {
	h, seen := honestHistory(t)
	c, honest := h.c, h.snapshot()
	if honest.Base.Leaf == 0 || honest.State.TreeSize() <= h.note.Size {
		t.Fatal("the honest snapshot has no image, or no tail behind its checkpoint")
	}
	// invented is a history in which the leader did as it liked after the last entry that
	// the follower has.
	invented := func(commands ...*fsm.Command) *history {
		f := h.fork(t, seen)
		f.commands(commands...)
		f.cutUntilDigest()
		return f
	}
	richer := invented(c.deposit("made up"))
	single := fsm.SubmitReading{Header: c.single("sunny", "0"), Market: "energy", Meter: "m-1", Register: 1, MeasuredAt: 1}
	nonce := invented(c.command(single, "submit_reading", "sunny"))
	_, join := c.addReplacement("node-a")
	member := invented(join)
	under := func(f *history, nodes ...int) completeFile {
		f.cosign(nodes...)
		return f.snapshot()
	}
	with := func(change func(s *completeFile)) completeFile {
		s := honest
		change(&s)
		return s
	}
	image := func(f *history) completeFile {
		f.cosign(0, 1)
		f.r.bases.promote(f.note.Size)
		return with(func(s *completeFile) {
			s.Base.View, s.Base.Digest = f.r.bases.proven.View, f.r.bases.proven.Digest
		})
	}
	end := honest.State.TreeSize()
	// reordered has other entries after the frozen state.
	reordered := h.fork(t, int(honest.Base.View.Number()))
	reordered.commands(c.deposit("instead"))
	reordered.cutUntilDigest()
	reordered.cosign(0, 1)
	late := h.fork(t, len(h.logs)-1) // without the entries after the checkpoint
	early := h.fork(t, int(honest.Base.View.Number())+1)
	stale := h.fork(t, seen-1)
	for _, tc := range []struct {
		name string
		file completeFile
		part snapshot.Part
	}{
		{"a balance", image(richer), snapshot.PartImage},
		{"a nonce", image(nonce), snapshot.PartImage},
		{"a member", image(member), snapshot.PartImage},
		{"everything, cosigned by the leader alone", under(richer, 2), snapshot.PartEvidence},
		{"everything, without cosignatures", under(nonce), snapshot.PartEvidence},
		{"everything, cosigned by all, but not what this node has applied", under(h.unrelated(t), 0, 1, 2), snapshot.PartHistory},
		{"a digest", with(func(s *completeFile) { s.Evidence = alteredDigest(t, s.Evidence) }), snapshot.PartEvidence},
		{"a receipt that states no digest", with(func(s *completeFile) { s.Evidence = h.receipt(honest.Base.Leaf - 2) }), snapshot.PartEvidence},
		{"no evidence", with(func(s *completeFile) { s.Evidence = nil }), snapshot.PartEvidence},
		{"a policy chain", with(func(s *completeFile) {
			s.Chain = proof.FormatChain([]proof.Step{{Decided: h.receipt(1), Effective: h.receipt(2)}})
		}), snapshot.PartChain},
		{"a tail that lacks its last entry", editLeaves(honest, func(i uint64, leaf []byte) []byte {
			if i >= late.view().TreeSize() {
				return nil
			}
			return leaf
		}), snapshot.PartTail},
		{"a tail that ends before the checkpoint", with(func(s *completeFile) { s.State = early.view() }), snapshot.PartHistory},
		{"a tail with other entries than the checkpoint's", with(func(s *completeFile) {
			s.State, s.leaves = reordered.view(), reordered.r.journal.Leaves
		}), snapshot.PartTail},
		{"a tail with an altered command", editLeaves(honest, func(i uint64, leaf []byte) []byte {
			if i == end-1 {
				leaf = bytes.Replace(leaf, []byte(`"1000"`), []byte(`"9000"`), 1)
			}
			return leaf
		}), snapshot.PartTail},
		{"a tail with a forged command", editLeaves(honest, func(_ uint64, leaf []byte) []byte {
			if leaf[0] == fsm.LeafCommand {
				return forgedFrame(t, leaf) // the receipts are unchanged, but the signature is invalid
			}
			return leaf
		}), snapshot.PartTail},
		{"a stale one", stale.snapshot(), snapshot.PartHistory},
	} {
		t.Run(tc.name, func(t *testing.T) {
			x := newReceiver(t, h, seen)
			before := x.view.Load()
			err := x.receive(t, 100, tc.file.bytes(t))
			x.checkRefused(t, err, tc.part)
			if now := x.view.Load(); now != before {
				t.Errorf("the state has changed to entry %d", now.Number())
			}
			if err := x.receive(t, 100, honest.bytes(t)); err != nil {
				t.Fatalf("the honest snapshot afterwards: %v", err)
			}
			x.restore(t)
			if got := x.view.Load(); got.Root() != h.view().Root() || got.Digest() != h.view().Digest() {
				t.Error("the state is not the honest one")
			}
		})
	}
}

// A node does not start with a flipped bit in its member list.
func TestSystemDamagedMembers(t *testing.T) {
	c := newCommittee(t)
	r := c.memberList()
	path := filepath.Join(t.TempDir(), "members.json")
	whole, err := membersFile{Entry: 7, Members: r.members}.encode()
	if err != nil {
		t.Fatal(err)
	}
	open := func(data []byte) (*memberList, error) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return openMemberList(path, c.genesis.Nodes[0], c.genesis, nil)
	}
	if got, err := open(whole); err != nil || got.entry != 7 || len(got.members) != 3 || got.members[2].Until != fsm.NoEnd {
		t.Fatal(got, err)
	}
	for i := range 8 * len(whole) {
		altered := bytes.Clone(whole)
		altered[i/8] ^= 1 << (i % 8)
		if _, err := parseMembersFile(altered); err == nil {
			t.Fatalf("with bit %d flipped it is read:\n%s", i, altered)
		}
	}
	whole[len(whole)/2] ^= 1
	if _, err := open(whole); err == nil || !strings.Contains(err.Error(), "is corrupt") {
		t.Errorf("a damaged file is opened: %v", err)
	}
}

// A node that was away receives entries before checkpoints. If the others are lost in that moment, its checkpoint is older
// than all cuts in its state, or it has none. The log has the cosignatures of a newer one.
func TestSystemStartWithOldCheckpoint(t *testing.T) {
	for _, missing := range []bool{false, true} {
		t.Run(fmt.Sprint("missing ", missing), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 3, calmRaft).startAll()
				c.must(0, c.deposit("first"))
				c.awaitFinal(0, 1)
				old := c.members[0].Checkpoint()
				c.awaitAgreement() // a checkpoint can arrive before the entry that marks its cut
				cut := c.members[0].View().Cut()
				deposits := uint64(1)
				for known := true; known; _, known = c.members[0].View().CutNumbered(cut.Number) {
					deposits++
					c.must(0, c.deposit(fmt.Sprint(deposits)))
					sleepInBubble(cutEvery)
				}
				if final := c.members[0].View().Final(); cut.Number == 0 || final.Number <= cut.Number {
					t.Fatalf("the old checkpoint is of cut %d, and the log has the cosignatures of cut %d", cut.Number, final.Number)
				}
				for i := range 3 {
					c.stop(i)
				}
				path := dataDir(c.nodeDir(0)).checkpoint()
				err := os.WriteFile(path, old, 0o600)
				if missing {
					err = os.Remove(path)
				}
				if err != nil {
					t.Fatal(err)
				}
				c.recover(0)
				for i := 3; i < 6; i++ {
					c.start(i)
				}
				c.awaitReady(3)
				if got := c.balance(3); got != deposits*1_000 {
					t.Errorf("the payer has %d after %d deposits", got, deposits)
				}
			})
		})
	}
}

// All nodes of genesis are replaced, one after the other. The leader is then not in
// genesis, so a new node has to be given a current member.
func TestSystemReplaceEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		first := c.must(c.leader(), c.deposit("first"))
		for old := range 3 {
			leader := c.leader()
			var peers []int
			for i := 3; i < len(c.members); i++ {
				peers = append(peers, i)
			}
			fresh, cmd := c.addReplacement(c.name(old), peers...)
			c.start(fresh)
			node := c.members[old]
			c.must(leader, cmd)
			if removed, ok := errors.AsType[*RemovedError](node.exit(t)); !ok || removed.By != c.name(fresh) {
				t.Fatalf("node %d was not replaced", old)
			}
			c.members[old] = nil
			c.awaitReady(fresh)
		}
		c.awaitVoters(3, 4, 5)
		last := c.must(c.leader(), c.deposit("last"))
		c.awaitAgreement()
		for i := 3; i < 6; i++ {
			c.checkProof(i, first[0].Outcome.Leaf)
			c.checkProof(i, last[0].Outcome.Leaf)
			c.checkPolicyChain(i, 3, first[0].Outcome.Leaf, last[0].Outcome.Leaf)
		}
		// All nodes start again together, and know each other only from their directories.
		for i := 3; i < 6; i++ {
			c.stop(i)
		}
		for i := 3; i < 6; i++ {
			c.start(i)
		}
		for i := 3; i < 6; i++ {
			c.awaitReady(i)
		}
		c.must(4, c.deposit("and again"))
		c.awaitAgreement()
		dir := c.members[3].dir.journal()
		c.stop(3)
		report, err := audit.Run(t.Context(), audit.Config{Genesis: c.genesis, Dir: dir})
		if err != nil || !report.Clean() || len(report.Cosigners) < 2 || slices.Contains(report.Cosigners, c.name(0)) {
			t.Errorf("the audit of it all: %v, %+v", err, report)
		}
	})
}

// A committee grows from three to seven and shrinks to three again. Its leader leaves each time, and f changes each time.
func TestSystemGrowAndShrink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.must(c.leader(), c.deposits("first", 20)...)
		end := c.load(0)
		_, cmd := c.grow(1)
		c.must(c.leader(), cmd)
		c.awaitVoters(0, 1, 2, 3, 4)
		w := end()
		c.awaitReady(4)
		c.awaitAgreement()
		c.checkBalance(4, 20_000, w)
		c.checkCommittee(4)

		// These nodes check signatures under entries from the time in which nobody did.
		_, cmd = c.grow(2, 3, 4)
		c.must(c.leader(), cmd)
		c.checkCommittee(5)

		for _, after := range []struct{ faulty, k int }{{1, 4}, {0, 2}} {
			leader := c.leader()
			other := slices.DeleteFunc(c.runningNodes(), func(i int) bool { return i == leader })[1]
			c.must(leader, c.shrinkCommand(uint32(after.faulty), leader, other))
			c.awaitRemoved(leader, other)
			c.checkCommittee(after.k)
		}
	})
}

// Another size waits for every node that stays, and can be cancelled meanwhile.
func TestSystemShrinkingWaitsForAllThatStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 5).startAll()
		leader := c.leader()
		others := slices.DeleteFunc(c.runningNodes(), func(i int) bool { return i == leader })
		c.kill(others[2])
		c.must(leader, c.shrinkCommand(0, others[0], others[1]))
		for i := range 3 {
			c.checkProof(leader, c.must(leader, c.deposit(fmt.Sprint("pending ", i)))[0].Outcome.Leaf)
		}
		c.must(leader, c.cancelCommand(c.name(others[0])))
		c.start(others[2])
		c.checkCommittee(4)
	})
}
