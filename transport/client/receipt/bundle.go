package receipt

import (
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// VerifyBundle verifies many leaves under the checkpoint of one receipt file. That file is of the last leaf, so if
// a recovery has not lost it, it has lost none.
func (v *Verifier) VerifyBundle(b api.Bundle) ([]Proven, error) {
	anchor, err := v.Verify([]byte(b.Anchor))
	if err != nil {
		return nil, err
	}
	file, _ := proof.ParseProof([]byte(b.Anchor)) // it is verified
	tree, err := treeOf(b, file)
	if err != nil {
		return nil, err
	}
	list := make([]Proven, len(b.Leaves))
	for i, l := range b.Leaves {
		c, err := v.decode([]byte(l.Text))
		if err != nil {
			return nil, &proof.Error{Part: proof.PartLeaf, Err: fmt.Errorf("leaf %d: %w", l.Leaf, err)}
		}
		list[i] = Proven{Kind: c.Kind, Body: c.Body, Text: []byte(l.Text), Leaf: tree.indexes[i], Size: anchor.Size, Cosigners: anchor.Cosigners, Release: anchor.Release, Unknown: c.Unknown}
	}
	return list, nil
}

// A bundleTree is the part of the journal's tree that a bundle has. It leads to the root in the bundle's checkpoint.
type bundleTree struct {
	size    uint64
	indexes []uint64
	leaves  []tlog.Hash
	others  map[uint64]tlog.Hash // the largest subtrees without any of the leaves, by their first leaf
}

func (t bundleTree) leaf(i int) tlog.Hash { return t.leaves[i] }

// treeOf compares a bundle with the checkpoint of its anchor. It verifies no signature.
func treeOf(b api.Bundle, anchor proof.Proof) (bundleTree, error) {
	signed, err := proof.ReadCheckpoint(anchor.Note)
	if err != nil {
		return bundleTree{}, err
	}
	t := bundleTree{size: signed.Size, others: map[uint64]tlog.Hash{}}
	for i, l := range b.Leaves {
		index := uint64(l.Leaf)
		ascends := i == 0 || index > t.indexes[i-1]
		if !ascends || index > anchor.Index || index >= t.size {
			return t, &proof.Error{Part: proof.PartIndex, Err: errors.New("the leaves of a bundle do not ascend to its anchor")}
		}
		t.indexes = append(t.indexes, index)
		t.leaves = append(t.leaves, tlog.RecordHash([]byte(l.Text)))
	}
	hashes, valid := b.Hashes, true
	root := proof.RootAround(t.size, t.indexes, t.leaf, func(from, _ uint64) tlog.Hash {
		if valid = valid && len(hashes) > 0; valid {
			t.others[from], err = tlog.ParseHash(hashes[0])
			hashes, valid = hashes[1:], err == nil
		}
		return t.others[from]
	})
	if !valid || len(hashes) > 0 || root != signed.Root {
		return t, &proof.Error{Part: proof.PartInclusion, Err: errors.New("the receipts do not lead to the root that the committee signed: one of them was changed, added or removed")}
	}
	return t, nil
}

// Files returns the receipt file of each leaf of a bundle, as a node serves it. It verifies no signature.
func Files(b api.Bundle) ([][]byte, error) {
	anchor, err := proof.ParseProof([]byte(b.Anchor))
	if err != nil {
		return nil, err
	}
	t, err := treeOf(b, anchor)
	if err != nil {
		return nil, err
	}
	paths := proof.PathsAround(t.size, t.indexes, t.leaf, func(from, _ uint64) tlog.Hash { return t.others[from] })
	files := make([][]byte, len(paths))
	for i, path := range paths {
		files[i] = proof.FormatProof([]byte(b.Leaves[i].Text), t.indexes[i], path, anchor.Note)
	}
	return files, nil
}
