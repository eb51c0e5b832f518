package cluster

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

const testImage = imagePrefix + "00"

// writeSnapshots lets Raft's store write snapshots of term 2 that share one image, and returns their directories.
func writeSnapshots(t *testing.T, raftDir string, indexes ...uint64) (dirs []string) {
	t.Helper()
	store, err := raft.NewFileSnapshotStore(raftDir, len(indexes), io.Discard)
	mustSucceed(t, err)
	image := filepath.Join(t.TempDir(), testImage)
	mustSucceed(t, os.WriteFile(image, []byte("image"), 0o600))
	_, wire := raft.NewInmemTransport("")
	for _, index := range indexes {
		sink, err := store.Create(1, index, 2, raft.Configuration{}, 1, wire)
		mustSucceed(t, err)
		_, err = io.WriteString(sink, "state")
		mustSucceed(t, errors.Join(err, sink.Close()))
		dir := filepath.Join(raftDir, snapshotDir, sink.ID())
		mustSucceed(t, os.Link(image, filepath.Join(dir, testImage)))
		dirs = append(dirs, dir)
	}
	return dirs
}

// openSnapshotFiles opens the snapshots in Raft's directory for reading and writing.
func openSnapshotFiles(raftDir string) (*snapshotFiles, error) {
	s, err := inspectSnapshotFiles(raftDir)
	if err != nil {
		return nil, err
	}
	return s, s.cleanUp()
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pathsBelow(t *testing.T, dir string) (paths []string) {
	t.Helper()
	mustSucceed(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	}))
	return paths
}

// Released versions remove the oldest snapshot file by file, so a crash can leave any of its files.
func TestHalfRemovedSnapshotIsCleanedUp(t *testing.T) {
	files := []string{snapshotMeta, snapshotState, testImage}
	for removed := range 1 << len(files) {
		raftDir := t.TempDir()
		dirs := writeSnapshots(t, raftDir, 9, 10, 100) // the oldest is the last by its name
		for i, file := range files {
			if removed&(1<<i) != 0 {
				mustSucceed(t, os.Remove(filepath.Join(dirs[0], file)))
			}
		}
		before := pathsBelow(t, raftDir)
		s, err := inspectSnapshotFiles(raftDir)
		mustSucceed(t, err)
		if after := pathsBelow(t, raftDir); !slices.Equal(after, before) {
			t.Errorf("the inspection changed %v to %v", before, after)
		}
		mustSucceed(t, s.cleanUp())
		want := slices.DeleteFunc(before, func(path string) bool { return strings.HasPrefix(path, dirs[0]) })
		if got := pathsBelow(t, raftDir); !slices.Equal(got, want) {
			t.Errorf("the directory holds %v, want %v", got, want)
		}
		if kept, err := s.List(); err != nil || len(kept) != 1 || kept[0].Index != 100 {
			t.Errorf("offered: %v, %v", kept, err)
		}
	}
}

func TestOlderSnapshotNeverReplacesTheNewest(t *testing.T) {
	describe := func(from, to string) func(string) error {
		return func(dir string) error {
			path := filepath.Join(dir, snapshotMeta)
			text, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(path, []byte(strings.Replace(string(text), from, to, 1)), 0o600))
		}
	}
	for name, damage := range map[string]func(dir string) error{
		"no description": func(dir string) error { return os.Remove(filepath.Join(dir, snapshotMeta)) },
		"no files":       func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) },
		"a plain file":   func(dir string) error { return errors.Join(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600)) },
		"another name":   func(dir string) error { return os.Rename(dir, dir+".old") },
		"an older name":  func(dir string) error { return os.Rename(dir, filepath.Join(filepath.Dir(dir), "2-3-4")) },
		"another index":  describe(`"Index":100`, `"Index":101`),
		"another term":   describe(`"Term":2`, `"Term":3`),
	} {
		raftDir := t.TempDir()
		mustSucceed(t, damage(writeSnapshots(t, raftDir, 9, 10, 100)[2]))
		before := pathsBelow(t, raftDir)
		_, err := openSnapshotFiles(raftDir)
		if _, ok := errors.AsType[*DamagedSnapshotError](err); !ok {
			t.Errorf("%s: %v", name, err)
		}
		if after := pathsBelow(t, raftDir); !slices.Equal(after, before) {
			t.Errorf("%s: the refusal changed %v to %v", name, before, after)
		}
	}
}

func TestEmptyDirectoryIsNoSnapshot(t *testing.T) {
	raftDir := t.TempDir()
	writeSnapshots(t, raftDir, 9, 10)
	mustSucceed(t, os.Mkdir(filepath.Join(raftDir, snapshotDir, "spare"), 0o700))
	s, err := openSnapshotFiles(raftDir)
	mustSucceed(t, err)
	if kept, err := s.List(); err != nil || len(kept) != 1 || kept[0].Index != 10 {
		t.Errorf("offered: %v, %v", kept, err)
	}
}
