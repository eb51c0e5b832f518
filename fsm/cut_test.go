package fsm

import (
	"math/bits"
	"strconv"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// The state is frozen at the first cut of an epoch, and at the first cut after the journal
// has grown by another frozenGrowth leaves. No state is frozen while the digest of the last
// frozen one is still missing from the journal.
func TestFreezes(t *testing.T) {
	for _, c := range []struct {
		name       string
		size, last uint64 // leaves now, and at the last cut
		frozen     uint64 // epoch of the last frozen state
		owed       uint64 // its cut, while the digest is owed
		want       bool
	}{
		{"nothing has happened", 10, 5, 3, 0, false},
		{"a new epoch", 10, 5, 2, 0, true},
		{"a new epoch while a digest is owed", 10, 5, 2, 7, false},
		{"just before the growth", frozenGrowth - 1, 5, 3, 0, false},
		{"at the growth", frozenGrowth, frozenGrowth - 1, 3, 0, true},
		{"at the growth while a digest is owed", frozenGrowth, frozenGrowth - 1, 3, 7, false},
		{"a cut further", frozenGrowth + 1, frozenGrowth, 3, 0, false},
		{"before the second growth", 2*frozenGrowth - 1, frozenGrowth, 3, 0, false},
		{"the second growth", 2 * frozenGrowth, 2*frozenGrowth - 1, 3, 0, true},
		{"two growths at once", 3 * frozenGrowth, frozenGrowth, 3, 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &state{digestAt: digestAt{epoch: c.frozen, cut: c.owed}, cuts: []Cut{{Number: 1, Size: 1}, {Number: 2, Size: c.last}}}
			s.edge = edgeOf(t, c.size)
			if got := s.mustFreeze(3); got != c.want {
				t.Errorf("frozen %v, want %v", got, c.want)
			}
		})
	}
	// The very first cut freezes a state too if the journal has grown that much.
	s := &state{digestAt: digestAt{epoch: 3}, edge: edgeOf(t, frozenGrowth)}
	if !s.mustFreeze(3) {
		t.Error("the first cut ignores the growth")
	}
}

// edgeOf returns the edge of some tree of that size.
func edgeOf(t *testing.T, size uint64) proof.Edge {
	t.Helper()
	e, err := proof.NewEdge(size, make([]tlog.Hash, bits.OnesCount64(size)))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// From rules 4 on the digest of a large state is due later, and immediately if the state shrinks.
func TestDigestLagFollowsTheState(t *testing.T) {
	large := world(t).m.state.references
	for i := range 2 * rowsPerCut {
		large.Set(strconv.Itoa(1e8+i), struct{}{})
	}
	for _, test := range []struct {
		rules             uint32
		large             bool
		emptyAt, wantCuts int
	}{{rules3, true, 0, 4}, {rules4, false, 0, 4}, {rules4, true, 0, 6}, {rules4, true, 5, 5}} {
		r := world(t)
		r.activate(test.rules)
		for r.tick(); r.last.Frozen == nil; r.tick() {
			r.now += maxStepMs
		}
		s := r.m.state
		small := s.references
		if test.large {
			s.references = large
		}
		cuts := 0
		for s.digestAt.cut != 0 {
			if cuts++; cuts == test.emptyAt {
				s.references = small
			}
			needs := r.m.NeedsDigest(&Entry{Cut: true})
			if r.tick(); needs != (s.digestAt.cut == 0) {
				t.Fatalf("%+v: NeedsDigest is %t at cut %d", test, needs, cuts)
			}
		}
		if lag := r.m.View().DigestLag(); cuts != test.wantCuts || (test.emptyAt == 0 && lag != uint64(cuts)) {
			t.Errorf("%+v: the digest came after %d cuts, and the lag is %d", test, cuts, lag)
		}
	}
}
