package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// lostCommittee returns a stopped committee whose journal has a proven base, so that a check keeps two images.
func lostCommittee(t *testing.T) *committee {
	t.Helper()
	c := newCommitteeInMemory(t, 3).startAll()
	for _, deposit := range c.deposits("before", 8) {
		c.awaitFinal(0, c.must(0, deposit)[0].Outcome.Leaf+1)
	}
	c.awaitAgreement()
	for i := range 3 {
		c.stop(i)
	}
	return c
}

func (c *committee) checkStore(i int) CheckStore {
	return CheckStore{Dir: c.nodeDir(i), Secret: [32]byte(c.keys[i].node.Seed())}
}

func (c *committee) prepareNode(i int, s Start) *CheckedStart {
	c.t.Helper()
	checked, err := c.checkStore(i).PrepareNode(c.t.Context(), c.genesis, s, noProgress)
	mustSucceed(c.t, err)
	return checked
}

func wantUnusable(t *testing.T, err error, reason string) {
	t.Helper()
	if _, ok := errors.AsType[*UnusableCheckError](err); !ok || !strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want an unusable check: %s", err, reason)
	}
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	mustSucceed(t, err)
	return data
}

// Nodes that begin with their check get the same files as one that replays, and form a committee with it.
func TestCheckedNodesNeedNoReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := lostCommittee(t)
		start, e := c.planRecovery(0)
		if checked := c.prepareNode(3, start); checked.base.Leaf == 0 {
			t.Fatal("the start has no proven base")
		}
		c.prepareNode(4, start)
		if err := c.checkStore(5).BeginEra(e.Nodes[2], c.genesis, e, start); !errors.Is(err, ErrNotChecked) {
			t.Fatalf("without a check: %v", err)
		}
		mustSucceed(t, BeginEra(t.Context(), c.nodeDir(5), e.Nodes[2], c.genesis, e, start, noProgress))

		// From here on, every replay of the start fails.
		flip(t, filepath.Join(start.Journal, "hashes"), 0)
		if _, err := start.Check(t.Context(), c.genesis, noProgress); err == nil {
			t.Fatal("the start can still be replayed")
		}
		for i := 3; i < 5; i++ {
			store := c.checkStore(i)
			mustSucceed(t, store.BeginEra(e.Nodes[i-3], c.genesis, e, start))
			for _, name := range []string{"start.state", "journal/hashes", "journal/outcomes/0000000000.plain"} {
				if !bytes.Equal(contentOf(t, filepath.Join(store.Dir, name)), contentOf(t, filepath.Join(c.nodeDir(5), name))) {
					t.Errorf("%s of node %d differs from that of a replay", name, i)
				}
			}
			if _, err := os.Stat(store.Path()); err == nil {
				t.Errorf("node %d still has its check", i)
			}
		}
		c.enter(e)
		for i := 3; i < 6; i++ {
			c.start(i)
		}
		c.awaitReady(3)
		c.awaitFinal(4, c.must(3, c.deposit("after"))[0].Outcome.Leaf+1)
		c.awaitAgreement()
		if got := c.balance(4); got != 9_000 {
			t.Errorf("the payer has %d", got)
		}
		if _, err := c.checkStore(3).PrepareNode(t.Context(), c.genesis, start, noProgress); err == nil {
			t.Error("a node that has run was prepared")
		}
	})
}

func TestCheckIsUsedOnlyWhereItFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := lostCommittee(t)
		start, e := c.planRecovery(0)
		checked := c.prepareNode(3, start)
		store := c.checkStore(3)
		read := func() error {
			_, err := store.ReadPrepared(c.genesis, start)
			return err
		}
		mustSucceed(t, read())

		_, err := CheckStore{Dir: store.Dir, Secret: c.checkStore(4).Secret}.Read(c.genesis, start)
		wantUnusable(t, err, "somebody else")

		other := *c.genesis
		other.Hash[0]++
		_, err = store.Read(&other, start)
		wantUnusable(t, err, "another genesis")

		otherNote := start
		otherNote.Checkpoint = append(bytes.Clone(start.Checkpoint), '\n')
		_, err = store.Read(c.genesis, otherNote)
		wantUnusable(t, err, "another start")

		// This journal has the same checkpoint, and the leaves of the era behind it.
		mustSucceed(t, BeginEra(t.Context(), c.nodeDir(5), e.Nodes[2], c.genesis, e, start, noProgress))
		longer := start
		longer.Journal = dataDir(c.nodeDir(5)).journal()
		_, err = store.Read(c.genesis, longer)
		wantUnusable(t, err, "another start")

		// An era that only the genesis file vouches for does not pass with another file.
		trusting := CheckStore{Dir: t.TempDir()}
		inEra, err := longer.Check(t.Context(), c.genesis.InEra(e), noProgress)
		mustSucceed(t, err)
		mustSucceed(t, trusting.Keep(c.genesis.InEra(e), longer, inEra))
		_, err = trusting.Read(c.genesis.InEra(e), longer)
		mustSucceed(t, err)
		_, err = trusting.Read(c.genesis, longer)
		wantUnusable(t, err, "which this genesis file lacks")

		whole := contentOf(t, store.state())
		for _, at := range []int{0, 10, len(whole) / 3, len(whole) - 40, len(whole) - 1} {
			flip(t, store.state(), at)
			wantUnusable(t, read(), "corrupt")
			mustSucceed(t, os.WriteFile(store.state(), whole[:at], 0o600))
			wantUnusable(t, read(), "corrupt")
			mustSucceed(t, os.WriteFile(store.state(), whole, 0o600))
		}
		for _, name := range []string{"hashes", "mark", "leaves/0000000000.plain", "outcomes/0000000000.plain"} {
			flip(t, filepath.Join(store.journal(), name), 30)
			wantUnusable(t, read(), "its journal has changed")
			flip(t, filepath.Join(store.journal(), name), 30)
		}

		// An era that cannot begin leaves the result as it is.
		unsigned := &genesis.SignedEra{Era: e.Era}
		if err := store.BeginEra(e.Nodes[0], c.genesis, unsigned, start); err == nil {
			t.Error("an unsigned era began")
		}
		mustSucceed(t, read())

		// The state alone serves every step but the first start.
		mustSucceed(t, store.Keep(c.genesis, start, checked))
		kept, err := store.Read(c.genesis, start)
		mustSucceed(t, err)
		if kept.FinalAt == 0 || kept.FinalAt != checked.FinalAt || kept.Machine.View().Digest() != checked.Machine.View().Digest() {
			t.Error("the kept state differs")
		}
		wantUnusable(t, store.BeginEra(e.Nodes[0], c.genesis, e, start), "its journal")
	})
}
