package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A full tile has 2^height hashes.
const (
	height = 8
	full   = 1 << height
)

// tileAt returns a tile of a tree of that size. Its width is 0 if the tree ends before it.
func tileAt(level int, n int64, size uint64) tlog.Tile {
	hashes := int64(size >> (height * level))
	return tlog.Tile{H: height, L: level, N: n, W: int(max(0, min(full, hashes-n*full)))}
}

// newTiles returns the tiles that a larger tree has beyond an older one, from the root down.
func newTiles(old, size uint64) []tlog.Tile {
	tiles := tlog.NewTiles(height, int64(old), int64(size))
	slices.SortStableFunc(tiles, func(a, b tlog.Tile) int { return b.L - a.L })
	return tiles
}

// copyTiles writes the tiles beyond an older size. The partial tiles of all levels lead to the root together, and each
// full tile leads to a hash in the level above it.
func (m *Mirror) copyTiles(old uint64) error {
	border, err := m.fetchBorder()
	if err != nil {
		return err
	}
	tiles := newTiles(old, m.Checkpoint.Size)
	for i, t := range tiles {
		hashes := border[t.L]
		if t.W == full {
			if hashes, err = m.fetchFull(t); err != nil {
				return err
			}
		}
		if err := m.write(client.TilePath(t), hashes); err != nil {
			return err
		}
		if t.L == 0 && m.Entries {
			if err := m.copyBundle(t, hashes); err != nil {
				return err
			}
		}
		m.Progress(uint64(i+1), uint64(len(tiles)))
	}
	return nil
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

// fetchBorder returns the verified partial tile of each level that has one.
func (m *Mirror) fetchBorder() (map[int][]byte, error) {
	size, border := m.Checkpoint.Size, map[int][]byte{}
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
		border[level] = data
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

// fetchFull returns a full tile, verified by the tile above it, which is in the mirror.
func (m *Mirror) fetchFull(t tlog.Tile) ([]byte, error) {
	above, err := limited.ReadSmall(m.path(client.TilePath(tileAt(t.L+1, t.N/full, m.Checkpoint.Size))))
	if err != nil {
		return nil, err
	}
	data, err := m.fetch(t)
	if err != nil {
		return nil, err
	}
	if root := rootOf(data); !bytes.HasPrefix(above[min(len(above), int(t.N%full)*tlog.HashSize):], root[:]) {
		return nil, forged(t)
	}
	return data, nil
}

// rootOf returns the root above hashes, whose number is a power of two.
func rootOf(hashes []byte) tlog.Hash {
	if len(hashes) == tlog.HashSize {
		return tlog.Hash(hashes)
	}
	return tlog.NodeHash(rootOf(hashes[:len(hashes)/2]), rootOf(hashes[len(hashes)/2:]))
}

// copyBundle writes the leaves of a tile of level 0 that has these hashes.
func (m *Mirror) copyBundle(t tlog.Tile, hashes []byte) error {
	t.L = -1
	data, err := m.fetch(t)
	if err != nil {
		return err
	}
	leaves, err := client.SplitBundle(data, t.W)
	if err != nil {
		return forged(t)
	}
	for i, leaf := range leaves {
		if tlog.RecordHash(leaf) != tlog.Hash(hashes[i*tlog.HashSize:]) {
			return forged(t)
		}
	}
	return m.write(client.TilePath(t), data)
}

// removePartialTiles removes the partial tiles of an older size that are full by now. Readers then take the full one.
func (m *Mirror) removePartialTiles(old uint64) error {
	for level := -1; level < 0 || old>>(height*level) > 0; level++ {
		t := tileAt(max(level, 0), int64(old>>(height*(max(level, 0)+1))), m.Checkpoint.Size)
		if t.L = level; t.W < full {
			break
		}
		if err := os.RemoveAll(m.path(client.TilePath(t) + ".p")); err != nil {
			return err
		}
	}
	return nil
}
