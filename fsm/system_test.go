//go:build system

package fsm

import (
	"errors"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// A recovery in the middle of any history keeps every law: no money appears or disappears,
// and replays and snapshots lead to the same state.
func TestSystemErasInRandomHistories(t *testing.T) {
	property.CheckCostly(t, 15, func(rt *rapid.T) {
		r := world(t)
		var sent []*Command
		policies := map[uint64][32]byte{}
		for range rapid.IntRange(5, 40).Draw(rt, "steps") {
			switch act := rapid.IntRange(0, 9).Draw(rt, "act"); {
			case act == 0 && r.m.View().Cut().Size > 0:
				before := r.m.View()
				r.begin(r.nextEra())
				if before.Ledger().CheckConservation() != nil || before.Commands() != r.m.View().Commands() {
					rt.Fatal("the era changed more than it may")
				}
			case act == 1:
				r.m = restore(t, r, r.m.View())
			default:
				if c := r.anyCommand(rt, sent); c != nil {
					sent = append(sent, c)
					r.send(c)
				} else {
					r.now += int64(rapid.IntRange(0, 4_000).Draw(rt, "ms"))
					r.tick()
				}
			}
			v := r.m.View()
			policies[v.TreeSize()] = v.Policy().Hash()
			for size, hash := range policies {
				if v.PolicyAt(size).Hash() != hash {
					rt.Fatalf("the policy of size %d has changed", size)
				}
			}
			if err := errors.Join(v.Conserved(), r.m.state.consistent()); err != nil || len(v.Alarms()) > 0 {
				rt.Fatal(err, v.Alarms())
			}
		}
		r.genesis = r.genesis.Founding()
		if again := r.replay().View(); again.Digest() != r.m.View().Digest() || again.Root() != r.m.View().Root() {
			rt.Fatal("a replay gives another state")
		}
	})
}
