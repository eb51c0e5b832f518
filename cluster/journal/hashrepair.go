package journal

import (
	"errors"
	"fmt"
	"maps"
	"math/bits"
	"os"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// ErrUnproven is the cause of damage if neither the stored hashes nor the leaves below them lead to the tree's edge.
var ErrUnproven = errors.New("no path leads to the root of the tree")

// A subtree is a full subtree, whose root is one stored hash.
type subtree struct {
	level  int
	number uint64
}

func subtreeAt(level int, number int64) subtree { return subtree{level, uint64(number)} }

func (t subtree) place() int64  { return tlog.StoredHashIndex(t.level, int64(t.number)) }
func (t subtree) first() uint64 { return t.number << t.level }
func (t subtree) last() uint64  { return (t.number+1)<<t.level - 1 }

func (t subtree) children() (left, right subtree) {
	return subtree{t.level - 1, 2 * t.number}, subtree{t.level - 1, 2*t.number + 1}
}

func (t subtree) contains(other subtree) bool {
	return t.level >= other.level && other.number>>(t.level-other.level) == t.number
}

// A rootedSubtree is a subtree with its root.
type rootedSubtree struct {
	subtree
	root tlog.Hash
}

// subtreesOf returns the subtrees of an edge whose first leaf has that number.
func subtreesOf(edge *proof.Edge, first uint64) (list []rootedSubtree) {
	left := edge.Size()
	for _, root := range edge.Hashes() {
		level := bits.Len64(left) - 1
		list = append(list, rootedSubtree{subtree{level, first >> level}, root})
		first += 1 << level
		left -= 1 << level
	}
	return list
}

// Edge returns the right edge of the tree. It comes from memory, and the opening has compared it with the mark.
func (j *Journal) Edge() proof.Edge {
	j.write.Lock()
	defer j.write.Unlock()
	return j.edge
}

// storedHash returns zeros for a hash that cannot be read, which is then as wrong as any other.
func (j *Journal) storedHash(t subtree) tlog.Hash {
	hashes, err := j.hashes.read([]int64{t.place()})
	if err != nil {
		return tlog.Hash{}
	}
	return hashes[0]
}

// deriveHash computes a hash from the nearest stored hashes that fit their children, or else from leaves. A claim, which
// may be nil, takes the place of its subtree. The result is only a candidate.
func (j *Journal) deriveHash(t subtree, claim *rootedSubtree) tlog.Hash {
	if claim != nil && t == claim.subtree {
		return claim.root
	}
	stored := j.storedHash(t)
	if t.level == 0 {
		leaf, err := j.Leaf(t.number)
		if err != nil {
			return stored
		}
		return tlog.RecordHash(leaf)
	}
	left, right := t.children()
	claimed := claim != nil && t.contains(claim.subtree)
	if !claimed && stored == tlog.NodeHash(j.storedHash(left), j.storedHash(right)) {
		return stored
	}
	return tlog.NodeHash(j.deriveHash(left, claim), j.deriveHash(right, claim))
}

// provenHash returns the true root of a subtree. It descends from the edge, and corrects each wrong hash on the way and
// beside it. So one bad hash near the root does not make all leaves below it look wrong.
func (j *Journal) provenHash(edge *proof.Edge, target subtree, claim *rootedSubtree) (tlog.Hash, error) {
	tops := subtreesOf(edge, 0)
	at := tops[slices.IndexFunc(tops, func(top rootedSubtree) bool { return top.contains(target) })]
	for at.subtree != target {
		left, right, err := j.provenChildren(at, claim)
		if err != nil {
			return tlog.Hash{}, err
		}
		at = right
		if left.contains(target) {
			at = left
		}
	}
	return at.root, j.correctSubtrees(tops...)
}

// provenChildren returns the children of a subtree whose root is true, and corrects their stored hashes.
func (j *Journal) provenChildren(parent rootedSubtree, claim *rootedSubtree) (left, right rootedSubtree, err error) {
	left.subtree, right.subtree = parent.children()
	left.root, right.root = j.storedHash(left.subtree), j.storedHash(right.subtree)
	if tlog.NodeHash(left.root, right.root) == parent.root {
		return left, right, nil
	}
	lefts := []tlog.Hash{left.root, j.deriveHash(left.subtree, claim)}
	rights := []tlog.Hash{right.root, j.deriveHash(right.subtree, claim)}
	for _, left.root = range lefts {
		for _, right.root = range rights {
			if tlog.NodeHash(left.root, right.root) == parent.root {
				return left, right, j.correctSubtrees(left, right)
			}
		}
	}
	problem := fmt.Sprintf("the hashes of %d leaves are wrong", uint64(1)<<parent.level)
	return left, right, &DamagedError{File: hashesName, Problem: problem, Index: parent.first(), Err: ErrUnproven}
}

// proveLeaves proves the hashes of the leaves in a file, which begin a segment, and corrects the stored hashes over them.
func (j *Journal) proveLeaves(file string, first uint64, leaves []tlog.Hash) error {
	if len(leaves) == 0 {
		return nil
	}
	var own proof.Edge
	made := make([]tlog.Hash, 0, 2*len(leaves))
	for _, leaf := range leaves {
		made = own.AppendStored(made, leaf)
	}
	edge := j.Edge()
	for _, claim := range subtreesOf(&own, first) {
		root, err := j.provenHash(&edge, claim.subtree, &claim)
		if err != nil {
			return err
		}
		if root != claim.root {
			return &DamagedError{File: file, Problem: "its checksums are valid, but its leaves are not those of the tree", Index: first, Err: ErrAltered}
		}
	}
	from := tlog.StoredHashIndex(0, int64(first))
	uncache(j.hashes.file.Name(), from*tlog.HashSize, int64(len(made))*tlog.HashSize)
	places := make([]int64, len(made))
	for i := range places {
		places[i] = from + int64(i)
	}
	return j.correctHashes(places, made)
}

func (j *Journal) correctSubtrees(proven ...rootedSubtree) error {
	places, hashes := make([]int64, len(proven)), make([]tlog.Hash, len(proven))
	for i, t := range proven {
		places[i], hashes[i] = t.place(), t.root
	}
	return j.correctHashes(places, hashes)
}

// correctHashes writes the proven hashes that differ from the stored ones. Every cosignature calls it, so the usual case
// takes no lock: a slow read of old hashes by the scrub must not delay finality.
func (j *Journal) correctHashes(places []int64, proven []tlog.Hash) error {
	if stored, err := j.hashes.read(places); err == nil && slices.Equal(stored, proven) {
		return nil
	}
	j.hashes.correcting.Lock()
	defer j.hashes.correcting.Unlock()
	stored, err := j.hashes.read(places)
	if _, damaged := errors.AsType[*DamagedError](err); err != nil && !damaged {
		return err
	}
	if slices.Equal(stored, proven) { // another goroutine was quicker
		return nil
	}
	if err := j.writable(); err != nil {
		return err
	}
	wrong := map[int64]tlog.Hash{}
	for i, hash := range proven {
		if stored == nil || stored[i] != hash {
			wrong[places[i]] = hash
		}
	}
	if err := j.writeHashes(wrong); err != nil { // nothing that was durable is lost, so the journal goes on
		return (&DamagedError{File: hashesName, Problem: "a hash cannot be written again", Err: err}).orAccess()
	}
	if err := j.hashes.file.Sync(); err != nil {
		return j.fail(fmt.Errorf("repair %s: %w", hashesName, err))
	}
	j.recordRepair(hashesName)
	return nil
}

// pageHashes is the number of hashes in a page of the operating system's cache.
var pageHashes = int64(os.Getpagesize() / tlog.HashSize)

// writeHashes writes hashes by their places. If their page cannot be read, as on a bad sector, it writes all of that page:
// the system would have to read it for a shorter write. The other hashes there are derived, and the scrub proves them later.
func (j *Journal) writeHashes(hashes map[int64]tlog.Hash) error {
	count := tlog.StoredHashCount(int64(j.Size()))
	for _, place := range slices.Sorted(maps.Keys(hashes)) {
		from, to := place, place+1
		page := place - place%pageHashes
		if _, err := j.hashes.read([]int64{place}); err != nil && page+pageHashes <= count {
			from, to = page, page+pageHashes
		}
		var data []byte
		for at := from; at < to; at++ {
			hash, proven := hashes[at]
			if !proven {
				hash = j.deriveHash(subtreeAt(tlog.SplitStoredHashIndex(at)), nil)
			}
			data = append(data, hash[:]...)
		}
		if _, err := j.hashes.file.WriteAt(data, from*tlog.HashSize); err != nil {
			return err
		}
	}
	return nil
}

// A ProvenTree is the tree of a journal, for callers who draw grave conclusions from a root. It corrects the stored hashes
// before it uses them, so that a flipped bit does not look like another history.
type ProvenTree struct{ journal *Journal }

// ProvenTree returns the journal's tree. It corrects nothing unless the journal comes from [OpenForNode].
func (j *Journal) ProvenTree() ProvenTree { return ProvenTree{j} }

// Root is [Journal.Root].
func (t ProvenTree) Root(size uint64) (tlog.Hash, error) {
	if err := t.correctEdge(size); err != nil {
		return tlog.Hash{}, err
	}
	return t.journal.Root(size)
}

// ProveTree is [Journal.ProveTree].
func (t ProvenTree) ProveTree(size, old uint64) (tlog.TreeProof, error) {
	if err := errors.Join(t.correctEdge(size), t.correctEdge(old)); err != nil {
		return nil, err
	}
	return t.journal.ProveTree(size, old)
}

// correctEdge corrects the edge of the first size leaves, and the hashes beside its path to the root.
func (t ProvenTree) correctEdge(size uint64) error {
	j := t.journal
	if !j.repairs || size == 0 || size > j.Size() {
		return nil
	}
	edge, level := j.Edge(), bits.TrailingZeros64(size)
	_, err := j.provenHash(&edge, subtree{level, size>>level - 1}, nil)
	if err != nil {
		j.Suspect(Part{Kind: PartLeaves, Number: (size - 1) / j.SegmentRecords()})
		return unreadable{err}
	}
	return nil
}
