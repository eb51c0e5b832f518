package cluster

import (
	"fmt"
	"maps"
	"math/bits"
	"sync"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A recentTree is the right end of the tree, in memory. A node with a gap signs with it in the place of its journal. It
// begins with the edge of a state. Besides the hashes since the newest cut it keeps only the path of the last signature,
// so it stays small however long the node does not sign. It implements cosign.Tree.
type recentTree struct {
	mu     sync.Mutex
	edge   proof.Edge
	from   uint64              // all sizes from here on are known
	signed uint64              // one earlier size that is known, or 0
	hashes map[int64]tlog.Hash // by stored index
}

func newRecentTree(edge proof.Edge) *recentTree {
	t := &recentTree{edge: edge, from: edge.Size(), hashes: map[int64]tlog.Hash{}}
	left := edge.Size()
	for _, hash := range edge.Hashes() {
		level := bits.Len64(left) - 1
		t.hashes[tlog.StoredHashIndex(level, int64(edge.Size()>>level)-1)] = hash
		left -= 1 << level
	}
	return t
}

// add appends the leaves of an entry.
func (t *recentTree) add(result *fsm.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var stored []tlog.Hash
	for _, leaf := range result.Hashes {
		at := tlog.StoredHashIndex(0, int64(t.edge.Size()))
		stored = t.edge.AppendStored(stored[:0], leaf)
		for i, hash := range stored {
			t.hashes[at+int64(i)] = hash
		}
	}
}

// advance drops the hashes that neither a cut nor the proof from the last signature to it needs. It reports whether
// the tree has both. The size of the last signature is 0 if there is none.
func (t *recentTree) advance(cut, signed uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if cut < t.from || cut > t.edge.Size() {
		return false
	}
	provable := signed == 0 || signed == t.signed || signed >= t.from
	if provable {
		t.signed = signed
	}
	t.from = cut
	since := tlog.StoredHashIndex(0, int64(cut))
	maps.DeleteFunc(t.hashes, func(at int64, _ tlog.Hash) bool {
		return at < since && !nearPath(at, cut) && !nearPath(at, t.signed)
	})
	return provable && signed <= cut
}

// nearPath reports whether a stored hash is on the path from the last of size leaves to the root, or beside it.
func nearPath(at int64, size uint64) bool {
	level, n := tlog.SplitStoredHashIndex(at)
	return size > 0 && uint64(n)|1 == (size-1)>>level|1
}

// ReadHashes implements tlog.HashReader.
func (t *recentTree) ReadHashes(places []int64) ([]tlog.Hash, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hashes := make([]tlog.Hash, len(places))
	for i, at := range places {
		hash, known := t.hashes[at]
		if !known {
			return nil, fmt.Errorf("stored hash %d: %w", at, ErrIncomplete)
		}
		hashes[i] = hash
	}
	return hashes, nil
}

func (t *recentTree) Root(size uint64) (tlog.Hash, error) { return tlog.TreeHash(int64(size), t) }

func (t *recentTree) ProveTree(size, old uint64) (tlog.TreeProof, error) {
	return tlog.ProveTree(int64(size), int64(old), t)
}
