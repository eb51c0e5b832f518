package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/internal/claim"
)

// All nodes state one time for a checkpoint, whenever they are asked. None seals another tree, or after an alarm.
func TestNodesSealOnlyTheirOwnCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3, func(*Config) {}).startAll()
		began := time.Now().UnixMilli()
		leaf := c.must(0, c.deposit("before"))[0].Outcome.Receipts[0]
		c.awaitFinal(0, leaf+1)
		first, ended := c.members[0], time.Now().UnixMilli()
		at := first.finality.published.Newest().Checkpoint
		want := claim.Seal{Checkpoint: at, Claim: claim.Name{Payer: "city", Provider: "sunny"}, Leaves: claim.SumOfLeaves([]uint64{leaf})}
		seal := func(size uint64, root tlog.Hash) (err error) {
			want.Checkpoint.Size, want.Checkpoint.Root = size, root
			_, err = first.SealClaim(&want)
			return err
		}
		pause(t.Context(), time.Second)
		if err := seal(at.Size, at.Root); err != nil || want.At < began || want.At > ended {
			t.Fatalf("the time is %d, want one from %d to %d: %v", want.At, began, ended, err)
		}
		later := c.must(1, c.deposit("after"))[0].Outcome.Receipts[0]
		for i, m := range c.members {
			c.awaitFinal(i, later+1)
			stated := want
			if by, err := m.SealClaim(&stated); err != nil || !want.IsSigned(by) {
				t.Errorf("%s states %d, want %d: %v", m.Name(), stated.At, want.At, err)
			}
		}

		inside, _ := first.journal.Root(leaf)
		for name, err := range map[string]error{
			"another root":           seal(at.Size, tlog.Hash{1}),
			"a size of the future":   seal(at.Size+1_000, at.Root),
			"a size inside an entry": seal(leaf, inside),
		} {
			if !errors.Is(err, ErrOtherCheckpoint) {
				t.Errorf("%s: %v", name, err)
			}
		}
		first.booksAudited(errors.New("for the test"))
		if _, stopped := errors.AsType[*Unavailable](seal(at.Size, at.Root)); !stopped {
			t.Error("a node seals although it has stopped cosigning")
		}
	})
}
