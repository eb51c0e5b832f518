package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// damageSize leaves give a tiny journal sealed and plain segments, runs of two levels,
// and a generation file.
const damageSize = 150

// finishBackground syncs, and completes the work of the background workers.
func finishBackground(t testing.TB, j *Journal) {
	t.Helper()
	if err := j.Sync(); err != nil {
		t.Fatal(err)
	}
	j.workers.stop()
	j.workers.done, j.index.stopped = nil, nil
	for {
		more := false
		for _, q := range j.sequences() {
			did, err := q.sealNext()
			if err != nil {
				t.Fatal(err)
			}
			more = more || did
		}
		for _, step := range []func() (bool, error){j.index.writeNext, j.index.mergeNext} {
			did, err := step()
			if err != nil {
				t.Fatal(err)
			}
			more = more || did
		}
		if !more {
			break
		}
	}
	if err := j.Sync(); err != nil {
		t.Fatal(err)
	}
}

// damaged opens and verifies a journal, and returns the error.
func damaged(dir string) error {
	j, err := open(dir, tiny, reading)
	if err != nil {
		return err
	}
	return errors.Join(j.Verify(nil), j.Close())
}

// files returns the names of the files that a mark covers, and of the mark.
func files(t testing.TB, dir string) []string {
	t.Helper()
	var names []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if name, _ := filepath.Rel(dir, path); err == nil && !d.IsDir() && name != lockName {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func makeDamageable(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	j := openTiny(t, dir)
	fill(t, j, damageSize)
	finishBackground(t, j)
	mustClose(t, j)
	kinds := make(map[string]int)
	for _, name := range files(t, dir) {
		kinds[filepath.Ext(name)]++
	}
	if kinds[sealedSuffix] == 0 || kinds[plainSuffix] == 0 || kinds[runSuffix] == 0 || kinds[genSuffix] == 0 {
		t.Fatalf("the journal lacks a kind of file: %v", kinds)
	}
	if err := damaged(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantDamage(t *testing.T, err error, name, change string, args ...any) {
	t.Helper()
	d, ok := errors.AsType[*DamagedError](err)
	if !ok || d.File != name {
		t.Errorf("%s: "+change+": %v", append(append([]any{name}, args...), err)...)
	}
}

func TestEveryShortenedFileIsNamed(t *testing.T) {
	dir := makeDamageable(t)
	for _, name := range files(t, dir) {
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range []int{0, 1, 10, len(data) / 2, len(data) - 5, len(data) - 1} {
			if err := os.WriteFile(path, data[:n], 0o600); err != nil {
				t.Fatal(err)
			}
			wantDamage(t, damaged(dir), name, "cut to %d of %d bytes", n, len(data))
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEveryMissingFileIsNamed(t *testing.T) {
	dir := makeDamageable(t)
	for _, name := range files(t, dir) {
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		_, err = open(dir, tiny, writing)
		d, ok := errors.AsType[*DamagedError](err)
		if !ok || d.File == "" || !strings.HasPrefix(name, d.File) {
			t.Errorf("%s removed: %v", name, err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := damaged(dir); err != nil {
		t.Fatalf("after all files were put back: %v", err)
	}
}

// If two files of one kind are swapped, every checksum in them is right, but the place
// of one is wrong.
func TestSwappedFilesAreNamed(t *testing.T) {
	dir := makeDamageable(t)
	swap := func(a, b string) {
		t.Helper()
		third := filepath.Join(dir, "third")
		for _, step := range [][2]string{{a, third}, {b, a}, {third, b}} {
			if err := os.Rename(step[0], step[1]); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, pair := range [][2]string{
		{"leaves/0000000000.sealed", "leaves/0000000001.sealed"},
		{"leaves/0000000000.sealed", "outcomes/0000000000.sealed"},
		{"leaves/0000000009.plain", "outcomes/0000000009.plain"},
	} {
		a, b := filepath.Join(dir, pair[0]), filepath.Join(dir, pair[1])
		swap(a, b)
		wantDamage(t, damaged(dir), pair[0], "swapped with %s", pair[1])
		swap(a, b)
	}
}

func TestVerifyReadsPastTheCache(t *testing.T) {
	dir := makeDamageable(t)
	j := openTiny(t, dir)
	defer j.Close()
	for i := range uint64(damageSize) {
		if _, err := j.Leaf(i); err != nil {
			t.Fatal(err)
		}
	}
	name := filepath.Join("leaves", "0000000000"+sealedSuffix)
	whole, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	whole[len(whole)/4] ^= 1
	if err := os.WriteFile(filepath.Join(dir, name), whole, 0o600); err != nil {
		t.Fatal(err)
	}
	wantDamage(t, j.Verify(nil), name, "a flipped bit in a cached block")
}
