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
	indexes := make([]uint64, len(b.Leaves))
	for i, l := range b.Leaves {
		if indexes[i] = uint64(l.Leaf); indexes[i] > anchor.Leaf || i > 0 && indexes[i] <= indexes[i-1] {
			return nil, &proof.Error{Part: proof.PartIndex, Err: errors.New("the leaves of a bundle do not ascend to its anchor")}
		}
	}
	hashes, valid := b.Hashes, true
	root := proof.RootAround(anchor.Size, indexes, func(i int) tlog.Hash { return tlog.RecordHash([]byte(b.Leaves[i].Text)) }, func(_, _ uint64) (hash tlog.Hash) {
		if valid = valid && len(hashes) > 0; valid {
			hash, err = tlog.ParseHash(hashes[0])
			hashes, valid = hashes[1:], err == nil
		}
		return hash
	})
	file, _ := proof.ParseProof([]byte(b.Anchor)) // it is verified
	if signed, _ := proof.ReadCheckpoint(file.Note); !valid || len(hashes) > 0 || root != signed.Root {
		return nil, &proof.Error{Part: proof.PartInclusion, Err: errors.New("the receipts do not lead to the root that the committee signed: one of them was changed, added or removed")}
	}
	list := make([]Proven, len(b.Leaves))
	for i, l := range b.Leaves {
		c, err := v.decode([]byte(l.Text))
		if err != nil {
			return nil, &proof.Error{Part: proof.PartLeaf, Err: fmt.Errorf("leaf %d: %w", l.Leaf, err)}
		}
		list[i] = Proven{Kind: c.Kind, Body: c.Body, Text: []byte(l.Text), Leaf: indexes[i], Size: anchor.Size, Cosigners: anchor.Cosigners, Release: anchor.Release, Unknown: c.Unknown}
	}
	return list, nil
}
