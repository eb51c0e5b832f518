package mirror

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/transport/client"
)

// A full tile has 2^height hashes.
const (
	height = 8
	full   = 1 << height
)

// bundleBytes is the size of the largest entry bundle. Each leaf follows its length in two bytes.
const bundleBytes = full * (2 + math.MaxUint16)

// tileAt returns a tile of a tree of that size. Its width is 0 if the tree ends before it.
func tileAt(level int, n int64, size uint64) tlog.Tile {
	hashes := int64(size >> (height * level))
	return tlog.Tile{H: height, L: level, N: n, W: int(max(0, min(full, hashes-n*full)))}
}

func (m *Mirror) fetch(t tlog.Tile) ([]byte, error) {
	data, err := m.Source.Tile(t)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", client.TilePath(t), err)
	}
	if t.L >= 0 && len(data) != t.W*tlog.HashSize {
		return nil, forged(t)
	}
	return data, nil
}

// ErrForged reports a tile that the checkpoint does not cover.
var ErrForged = errors.New("the node sent data that do not belong to the checkpoint")

func forged(t tlog.Tile) error { return fmt.Errorf("%w: %s", ErrForged, client.TilePath(t)) }

// A borderTile is the partial tile at the right end of a level.
type borderTile struct {
	tlog.Tile
	hashes []byte
}

// fetchBorder returns the verified partial tile of each level that has one, from level 0 up.
func (m *Mirror) fetchBorder() (border []borderTile, err error) {
	size := m.Checkpoint.Size
	var subtrees []tlog.Hash // from the smallest to the largest, so from right to left
	for level := 0; size>>(height*level) > 0; level++ {
		t := tileAt(level, int64(size>>(height*(level+1))), size)
		if t.W == 0 {
			continue
		}
		data, err := m.fetch(t)
		if err != nil {
			return nil, err
		}
		border = append(border, borderTile{t, data})
		for width := 1; width < full; width *= 2 {
			if t.W&width != 0 {
				rest := len(data) - width*tlog.HashSize
				subtrees, data = append(subtrees, rootOf(data[rest:])), data[:rest]
			}
		}
	}
	var root tlog.Hash
	for i, h := range subtrees {
		if i > 0 {
			h = tlog.NodeHash(h, root)
		}
		root = h
	}
	if root != m.Checkpoint.Root {
		return nil, fmt.Errorf("%w: its newest tiles have another root", ErrForged)
	}
	return border, nil
}

func hashAt(hashes []byte, i int) tlog.Hash { return tlog.Hash(hashes[i*tlog.HashSize:]) }

// hasRoot reports whether data are a full tile with that root.
func hasRoot(data []byte, root tlog.Hash) bool {
	return len(data) == full*tlog.HashSize && rootOf(data) == root
}

// rootOf returns the root above hashes, whose number is a power of two.
func rootOf(hashes []byte) tlog.Hash {
	if len(hashes) == tlog.HashSize {
		return tlog.Hash(hashes)
	}
	return tlog.NodeHash(rootOf(hashes[:len(hashes)/2]), rootOf(hashes[len(hashes)/2:]))
}

// hasLeaves reports whether a bundle has exactly the leaves with these hashes.
func hasLeaves(bundle, hashes []byte) bool {
	leaves, err := client.SplitBundle(bundle, len(hashes)/tlog.HashSize)
	if err != nil {
		return false
	}
	for i, leaf := range leaves {
		if tlog.RecordHash(leaf) != hashAt(hashes, i) {
			return false
		}
	}
	return true
}

// narrowed returns the content of a partial tile, given the verified content of a wider one at its place.
func narrowed(t tlog.Tile, wider []byte) []byte {
	if t.L >= 0 {
		return wider[:t.W*tlog.HashSize]
	}
	end := 0
	for range t.W {
		end += 2 + int(binary.BigEndian.Uint16(wider[end:]))
	}
	return wider[:end]
}
