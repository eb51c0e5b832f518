package journal

import (
	"bytes"
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Tiles of c2sp.org/tlog-tiles have eight levels.
const (
	tileHeight = 8
	tileWidth  = 1 << tileHeight
)

// ReadHashes implements tlog.HashReader.
func (j *Journal) ReadHashes(indexes []int64) ([]tlog.Hash, error) {
	count := tlog.StoredHashCount(int64(j.Size()))
	for _, i := range indexes {
		if i < 0 || i >= count {
			return nil, &RangeError{Name: "stored hash", Got: uint64(i), Max: uint64(count)}
		}
	}
	if len(indexes) == 0 {
		return nil, nil
	}
	hashes, err := j.hashes.read(indexes)
	if err != nil {
		return nil, j.failedReads.add(FailedRead{Kind: readHashes, Numbers: convert[uint64](indexes)}, err)
	}
	return hashes, nil
}

// Root returns the root of the tree of the first size leaves.
func (j *Journal) Root(size uint64) (tlog.Hash, error) {
	if err := j.inTree(size); err != nil {
		return tlog.Hash{}, err
	}
	return tlog.TreeHash(int64(size), j)
}

// CheckRoot compares the tree of the first size leaves with a root that is known to be right, as that of a checkpoint.
// Proofs are checked against the stored hashes only, so a wrong hash on the tree's edge passes their checks.
func (j *Journal) CheckRoot(size uint64, root tlog.Hash) error {
	stored, err := j.Root(size)
	if err != nil || stored == root {
		return err
	}
	damage := &DamagedError{File: hashesName, Problem: "the tree has another root than its checkpoint", Index: size}
	return j.failedReads.add(FailedRead{Kind: readRoot, Numbers: []uint64{size}, Bytes: bytes.Clone(root[:])}, damage)
}

// inTree returns an error if the journal has fewer than size leaves.
func (j *Journal) inTree(size uint64) error {
	if max := j.Size(); size > max {
		return &RangeError{Name: "tree size", Got: size, Max: max + 1}
	}
	return nil
}

// ProveRecords returns the hashes with which ascending leaves give the root of the first size leaves. It has checked
// them against the stored hashes of the leaves and the root.
func (j *Journal) ProveRecords(size uint64, leaves []uint64) (hashes []tlog.Hash, err error) {
	if err := j.inTree(size); err != nil {
		return nil, err
	}
	stored := make([]int64, len(leaves))
	for i, leaf := range leaves {
		stored[i] = tlog.StoredHashIndex(0, int64(leaf))
	}
	own, err := j.ReadHashes(stored)
	if err != nil {
		return nil, err
	}
	proven := proof.RootAround(size, leaves, func(i int) tlog.Hash { return own[i] }, func(from, to uint64) (hash tlog.Hash) {
		var places []int64 // of complete subtrees, the largest first
		for from < to {
			level := bits.Len64(to-from) - 1
			places, from = append(places, tlog.StoredHashIndex(level, int64(from>>level))), from+1<<level
		}
		parts, failed := j.ReadHashes(places)
		for i, part := range slices.Backward(parts) {
			if i < len(parts)-1 {
				part = tlog.NodeHash(part, hash)
			}
			hash = part
		}
		hashes, err = append(hashes, hash), cmp.Or(err, failed)
		return hash
	})
	if err != nil {
		return nil, err
	}
	root, err := j.Root(size)
	if err != nil || root == proven {
		return hashes, err
	}
	damage := &DamagedError{File: hashesName, Problem: "a hash around the leaves is wrong", Index: leaves[0]}
	return nil, j.failedReads.add(FailedRead{Kind: readRecordsProof, Numbers: append([]uint64{size}, leaves...)}, damage)
}

// ProveRecord returns a proof that leaf i is in the tree of the first size leaves. It
// has checked the proof against the leaf's stored hash and the root.
func (j *Journal) ProveRecord(size, i uint64) (tlog.RecordProof, error) {
	if err := j.inTree(size); err != nil {
		return nil, err
	}
	if i >= size {
		return nil, &RangeError{Name: "leaf", Got: i, Max: size}
	}
	root, err := j.Root(size)
	if err != nil {
		return nil, err
	}
	leaf, err := j.ReadHashes([]int64{tlog.StoredHashIndex(0, int64(i))})
	if err != nil {
		return nil, err
	}
	p, err := tlog.ProveRecord(int64(size), int64(i), j)
	if err != nil {
		return nil, fmt.Errorf("prove leaf %d: %w", i, err)
	}
	if err := tlog.CheckRecord(p, int64(size), root, int64(i), leaf[0]); err != nil {
		damage := &DamagedError{File: hashesName, Problem: "a hash on the leaf's path is wrong", Index: i, Err: err}
		return nil, j.failedReads.add(FailedRead{Kind: readRecordProof, Numbers: []uint64{size, i}}, damage)
	}
	return p, nil
}

// ProveTree returns a proof that the tree of the first size leaves continues the tree
// of the first old leaves, which must not be empty. It has checked the proof.
func (j *Journal) ProveTree(size, old uint64) (tlog.TreeProof, error) {
	if err := j.inTree(size); err != nil {
		return nil, err
	}
	if old > size {
		return nil, &RangeError{Name: "old tree size", Got: old, Max: size + 1}
	}
	p, err := tlog.ProveTree(int64(size), int64(old), j)
	if err != nil {
		return nil, fmt.Errorf("prove tree of %d leaves from %d: %w", size, old, err)
	}
	root, err := j.Root(size)
	if err != nil {
		return nil, err
	}
	oldRoot, err := j.Root(old)
	if err != nil {
		return nil, err
	}
	if err := tlog.CheckTree(p, int64(size), root, int64(old), oldRoot); err != nil {
		damage := &DamagedError{File: hashesName, Problem: "a hash on the old tree's edge is wrong", Index: old, Err: err}
		return nil, j.failedReads.add(FailedRead{Kind: readTreeProof, Numbers: []uint64{size, old}}, damage)
	}
	return p, nil
}

// inTiles returns an error if a tile of this width is not within the tree. Entry
// bundles use level 0.
func (j *Journal) inTiles(level int, index uint64, width int) error {
	if level < 0 || level > maxTileLevel {
		return &RangeError{Name: "tile level", Got: uint64(level), Max: maxTileLevel + 1}
	}
	if width < 1 || width > tileWidth {
		return &RangeError{Name: "tile width", Got: uint64(width), Max: tileWidth + 1}
	}
	hashes := j.Size() >> (tileHeight * level) // on the tile's lowest level
	if index > hashes/tileWidth || index*tileWidth+uint64(width) > hashes {
		return &RangeError{Name: fmt.Sprintf("tile of level %d and width %d, number", level, width), Got: index, Max: (hashes + tileWidth - uint64(width)) / tileWidth}
	}
	return nil
}

// TileData returns a hash tile of c2sp.org/tlog-tiles with 1 to 256 hashes. It has
// checked each of them against another stored hash or its leaf.
func (j *Journal) TileData(level int, index uint64, width int) ([]byte, error) {
	if err := j.inTiles(level, index, width); err != nil {
		return nil, err
	}
	tile := tlog.Tile{H: tileHeight, L: level, N: int64(index), W: width}
	data, err := tlog.ReadTileData(tile, j)
	if err != nil {
		return nil, err
	}
	hashes := make([]tlog.Hash, width)
	for i := range hashes {
		hashes[i] = tlog.Hash(data[i*tlog.HashSize:])
	}
	// The tile consists of complete subtrees, the largest first.
	for first := index * tileWidth; len(hashes) > 0; {
		count := 1 << (bits.Len(uint(len(hashes))) - 1)
		want, err := j.rootAbove(tileHeight*level, first, count)
		if err != nil {
			return nil, err
		}
		if proof.RootOf(hashes[:count]) != want {
			damage := &DamagedError{File: hashesName, Problem: "a tile does not fit the hashes around it", Index: first << (tileHeight * level)}
			return nil, j.failedReads.add(FailedRead{Kind: readTile, Numbers: []uint64{uint64(level), index, uint64(width)}}, damage)
		}
		hashes = hashes[count:]
		first += uint64(count)
	}
	return data, nil
}

// rootAbove returns the root of a complete subtree over count hashes of a level, without reading these hashes.
func (j *Journal) rootAbove(level int, first uint64, count int) (tlog.Hash, error) {
	var places []int64
	switch height := bits.Len(uint(count)) - 1; {
	case height > 0:
		places = []int64{tlog.StoredHashIndex(level+height, int64(first>>height))}
	case level > 0:
		places = []int64{tlog.StoredHashIndex(level-1, int64(2*first)), tlog.StoredHashIndex(level-1, int64(2*first+1))}
	default:
		leaf, err := j.Leaf(first)
		return tlog.RecordHash(leaf), err
	}
	hashes, err := j.ReadHashes(places)
	if err != nil {
		return tlog.Hash{}, err
	}
	return proof.RootOf(hashes), nil
}

// EntryBundle returns an entry bundle of c2sp.org/tlog-tiles: width leaves from number
// index x 256 on, each after its length in two bytes.
func (j *Journal) EntryBundle(index uint64, width int) ([]byte, error) {
	if err := j.inTiles(0, index, width); err != nil {
		return nil, err
	}
	var bundle []byte
	from := index * tileWidth
	err := j.Leaves(from, from+uint64(width), func(_ uint64, leaf []byte) error {
		bundle = order.AppendUint16(bundle, uint16(len(leaf)))
		bundle = append(bundle, leaf...)
		return nil
	})
	return bundle, err
}

// EntriesLevel is the level that ParseTilePath returns for an entry bundle.
const EntriesLevel = -1

// maxTileLevel is the highest level of hash tiles in c2sp.org/tlog-tiles.
const maxTileLevel = 5

// ParseTilePath parses a tile path of c2sp.org/tlog-tiles: tile/<L>/<N>[.p/<W>] for
// hashes, tile/entries/<N>[.p/<W>] for entries, with N in groups of three digits such
// as x001/x234/067. It accepts only the canonical form of a path.
func ParseTilePath(path string) (level int, index uint64, width int, err error) {
	rest, ok := strings.CutPrefix(path, "tile/")
	// Package tlog has other paths: a height before the level, and "data" for entries.
	inner, entries := strings.CutPrefix(rest, "entries/")
	if entries {
		rest = "data/" + inner
	} else if strings.HasPrefix(rest, "data/") {
		ok = false
	}
	t, err := tlog.ParseTilePath(fmt.Sprintf("tile/%d/%s", tileHeight, rest))
	if !ok || err != nil || t.L > maxTileLevel {
		return 0, 0, 0, fmt.Errorf("%.80q is not the path of a tile", path)
	}
	return t.L, uint64(t.N), t.W, nil
}
