package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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

	delay time.Duration // of each tile

	mu      sync.Mutex
	fetched []string // paths
	written Written  // by the last run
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
	time.Sleep(j.delay) //nolint:forbidigo // a delay in the virtual time of a bubble
	j.mu.Lock()
	defer j.mu.Unlock()
	j.fetched = append(j.fetched, client.TilePath(t))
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
	m.Chain = []byte("chain")
	m.PolicyFor = policyFor
	m.Policy, _ = policyFor(m.Note, m.Chain)
	j.fetched = nil
	j.written, err = m.Write(context.Background())
	return err
}

// After each run the mirror has all tiles of its size, across the borders of tiles on three levels.
func TestMirrorGrows(t *testing.T) {
	j, dir := newJournal("leaf", 66_000), t.TempDir()
	for _, size := range []uint64{1, 1, 255, 256, 300, 1_000, 65_536, 66_000} {
		if err := j.mirror(dir, size, false); err != nil {
			t.Fatal(size, err)
		}
		if len(j.written.Repaired) > 0 {
			t.Errorf("size %d: a sound mirror was repaired: %q", size, j.written.Repaired)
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

// tilesIn returns the content of all tiles and bundles by their paths.
func tilesIn(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), "tile", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(content)
		return err
	})
	must(t, err)
	return files
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// damages change the content of a file. nil removes it.
var damages = map[string]func(content []byte) []byte{
	"missing":       func([]byte) []byte { return nil },
	"empty":         func([]byte) []byte { return []byte{} },
	"truncated":     func(c []byte) []byte { return c[:len(c)/2] },
	"longer":        func(c []byte) []byte { return append(c, c...) },
	"a flipped bit": func(c []byte) []byte { c[len(c)-1] ^= 4; return c },
}

func damage(t *testing.T, path string, change func([]byte) []byte) {
	content, err := os.ReadFile(path)
	must(t, err)
	if content = change(content); content == nil {
		must(t, os.Remove(path))
	} else {
		must(t, os.WriteFile(path, content, 0o600))
	}
}

// Each damaged file is named and repaired, whether the journal stays, grows within its tile, or fills that tile.
func TestEachDamagedTileIsRepaired(t *testing.T) {
	const earlier, old = 520, 530
	j, template := newJournal("leaf", 800), t.TempDir()
	must(t, j.mirror(template, earlier, true))
	must(t, j.mirror(template, old, true))
	copied := func() string {
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(template)))
		return dir
	}
	for size, kinds := range map[uint64][]string{
		old: slices.Collect(maps.Keys(damages)), 540: {"missing"}, 800: {"truncated"},
	} {
		sound := copied()
		must(t, j.mirror(sound, size, true))
		want, usual := tilesIn(t, sound), j.fetched
		for name := range tilesIn(t, template) {
			for _, kind := range kinds {
				if kind == "missing" && strings.HasSuffix(name, fmt.Sprint(".p/", earlier%full)) {
					continue // no checkpoint of the mirror needs it
				}
				dir := copied()
				damage(t, filepath.Join(dir, name), damages[kind])
				must(t, j.mirror(dir, size, true))
				if !slices.Equal(j.written.Repaired, []string{name}) || !maps.Equal(tilesIn(t, dir), want) {
					t.Errorf("size %d, %s %s: the mirror differs from a sound one, or repaired %q", size, name, kind, j.written.Repaired)
				}
				if len(j.fetched) > len(usual)+1 {
					t.Errorf("size %d, %s %s: fetched %q", size, name, kind, j.fetched)
				}
			}
		}
	}
}

func TestStoredTilesAreNotFetchedAgain(t *testing.T) {
	j, dir := newJournal("leaf", 1_300), t.TempDir()
	j.forged = "tile/entries/003"
	if err := j.mirror(dir, 1_300, true); !errors.Is(err, ErrForged) {
		t.Fatal(err)
	}
	j.forged = ""
	border := []string{"tile/0/005.p/20", "tile/1/000.p/5"}
	for _, more := range [][]string{{"tile/entries/003", "tile/0/004", "tile/entries/004", "tile/entries/005.p/20"}, nil} {
		must(t, j.mirror(dir, 1_300, true))
		slices.Sort(j.fetched) // some are fetched side by side
		if want := slices.Sorted(slices.Values(slices.Concat(border, more))); !slices.Equal(j.fetched, want) || len(j.written.Repaired) > 0 {
			t.Errorf("fetched %q, want %q; repaired %q", j.fetched, want, j.written.Repaired)
		}
	}
}

func TestDamageThatStaysIsAnError(t *testing.T) {
	j := newJournal("leaf", 300)
	for name, want := range map[string]string{
		"tile/0/000": "tile/0/000 is corrupt or missing, and stays so", "tile/entries/000": "entries/000 is corrupt", "checkpoint": "checkpoint is corrupt",
	} {
		dir := t.TempDir()
		j.forged = ""
		must(t, j.mirror(dir, 300, true))
		damage(t, filepath.Join(dir, name), damages["truncated"])
		j.forged = name
		if err := j.mirror(dir, 300, true); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// policyFor accepts a note without signatures. Each note has a policy of its own.
func policyFor(note, chain []byte) ([]byte, error) {
	if string(chain) != "chain" || !strings.HasSuffix(string(note), "\n\n") {
		return nil, errors.New("not verified")
	}
	return append([]byte("policy for "), note...), nil
}

func TestDamagedProofIsNamed(t *testing.T) {
	j := newJournal("leaf", 30)
	for _, name := range []string{chainName, policyName, checkpointName} {
		dir := t.TempDir()
		must(t, j.mirror(dir, 20, false))
		damage(t, filepath.Join(dir, name), func(b []byte) []byte { return append(b, "x\n"...) })
		must(t, j.mirror(dir, 20, false))
		if !slices.Equal(j.written.Repaired, []string{name}) {
			t.Errorf("%s: repaired %q", name, j.written.Repaired)
		}
	}
}

func TestAllTilesAreLost(t *testing.T) {
	j := newJournal("leaf", 300)
	for _, entries := range []bool{false, true} {
		dir := t.TempDir()
		must(t, os.Chmod(dir, 0o755))
		must(t, j.mirror(dir, 300, entries))
		want := tilesIn(t, dir)
		must(t, os.RemoveAll(filepath.Join(dir, "tile")))
		if !entries && j.mirror(dir, 300, true) == nil {
			t.Error("a public mirror got entries")
		}
		must(t, j.mirror(dir, 300, entries))
		if !maps.Equal(tilesIn(t, dir), want) || len(j.written.Repaired) != len(want) {
			t.Errorf("entries %v: repaired %q", entries, j.written.Repaired)
		}
	}
}

func TestTilesAreFetchedSideBySide(t *testing.T) {
	const roundTrip = 600 * time.Millisecond
	j := newJournal("leaf ", 48*full+3)
	j.delay = roundTrip
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := j.mirror(t.TempDir(), 48*full+3, true)
		if trips := time.Since(began) / roundTrip; err != nil || len(j.fetched) != 99 || trips > 20 {
			t.Errorf("%d tiles took %d round trips: %v", len(j.fetched), trips, err)
		}
	})
}
