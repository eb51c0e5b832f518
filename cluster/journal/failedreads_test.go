package journal

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/internal/storagefault"

	"golang.org/x/mod/sumdb/tlog"
)

// readEverything uses each kind of read, and ignores the errors as a careless caller would.
func readEverything(j *Journal) {
	size := j.Size()
	for i := range size {
		_, _ = j.Leaf(i)
		_, _ = j.Outcome(i)
		_, _ = j.Get(keyOf(i))
		_, _ = j.ProveRecord(size, i)
		_, _ = j.ProveTree(size, i+1)
	}
	_ = j.CheckRoot(size, rootOf(size))
}

// Damage in any file of an open journal is remembered. The stored description repeats the read, which fails until the bytes are right.
func TestFailedReadsAreRemembered(t *testing.T) {
	dir, kinds := makeDamageable(t), map[string]bool{}
	for _, name := range files(t, dir) {
		j, err := open(dir, tiny, reading)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, name)
		whole, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		readEverything(j)
		var reads []FailedRead
		stored, _ := json.Marshal(j.TakeFailedReads())
		if err := json.Unmarshal(stored, &reads); err != nil {
			t.Fatal(err)
		}
		for _, r := range reads {
			kinds[r.Kind] = true
			if _, damaged := errors.AsType[*DamagedError](j.Repeat(r)); !damaged || r.File != name {
				t.Errorf("%s is empty, but %+v succeeds or names another file", name, r)
			}
		}
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, r := range reads {
			if err := j.Repeat(r); err != nil {
				t.Errorf("%s is whole again: %v", name, err)
			}
		}
		mustClose(t, j)
	}
	if len(kinds) != 4 {
		t.Errorf("reads failed in %v, want leaves, outcomes, hashes and index", kinds)
	}
}

// Each wrong hash is found by a proof, a tile or the comparison with a checkpoint.
func TestWrongHashesAreRemembered(t *testing.T) {
	const size = tileWidth
	dir := t.TempDir()
	j := openTiny(t, dir)
	defer mustClose(t, j)
	fill(t, j, size)
	wrong := make([]byte, tlog.HashSize)
	for _, c := range []struct {
		kind  string
		level int
		read  func()
	}{
		{readRecordProof, 0, func() { _, _ = j.ProveRecord(size, 1) }},
		{readTreeProof, 0, func() { _, _ = j.ProveTree(size, 1) }},
		{readTile, 0, func() { _, _ = j.TileData(0, 0, tileWidth) }},
		{readRoot, tileHeight, func() { _ = j.CheckRoot(size, rootOf(size)) }},
	} {
		if _, err := j.hashes.file.WriteAt(wrong, tlog.StoredHashIndex(c.level, 0)*tlog.HashSize); err != nil {
			t.Fatal(err)
		}
		c.read()
		if reads := j.TakeFailedReads(); len(reads) != 1 || reads[0].Kind != c.kind || j.Repeat(reads[0]) == nil {
			t.Errorf("%s: %+v", c.kind, reads)
		}
		j.TakeFailedReads()
	}
}

// A bad request, and the error of a caller's function, say nothing about the storage.
func TestBadRequestsAreNoFailedReads(t *testing.T) {
	j := openTiny(t, t.TempDir())
	fill(t, j, 20)
	_, _ = j.Leaf(20)
	_, _ = j.ProveTree(20, 0)
	_, _ = j.ProveRecord(21, 3)
	_, _ = j.TileData(9, 0, 1)
	_, _ = j.ReadHashes([]int64{-1})
	_ = j.Leaves(5, 2, nil)
	_ = j.Leaves(0, 20, func(uint64, []byte) error { return fs.ErrPermission })
	if err := j.Repeat(FailedRead{Kind: readIndex}); !errors.Is(err, ErrUnknownRead) {
		t.Errorf("a read without its key: %v", err)
	}
	mustClose(t, j)
	readEverything(j)
	if reads := j.TakeFailedReads(); reads != nil {
		t.Errorf("%+v", reads)
	}
}

// Sealing and merging take a file off the list before they remove it.
func TestFilesAreThoseOfTheNextOpening(t *testing.T) {
	dir := t.TempDir()
	j := openTiny(t, dir)
	fill(t, j, 300)
	mustClose(t, j)
	j = openTiny(t, dir)
	defer mustClose(t, j)
	listed := map[string]bool{}
	for _, f := range j.Files() {
		listed[filepath.Ext(f.Path)] = true
		err := f.Check()
		stillListed := slices.ContainsFunc(j.Files(), func(now storagefault.File) bool { return now.Path == f.Path })
		if err != nil && stillListed {
			t.Error(err)
		}
	}
	for _, suffix := range []string{plainSuffix, runSuffix} {
		if !listed[suffix] {
			t.Errorf("no %s file is listed", suffix)
		}
	}
}
