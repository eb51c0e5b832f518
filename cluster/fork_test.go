package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A forkCase splits a committee. Node 0 keeps the original history, and the other nodes were restored or off.
type forkCase struct {
	restored, off    []int
	original, second int  // deposits
	snapshots        bool // in both histories
	crash            bool // of the second history, before node 0 returns
}

// extend starts some nodes, and makes deposits final on them.
func (c *committee) extend(nodes []int, prefix string, deposits int, snapshots bool) {
	for _, i := range nodes {
		c.start(i)
	}
	for _, i := range nodes {
		c.awaitReady(i)
	}
	last := c.must(nodes[0], c.deposits(prefix, deposits)...)[deposits-1]
	for _, i := range nodes {
		c.awaitFinal(i, last.Outcome.Leaf+1)
		if !snapshots {
			continue
		}
		if err := c.members[i].raft.Load().Snapshot().Error(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// split leaves the second history running, and returns the checkpoint of the original one.
func (f forkCase) split(c *committee) proof.Checkpoint {
	first, second := append([]int{0}, f.restored...), slices.Concat(f.restored, f.off)
	c.extend(append([]int{0}, second...), "shared", 1, false)
	for i := range c.members {
		c.kill(i)
	}
	var restores []func()
	for _, i := range f.restored {
		restores = append(restores, c.saveDir(i))
	}
	c.extend(first, "original", f.original, f.snapshots)
	published := c.members[0].finality.published
	for _, i := range first {
		c.kill(i)
	}
	for _, restore := range restores {
		restore()
	}
	sleepInBubble(2 * time.Second)
	c.extend(second, "second", f.second, f.snapshots)
	if f.crash {
		for _, i := range second {
			c.kill(i)
		}
		for _, i := range second {
			c.start(i)
		}
	}
	return published.Newest().Checkpoint
}

// checkEndsForGood waits for the end of a restored node, and checks that it does not open again.
func (c *committee) checkEndsForGood(i int) {
	c.t.Helper()
	m := c.members[i]
	c.setMember(i, nil)
	ended := m.exit(c.t)
	_, opened := New(c.config(i))
	for _, err := range []error{ended, opened} {
		if err == nil || !strings.Contains(err.Error(), "old copy") || !strings.Contains(err.Error(), c.name(0)) {
			c.t.Fatalf("the restored node: %v", err)
		}
	}
}

func TestForkHaltsCommittee(t *testing.T) {
	for name, f := range map[string]forkCase{
		"longer":                 {restored: []int{1}, off: []int{2}, original: 1, second: 30},
		"shorter":                {restored: []int{1}, off: []int{2}, original: 30, second: 1},
		"as long":                {restored: []int{1}, off: []int{2}, original: 1, second: 1},
		"longer after a crash":   {restored: []int{1}, off: []int{2}, original: 1, second: 30, crash: true},
		"shorter after a crash":  {restored: []int{1}, off: []int{2}, original: 30, second: 1, crash: true},
		"longer with snapshots":  {restored: []int{1}, off: []int{2}, original: 1, second: 30, snapshots: true},
		"shorter with snapshots": {restored: []int{1}, off: []int{2}, original: 30, second: 1, snapshots: true},
		"five nodes":             {restored: []int{1, 2, 3}, off: []int{4}, original: 1, second: 30},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, f.run) })
	}
}

func (f forkCase) run(t *testing.T) {
	c := newCommitteeInMemory(t, 1+len(f.restored)+len(f.off))
	original := f.split(c)
	c.start(0)
	for _, i := range f.restored {
		c.checkEndsForGood(i)
	}
	check := func(i int) {
		sleepInBubble(10 * time.Second)
		m := c.members[i]
		fork := m.finality.fork.Load()
		if fork == nil || len(fork.Restored) != len(f.restored) || !slices.Equal(fork.Keepers, []string{c.name(0)}) {
			t.Fatalf("node %d has the fork %+v", i, fork)
		}
		if role := m.Status().Role; role != RoleStopped {
			t.Errorf("node %d is a %s", i, role)
		}
		if root, err := m.journal.Root(original.Size); i == 0 && root != original.Root {
			t.Errorf("the original history is lost: %v", err)
		}
		c.kill(i)
	}
	remaining := append([]int{0}, f.off...)
	for _, i := range remaining {
		check(i)
	}
	for _, i := range remaining { // each alone
		c.start(i)
		check(i)
	}
}

// A signature is enough to stop the restored node. A peer of an older release shows no more.
func TestSignatureOnAnotherRootStopsNode(t *testing.T) {
	for _, crash := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCommitteeInMemory(t, 3).startAll()
			size := c.must(0, c.deposits("some", 3)...)[0].Outcome.Leaf
			c.awaitFinal(1, size+1)
			sleepInBubble(time.Second)
			if crash {
				c.kill(1)
			} else {
				c.stop(1)
			}
			sleepInBubble(30 * time.Second) // no later header has its signature
			cp := proof.Checkpoint{Origin: c.genesis.Origin(), Size: size, Root: tlog.Hash{1}}
			known := c.members[0].finality.signatures
			known.mu.Lock()
			delete(known.of, c.name(1))
			known.mu.Unlock()
			known.recordAll(cosign.ValidCosignatures(c.memberList().policyAt, c.note(cp, 1)))
			c.start(1)
			c.checkEndsForGood(1)
		})
	}
}

