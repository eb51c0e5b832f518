package userfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestBothStoresBehaveAlike(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, store := range []Store{NewMemory(100), Disk{}} {
		path := filepath.Join("report", "a.json")
		if _, err := Read(store, path, 10); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%T: reading a missing file: %v", store, err)
		}
		err := errors.Join(store.MkdirAll("report"), store.Create(path, strings.NewReader("1")), store.Replace(path, strings.NewReader("22")))
		if again := store.Create(path, strings.NewReader("3")); err != nil || !errors.Is(again, fs.ErrExist) {
			t.Errorf("%T: writing: %v, and again: %v", store, err, again)
		}
		content, _ := Read(store, path, 2)
		entries, _ := store.ReadDir("report")
		if _, err := Read(store, path, 1); string(content) != "22" || len(entries) != 1 || err == nil {
			t.Errorf("%T has %q in %v, and beyond the limit: %v", store, content, entries, err)
		}
	}
}

func TestMemoryHasNoFileOfTheDisk(t *testing.T) {
	whole, _ := filepath.Abs("store.go")
	for _, path := range []string{"store.go", "../userfiles/store.go", whole, "."} {
		if _, err := Read(NewMemory(100), path, 1<<20); !errors.Is(err, errNotChosen) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	m := NewMemory(4)
	if err := errors.Join(m.Give("a", strings.NewReader("12")), m.Create("b", strings.NewReader("1")), m.Replace("b", strings.NewReader("12"))); err != nil {
		t.Fatal(err)
	}
	if err := m.Create("c", strings.NewReader("1")); err == nil || !slices.Equal(m.Written(), []string{"b"}) {
		t.Errorf("beyond the limit: %v, and the written files are %q", err, m.Written())
	}
	scratch, _ := m.Scratch()
	if _, err := scratch.Write([]byte("12345")); err == nil {
		t.Error("a scratch file has no limit")
	}
}

// A killed import cannot clean up, so its copy must have no name even while it is in use.
func TestScratchHasNoName(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	scratch, err := Disk{}.Scratch()
	if err != nil {
		t.Fatal(err)
	}
	defer scratch.Close()
	if _, err := scratch.Write([]byte("readings")); err != nil {
		t.Fatal(err)
	}
	if named, err := os.ReadDir(temporary); err != nil || len(named) > 0 {
		t.Errorf("a killed process would leave %v, %v", named, err)
	}
}
