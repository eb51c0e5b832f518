package journal

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/mod/sumdb/tlog"
)

// contents returns all files below a directory by their paths.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var data []byte
		if err == nil && !entry.IsDir() {
			data, err = os.ReadFile(path)
		}
		all[path] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A dry run replays into a journal that a crash left, or that does not exist, and changes no file.
func TestDryRunKeepsAppendsInMemory(t *testing.T) {
	for _, marked := range []uint64{0, 37} {
		parent := t.TempDir()
		dir := filepath.Join(parent, "journal")
		if marked > 0 {
			j := openTiny(t, dir)
			fill(t, j, marked)
			finishBackground(t, j)
			fill(t, j, 70)
			if err := j.Discard(); err != nil {
				t.Fatal(err)
			}
		}
		before := contents(t, parent)
		j, err := open(dir, tiny, dryRunning)
		if err != nil || j.Size() != marked || j.Recovered() != (marked > 0) {
			t.Fatalf("with %d leaves: %v", marked, err)
		}
		leaves, hashes := leavesOf(0, 90)
		if err := errors.Join(j.Append(0, leaves, hashes), j.AppendOutcomes(0, outcomesOf(0, 90)), j.Sync(), j.Verify(nil)); err != nil {
			t.Fatal(err)
		}
		if root, err := j.Root(90); err != nil || root != rootOf(90) {
			t.Errorf("the root is %v, %v", root, err)
		}
		if _, diverged := errors.AsType[*DivergedError](j.Append(1, leaves[:1], hashes[:1])); !diverged {
			t.Error("another leaf was accepted")
		}
		mustClose(t, j)
		if !maps.Equal(before, contents(t, parent)) {
			t.Errorf("with %d leaves: the files have changed", marked)
		}
	}
}

// Whichever stored hash is wrong, a tile or a proof is right or an error. Open refuses a wrong hash of the last segment.
func TestWrongHashIsNeverServed(t *testing.T) {
	const size = 256 + 43
	dir, root := t.TempDir(), rootOf(size-9)
	j := openTiny(t, dir)
	fill(t, j, size)
	finishBackground(t, j)
	tiles := []tlog.Tile{{L: 0, N: 0, W: 256}, {L: 0, N: 0, W: 7}, {L: 0, N: 1, W: 43}, {L: 1, N: 0, W: 1}}
	read := func(tile tlog.Tile) ([]byte, error) { return j.TileData(tile.L, uint64(tile.N), tile.W) }
	right := map[tlog.Tile][]byte{}
	for _, tile := range tiles {
		var err error
		if right[tile], err = read(tile); err != nil {
			t.Fatal(err)
		}
	}
	prove := func() ([]tlog.Hash, error) {
		hashes, err := j.ProveRecords(size-9, []uint64{5, 6, 270})
		return hashes, errors.Join(err, j.CheckRoot(size-9, root))
	}
	rightProof, err := prove()
	if err != nil {
		t.Fatal(err)
	}
	flip := func(index int64) {
		b := make([]byte, 1)
		_, err := j.hashes.file.ReadAt(b, index*tlog.HashSize)
		b[0] ^= 1
		if _, failed := j.hashes.file.WriteAt(b, index*tlog.HashSize); err != nil || failed != nil {
			t.Fatal(err, failed)
		}
	}
	for index := range tlog.StoredHashCount(size) {
		flip(index)
		for _, tile := range tiles {
			if data, err := read(tile); err == nil && !bytes.Equal(data, right[tile]) {
				t.Errorf("with a wrong hash %d, tile %+v is wrong", index, tile)
			}
		}
		if hashes, err := prove(); err == nil && !slices.Equal(hashes, rightProof) {
			t.Errorf("with a wrong hash %d, the proof is wrong", index)
		}
		flip(index)
	}
	flip(tlog.StoredHashIndex(0, size-2))
	mustClose(t, j)
	for _, how := range []access{dryRunning, writing} {
		if _, err := open(dir, tiny, how); !errors.As(err, new(*DamagedError)) {
			t.Errorf("access %d: %v", how, err)
		}
	}
}
