package proof

import (
	"crypto/sha256"
	"fmt"
	"math/bits"

	"golang.org/x/mod/sumdb/tlog"
)

// levels is the number of levels with full subtrees in a tree of up to MaxSize leaves.
const levels = 49

// An Edge is the right edge of a tree: for each bit set in its size, it has the root of
// the full subtree with that many leaves. It is a value: copies are independent and
// need 1.5 KiB but no allocation. Two edges are equal (==) if the trees are. The zero
// Edge is the empty tree.
type Edge struct {
	size uint64
	// full[l] is the root of the full subtree of 2^l leaves if bit l of size is
	// set, and zero otherwise, so that == compares trees.
	full [levels]tlog.Hash
}

// NewEdge makes an edge from the results of Size and Hashes.
func NewEdge(size uint64, hashes []tlog.Hash) (Edge, error) {
	if size > MaxSize {
		return Edge{}, fmt.Errorf("tree edge: size %d is more than %d", size, uint64(MaxSize))
	}
	if want := bits.OnesCount64(size); len(hashes) != want {
		return Edge{}, fmt.Errorf("tree edge: %d hashes, want %d for size %d", len(hashes), want, size)
	}
	e := Edge{size: size}
	for l := levels - 1; l >= 0; l-- {
		if size>>l&1 == 1 {
			e.full[l], hashes = hashes[0], hashes[1:]
		}
	}
	return e, nil
}

// Size returns the number of leaves.
func (e *Edge) Size() uint64 { return e.size }

// Hashes returns the roots of the full subtrees from left to right, that is the largest
// first.
func (e *Edge) Hashes() []tlog.Hash {
	hashes := make([]tlog.Hash, 0, bits.OnesCount64(e.size))
	for l := levels - 1; l >= 0; l-- {
		if e.size>>l&1 == 1 {
			hashes = append(hashes, e.full[l])
		}
	}
	return hashes
}

// Append adds a leaf, given its record hash.
func (e *Edge) Append(leaf tlog.Hash) {
	// Only one leaf in 256 completes more subtrees. Room for all levels would be cleared for each leaf.
	var stored [8]tlog.Hash
	e.AppendStored(stored[:0], leaf)
}

// AppendStored adds a leaf, given its record hash, and appends to dst the hashes that
// this completes, lowest level first. These are the hashes that tlog stores for the
// leaf, beginning at tlog.StoredHashIndex(0, size before).
func (e *Edge) AppendStored(dst []tlog.Hash, leaf tlog.Hash) []tlog.Hash {
	if e.size >= MaxSize {
		panic(fmt.Sprintf("tree edge: a leaf is appended to a full tree of %d leaves", e.size))
	}
	h := leaf
	l := 0
	for ; e.size>>l&1 == 1; l++ {
		dst = append(dst, h)
		h = tlog.NodeHash(e.full[l], h)
		e.full[l] = tlog.Hash{}
	}
	e.full[l] = h
	e.size++
	return append(dst, h)
}

// Root returns the RFC 6962 root of the tree.
func (e *Edge) Root() tlog.Hash {
	if e.size == 0 {
		return sha256.Sum256(nil)
	}
	l := bits.TrailingZeros64(e.size)
	root := e.full[l]
	for l++; l < levels; l++ {
		if e.size>>l&1 == 1 {
			root = tlog.NodeHash(e.full[l], root)
		}
	}
	return root
}

// RootOf returns the RFC 6962 root over a list of record hashes.
func RootOf(hashes []tlog.Hash) tlog.Hash {
	var e Edge
	for _, h := range hashes {
		e.Append(h)
	}
	return e.Root()
}

// RootAround returns the root of a tree from some of its leaves, whose indexes ascend and lie below its size. leaf returns
// the hash of the i-th of them. other returns the hash of each largest subtree without any, from left to right.
func RootAround(size uint64, indexes []uint64, leaf func(i int) tlog.Hash, other func(from, to uint64) tlog.Hash) tlog.Hash {
	return foldAround(size, indexes, leaf, other, func(_, _, _ int, _, _ tlog.Hash) {})
}

// PathsAround returns the path from each of some leaves to the root of [RootAround], which takes the same arguments.
func PathsAround(size uint64, indexes []uint64, leaf func(i int) tlog.Hash, other func(from, to uint64) tlog.Hash) []tlog.RecordProof {
	paths := make([]tlog.RecordProof, len(indexes))
	foldAround(size, indexes, leaf, other, func(first, middle, end int, left, right tlog.Hash) {
		for i := first; i < middle; i++ {
			paths[i] = append(paths[i], right)
		}
		for i := middle; i < end; i++ {
			paths[i] = append(paths[i], left)
		}
	})
	return paths
}

// foldAround is [RootAround]. It calls join for each node above a leaf, from the bottom up. The leaves [first, middle) lie
// below the left child, and [middle, end) below the right one.
func foldAround(size uint64, indexes []uint64, leaf func(i int) tlog.Hash, other func(from, to uint64) tlog.Hash,
	join func(first, middle, end int, left, right tlog.Hash),
) tlog.Hash {
	next := 0
	var subtree func(from, to uint64) tlog.Hash
	subtree = func(from, to uint64) tlog.Hash {
		if next == len(indexes) || indexes[next] >= to {
			return other(from, to)
		}
		if to-from == 1 {
			next++
			return leaf(next - 1)
		}
		middle := from + 1<<(bits.Len64(to-from-1)-1)
		first := next
		left := subtree(from, middle)
		firstRight := next
		right := subtree(middle, to)
		join(first, firstRight, next, left, right)
		return tlog.NodeHash(left, right)
	}
	return subtree(0, size)
}
