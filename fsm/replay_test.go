package fsm

import (
	"bytes"
	"slices"
	"testing"
)

// The leaves alone give every entry, its time and the proof of its outcomes.
func TestLeavesGiveTheirEntries(t *testing.T) {
	r, results := settledWorld(t, 0, 1)
	clock, check, proofs := JournalTime{Now: rigStart, Median: rigStart}, r.fresh().View().OutcomeCheck(), 0
	for i, result := range results {
		e, badAt, err := RebuildEntry(result.Leaves)
		if err != nil || badAt != 0 || !bytes.Equal(e.Encode(), r.log[i]) {
			t.Fatalf("entry %d is not rebuilt: leaf %d, %v", i, badAt, err)
		}
		clock, err = clock.After(result.Leaves[0], uint64(r.genesis.AllowanceMs), uint64(r.genesis.BlockMs))
		if err != nil || clock.Now != result.Now || clock.Height != result.Height {
			t.Errorf("after entry %d the time is %+v: %v", i, clock, err)
		}
		for n, leaf := range result.Leaves {
			var outcome []byte
			if leaf[0] == LeafCommand {
				outcome = result.Outcomes[n-1].Record()
				if keys, err := FrameKeys(leaf[1:]); err != nil || !slices.Equal(keys, e.Commands[n-1].KeyIDs) {
					t.Errorf("entry %d, leaf %d has the keys %v: %v", i, n, keys, err)
				}
			}
			wrong := check
			wrong.chain[0] ^= 1
			proven, err := check.Add(leaf, outcome)
			if _, refused := wrong.Add(leaf, outcome); err != nil || proven != (refused != nil) || StartsEntry(leaf) != (n == 0) {
				t.Errorf("entry %d, leaf %d: proven %v, %v; with other outcomes %v", i, n, proven, err, refused)
			}
			if proven {
				proofs++
			}
		}
	}
	if proofs == 0 || check != r.m.View().OutcomeCheck() {
		t.Errorf("%d proofs, and the check ends after %v", proofs, check)
	}
}

func TestLeavesThatGiveNoEntry(t *testing.T) {
	leaves := world(t).last.Leaves
	header, first := leaves[0], leaves[1]
	for name, tt := range map[string]struct {
		leaves [][]byte
		badAt  int
		fails  bool
	}{
		"a refused entry":     {[][]byte{{LeafUndecodable}}, 0, false},
		"an era":              {[][]byte{{LeafEra}}, 0, false},
		"an empty leaf":       {[][]byte{{}}, 0, true},
		"no header":           {leaves[1:], 0, true},
		"a short header":      {[][]byte{header[:len(header)-1]}, 0, true},
		"a long header":       {[][]byte{append(slices.Clone(header), 0), first, first}, 0, true},
		"a command too few":   {[][]byte{header, first}, 1, true},
		"an empty command":    {[][]byte{header, first, {}}, 2, true},
		"another kind":        {[][]byte{header, first, append([]byte{LeafReceipt}, first[1:]...)}, 2, true},
		"a truncated command": {[][]byte{header, first[:9], first}, 1, true},
	} {
		if e, badAt, err := RebuildEntry(tt.leaves); e != nil || badAt != tt.badAt || (err != nil) != tt.fails {
			t.Errorf("%s: leaf %d, %v", name, badAt, err)
		}
		if _, err := (JournalTime{}).After(tt.leaves[0], 1, 1); (err != nil) != (tt.badAt == 0) {
			t.Errorf("%s, as the header of a time: %v", name, err)
		}
	}
}

func TestLeavesOfRefusedEntries(t *testing.T) {
	r := newRig(t)
	leaf := func(kind, reason byte, size int) []byte { return append([]byte{kind, reason}, make([]byte, size-2)...) }
	for _, tt := range []struct {
		leaf []byte
		want string
	}{
		{leaf(LeafUndecodable, entryUndecodable, refusedLeafLen), "it does not decode"},
		{leaf(LeafUndecodable, entryBadCosignatures, refusedLeafLen), "its cosignatures are invalid"},
		{leaf(LeafUndecodable, entryUndecodable-1, refusedLeafLen), "unknown"},
		{leaf(LeafUndecodable, entryBadCosignatures+1, refusedLeafLen), "unknown"},
		{leaf(LeafUndecodable, entryUndecodable, refusedLeafLen+1), "unknown"},
		{leaf(LeafHeader, entryUndecodable, refusedLeafLen), "unknown"},
		{leaf(LeafEra, 0, 2), "unknown"},
		{nil, "unknown"},
	} {
		_, err := r.twin().ReplayLeaf(tt.leaf)
		if got := RefusedEntryReason(tt.leaf); got != tt.want || (err != nil) != (tt.want == "unknown") {
			t.Errorf("%x: %q and %v, want %q", tt.leaf, got, err, tt.want)
		}
	}
}
