package settings

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// With sudo, HOME may be another user's. Root leaves no file there, and removes none.
func TestRootLeavesOthersHomesAlone(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can give a directory to another user")
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", "")
	if err := WriteSaved(Saved{Genesis: "/genesis.json"}); err != nil {
		t.Fatalf("root's own home: %v", err)
	}
	path, err := SavedFile()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(home, 1234, 1234); err != nil {
		t.Fatal(err)
	}
	if err := ClearSaved(); !errors.Is(err, ErrOthersHome) {
		t.Errorf("clearing: %v", err)
	}
	if err := os.RemoveAll(filepath.Dir(filepath.Dir(path))); err != nil {
		t.Fatal(err)
	}
	if err := WriteSaved(Saved{Genesis: "/genesis.json"}); !errors.Is(err, ErrOthersHome) {
		t.Errorf("saving: %v", err)
	}
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("root left %v, %v", left, err)
	}
}
