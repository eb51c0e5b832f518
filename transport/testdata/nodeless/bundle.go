package nodeless

import (
	"context"
	"math/bits"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Bundle implements [Node]. It proves the leaves with the note of [Memory.Checkpoint].
func (m *Memory) Bundle(_ context.Context, leaves []uint64) (cluster.Bundle, error) {
	m.rootsLock.Lock()
	defer m.rootsLock.Unlock()
	size, last := m.FinalSize(), leaves[len(leaves)-1]
	var b cluster.Bundle
	for _, leaf := range leaves {
		b.Leaves = append(b.Leaves, m.Leaves[leaf])
	}
	proof.RootAround(size, leaves, func(i int) tlog.Hash { return m.rootOf(leaves[i], leaves[i]+1) }, func(from, to uint64) tlog.Hash {
		b.Hashes = append(b.Hashes, m.rootOf(from, to))
		return tlog.Hash{}
	})
	b.Anchor = proof.FormatProof(m.Leaves[last], last, m.pathOf(last, 0, size), m.Checkpoint())
	return b, nil
}

// pathOf returns the audit path of a leaf within a subtree.
func (m *Memory) pathOf(leaf, from, to uint64) tlog.RecordProof {
	if to-from == 1 {
		return nil
	}
	middle := middleOf(from, to)
	if leaf < middle {
		return append(m.pathOf(leaf, from, middle), m.rootOf(middle, to))
	}
	return append(m.pathOf(leaf, middle, to), m.rootOf(from, middle))
}

// rootOf returns the hash of a subtree.
func (m *Memory) rootOf(from, to uint64) tlog.Hash {
	root, known := m.roots[[2]uint64{from, to}]
	switch {
	case known:
		return root
	case to-from == 1:
		root = tlog.RecordHash(m.Leaves[from])
	default:
		middle := middleOf(from, to)
		root = tlog.NodeHash(m.rootOf(from, middle), m.rootOf(middle, to))
	}
	m.roots[[2]uint64{from, to}] = root
	return root
}

func middleOf(from, to uint64) uint64 { return from + 1<<(bits.Len64(to-from-1)-1) }
