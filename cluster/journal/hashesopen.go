package journal

import (
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// extendHashes computes the end of a hash file that has only so many bytes. The opening then compares it with the mark.
func (j *Journal) extendHashes(have int64) error {
	first := subtreeAt(tlog.SplitStoredHashIndex(have / tlog.HashSize)).last() // the leaf that completes the first missing hash
	edge, err := j.derivedEdge(first)
	if err != nil {
		return err
	}
	at := tlog.StoredHashIndex(0, int64(first))
	if err := j.hashes.file.Truncate(at * tlog.HashSize); err != nil {
		return err
	}
	var made []tlog.Hash
	err = j.Leaves(first, j.Size(), func(i uint64, leaf []byte) error {
		made = edge.AppendStored(made, tlog.RecordHash(leaf))
		if (i+1)%j.SegmentRecords() != 0 && i+1 != j.Size() {
			return nil
		}
		err := j.hashes.append(at, made)
		at, made = at+int64(len(made)), made[:0]
		return err
	})
	if damage, damaged := errors.AsType[*DamagedError](err); damaged {
		return lostHashesError{damage}
	}
	if err != nil {
		return err
	}
	j.recordRepair(hashesName)
	return j.hashes.file.Sync()
}

// derivedEdge returns a candidate for the edge of the first size leaves.
func (j *Journal) derivedEdge(size uint64) (proof.Edge, error) {
	var hashes []tlog.Hash
	for _, place := range edgeIndexes(size) {
		hashes = append(hashes, j.deriveHash(subtreeAt(tlog.SplitStoredHashIndex(place)), nil))
	}
	return proof.NewEdge(size, hashes)
}

// repairEdge finds the edge that has the mark's root, if a stored hash of it is wrong.
func (j *Journal) repairEdge() (err error) {
	if j.edge, err = j.derivedEdge(j.marked.leaves); err != nil {
		return err
	}
	if j.edge.Root() != j.marked.root {
		return &DamagedError{File: markName, Problem: "neither the hashes nor the leaves lead to its root", Index: j.marked.leaves}
	}
	return j.correctSubtrees(subtreesOf(&j.edge, 0)...)
}

// A lostHashesError is the damage of a segment that keeps the opening from computing lost hashes.
type lostHashesError struct{ segment *DamagedError }

func (e lostHashesError) Error() string {
	return fmt.Sprintf("journal is corrupt: the file %s is incomplete, and computing it needs %s, which is corrupt too (%s): "+
		"copy that segment from the journal of another node or of a backup, and start again", hashesName, e.segment.File, e.segment.Problem)
}

func (e lostHashesError) Unwrap() error { return e.segment }
