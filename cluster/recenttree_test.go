package cluster

import (
	"math/rand/v2"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A recent tree proves each cut from the last signature, however long ago that was, with few hashes.
func TestRecentTreeContinuesTheLastSignature(t *testing.T) {
	for seed := range uint64(30) {
		draw := rand.New(rand.NewPCG(seed, 0))
		var edge proof.Edge
		roots := map[uint64]tlog.Hash{}
		grow := func(leaves int) *fsm.Result {
			result := new(fsm.Result)
			for range leaves {
				hash := tlog.RecordHash([]byte(number(edge.Size())))
				result.Hashes = append(result.Hashes, hash)
				edge.Append(hash)
				roots[edge.Size()] = edge.Root()
			}
			return result
		}
		grow(2 + draw.IntN(500))
		if newRecentTree(edge).advance(edge.Size(), edge.Size()-1) {
			t.Fatalf("seed %d: it proves a signature from before its beginning", seed)
		}
		tree := newRecentTree(edge)
		signed := (edge.Size() + draw.Uint64N(100)) * draw.Uint64N(2) // none, or one that a replay has yet to reach
		for range 100 {
			tree.add(grow(1 + draw.IntN(40)))
			cut := edge.Size()
			tree.add(grow(draw.IntN(3)))
			if tree.advance(cut, signed) != (signed <= cut) {
				t.Fatalf("seed %d: cut %d after signature %d", seed, cut, signed)
			}
			if len(tree.hashes) > 60 {
				t.Fatalf("seed %d: it keeps %d hashes", seed, len(tree.hashes))
			}
			if signed > cut || draw.IntN(10) > 0 {
				continue
			}
			if root, err := tree.Root(cut); err != nil || root != roots[cut] {
				t.Fatalf("seed %d: root of %d: %v", seed, cut, err)
			}
			if signed > 0 {
				path, err := tree.ProveTree(cut, signed)
				mustSucceed(t, err)
				mustSucceed(t, tlog.CheckTree(path, int64(cut), roots[cut], int64(signed), roots[signed]))
			}
			signed = cut
		}
	}
}
