package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
)

func TestReplaceOverwritesWhatACrashLeft(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for content, mode := range map[string]fs.FileMode{"secret": Private, "public": 0o644} {
		if err := os.WriteFile(path+TempSuffix, []byte("a longer half of a file"), Private); err != nil {
			t.Fatal(err)
		}
		if err := Replace(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != content {
			t.Errorf("read %q, %v", got, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != mode {
			t.Errorf("%s: %v, %v", content, info, err)
		}
		if _, err := os.Stat(path + TempSuffix); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the temporary file: %v", err)
		}
	}
}

func TestFailedReplaceKeepsTheOldContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := errors.Join(Replace(path, []byte("old"), Private), os.Mkdir(path+TempSuffix, 0o700)); err != nil {
		t.Fatal(err)
	}
	if Replace(path, []byte("new"), Private) == nil {
		t.Error("no error")
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != "old" {
		t.Errorf("read %q, %v", got, err)
	}
	if err := SyncDir(path + "-missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
}

func TestFillClosesAfterAnError(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	broken := errors.New("broken")
	if err := Fill(f, iotest.ErrReader(broken)); !errors.Is(err, broken) || !errors.Is(f.Close(), fs.ErrClosed) {
		t.Errorf("got %v, or the file is open", err)
	}
}
