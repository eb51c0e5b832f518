package mirror

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A journal is a source in memory.
type journal struct {
	hashes []tlog.Hash
	text   string // begins each leaf
	forged string // the path of a tile with a wrong last byte
}

func newJournal(text string, size int64) *journal {
	j := &journal{text: text}
	for i := range size {
		more, _ := tlog.StoredHashes(i, j.leaf(i), j) // j has all hashes
		j.hashes = append(j.hashes, more...)
	}
	return j
}

func (j *journal) leaf(i int64) []byte { return fmt.Append(nil, j.text, i) }

func (j *journal) ReadHashes(indexes []int64) (out []tlog.Hash, err error) {
	for _, i := range indexes {
		out = append(out, j.hashes[i])
	}
	return out, nil
}

func (j *journal) Root(size uint64) (tlog.Hash, error) { return tlog.TreeHash(int64(size), j) }

func (j *journal) Tile(t tlog.Tile) (data []byte, err error) {
	if t.L >= 0 {
		data, err = tlog.ReadTileData(t, j)
	}
	for i := 0; t.L < 0 && i < t.W; i++ {
		leaf := j.leaf(t.N*full + int64(i))
		data = append(binary.BigEndian.AppendUint16(data, uint16(len(leaf))), leaf...)
	}
	if client.TilePath(t) == j.forged {
		data[len(data)-1]++
	}
	return data, err
}

func (j *journal) mirror(dir string, size uint64, entries bool) error {
	root, err := j.Root(size)
	if err != nil {
		return err
	}
	cp := proof.Checkpoint{Origin: "o/0", Size: size, Root: root}
	m := &Mirror{Dir: dir, Entries: entries, Source: j, Checkpoint: cp, Note: []byte(cp.Text() + "\n"), Progress: func(_, _ uint64) {}}
	_, err = m.Write()
	return err
}

// After each run the mirror has all tiles of its size, across the borders of tiles on three levels.
func TestMirrorGrows(t *testing.T) {
	j, dir := newJournal("leaf", 66_000), t.TempDir()
	for _, size := range []uint64{1, 1, 255, 256, 300, 1_000, 65_536, 66_000} {
		if err := j.mirror(dir, size, false); err != nil {
			t.Fatal(size, err)
		}
		for _, tile := range tlog.NewTiles(height, 0, int64(size)) {
			want, _ := j.Tile(tile)
			if got, err := os.ReadFile(filepath.Join(dir, client.TilePath(tile))); string(got) != string(want) {
				t.Fatalf("size %d, %s: %v", size, tile.Path(), err)
			}
		}
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "tile/*/*.p")); len(left) != 3 {
		t.Errorf("partial tiles: %v", left)
	}
}

func TestForgedTilesAreNotWritten(t *testing.T) {
	j := newJournal("leaf", 600)
	for _, j.forged = range []string{"tile/0/001", "tile/0/002.p/88", "tile/1/000.p/2", "tile/entries/000", "tile/entries/002.p/88"} {
		dir := t.TempDir()
		err := j.mirror(dir, 600, true)
		_, tile := os.Stat(filepath.Join(dir, j.forged))
		_, checkpoint := os.Stat(filepath.Join(dir, "checkpoint"))
		if !errors.Is(err, ErrForged) || tile == nil || checkpoint == nil {
			t.Errorf("%s: %v; %v; %v", j.forged, err, tile, checkpoint)
		}
	}
}

func TestRefusedDirectories(t *testing.T) {
	j, public, private, used := newJournal("leaf", 30), t.TempDir(), t.TempDir(), t.TempDir()
	if err := errors.Join(j.mirror(public, 20, false), j.mirror(private, 20, true), os.WriteFile(filepath.Join(used, "policy"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(private); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the private mirror: %v, %v", info, err)
	}
	for want, err := range map[string]error{
		"is a public mirror":  j.mirror(public, 30, true),
		"is a private mirror": j.mirror(private, 30, false),
		"is no mirror":        j.mirror(used, 30, false),
		"the node only 10":    j.mirror(public, 10, false),
		"does not continue":   newJournal("other", 30).mirror(public, 30, false),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestMirrorOfNewerRelease(t *testing.T) {
	j, dir := newJournal("leaf", 30), t.TempDir()
	stamp := filepath.Join(dir, format.DirFile)
	if err := j.mirror(dir, 20, false); err != nil || !format.IsNewer(format.JSON(0)(stamp)) {
		t.Fatalf("the mirror has no version: %v", err)
	}
	if err := os.WriteFile(stamp, []byte(`{"version": 2}`), 0o600); err != nil {
		t.Fatal(err)
	}
	err := j.mirror(dir, 30, false)
	if tiles, _ := filepath.Glob(filepath.Join(dir, "tile/0/000.p/30")); !format.IsNewer(err) || len(tiles) > 0 {
		t.Errorf("got %v, and the new tiles %v", err, tiles)
	}
}