func TestStoredCheckpointSuppliesSignatures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.awaitFinal(0, c.must(0, c.deposit("one"))[0].Outcome.Leaf+1)
		c.stop(0)
		c.remove(0, "signatures.json")
		n := c.open(0)
		defer func() { _ = n.Close() }()
		final := n.finality.published.Newest()
		if got := n.finality.signatures.get(final.Cosigners[1]).Size; got != final.Size {
			t.Errorf("the signature is for %d of %d leaves", got, final.Size)
		}
	})
}

func TestInventedForkIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		n := c.members[0]
		final := func(reference string) cosign.FinalCheckpoint {
			c.awaitFinal(0, c.must(0, c.deposit(reference))[0].Outcome.Leaf+1)
			return n.finality.published.Newest()
		}
		first, second := final("first"), final("second")
		path, err := n.journal.ProveTree(second.Size, first.Size)
		if err != nil {
			t.Fatal(err)
		}
		other := proof.Checkpoint{Origin: first.Origin, Size: first.Size, Root: tlog.Hash{1}}
		claim := func(shorter []byte, root tlog.Hash) *cosign.ForkProof {
			return &cosign.ForkProof{Shorter: string(shorter), Longer: string(second.Note), Root: root, Path: path}
		}
		for name, report := range map[string]historyReport{
			"an older checkpoint":  {Final: first.Note},
			"a note of one node":   {Final: c.note(other, 1)},
			"an empty proof":       {Fork: &cosign.ForkProof{}},
			"one history":          {Fork: claim(first.Note, first.Root)},
			"a root without proof": {Fork: claim(first.Note, other.Root)},
			"a proof of one node":  {Fork: claim(c.note(other, 1), first.Root)},
		} {
			n.compareHistory(t.Context(), report)
			if n.finality.hasForked() {
				t.Fatalf("%s counts as a fork", name)
			}
		}
		valid := claim(c.note(other, 1, 2), first.Root)
		if _, err := valid.Verify("another era", n.members.policyAt); err == nil || n.finality.verifyFork(valid) == nil {
			t.Errorf("a proof must count in its own era alone: %v", err)
		}
	})
}

// After a crash, a node replays early to compare itself with one that was off. Both continue without the third.
func TestEarlyReplayAppliesEachEntryOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3)
		for round, nodes := range [][]int{{0, 1, 2}, {0, 1}, {0, 2}, {1, 2}, {0, 1}} {
			c.extend(nodes, fmt.Sprint(round), 3, round == 2)
			for _, i := range nodes {
				c.kill(i)
			}
		}
		c.startAll().awaitAgreement()
		if got := c.members[0].View().Commands(); got != 15 || len(c.members[0].RefusedEntries()) > 0 {
			t.Errorf("%d commands, refused: %v", got, c.members[0].RefusedEntries())
		}
	})
}

// Node 0 was cut off and never restarted, and the restored node is off again. The other two have equal terms in some runs.
func TestTwoHistoriesAreNeverMixed(t *testing.T) {
	for name, deposits := range map[string]int{"with final deposits": 10, "with ticks alone": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCommitteeInMemory(t, 3)
				c.splitWithoutRestart(deposits)
				sizes := func() [2]uint64 { return [2]uint64{c.members[0].journal.Size(), c.members[2].journal.Size()} }
				before := sizes()
				c.net.heal()
				sleepInBubble(30 * time.Second)
				if sizes() != before {
					t.Errorf("the journals have grown from %v to %v", before, sizes())
				}
				original, second := c.members[0].Status(), c.members[2].Status()
				report := fmt.Sprint(original.Fork, second.Fork)
				if !strings.Contains(report, "node-b ran from an old copy") || !strings.Contains(report, "original history is on node-a") {
					t.Errorf("the nodes report: %s", report)
				}
				if original.Health(c.members[0].View()).Count().Commits {
					t.Error("the committee seems to commit")
				}
			})
		})
	}
}

// splitWithoutRestart leaves nodes 0 and 2 running, apart and with different histories.
func (c *committee) splitWithoutRestart(deposits int) {
	c.extend([]int{0, 1, 2}, "shared", 1, false)
	for i := range c.members {
		c.kill(i)
	}
	restore := c.saveDir(1)
	c.extend([]int{0, 1}, "original", 3, false)
	c.kill(1)
	restore()
	for other := range c.members {
		c.net.block(0, other, wallRejects)
		c.net.block(other, 0, wallRejects)
	}
	sleepInBubble(2 * time.Second)
	if deposits > 0 {
		c.extend([]int{1, 2}, "second", deposits, false)
	} else {
		c.start(1)
		c.start(2)
	}
	sleepInBubble(10 * time.Second)
	c.kill(1)
	sleepInBubble(5 * time.Second)
}
