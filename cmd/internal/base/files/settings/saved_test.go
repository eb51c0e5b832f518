package settings

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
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
	top, _, _ := strings.Cut(strings.TrimPrefix(path, home+"/"), "/") // .config, or Library on macOS
	if err := os.RemoveAll(filepath.Join(home, top)); err != nil {
		t.Fatal(err)
	}
	if err := WriteSaved(Saved{Genesis: "/genesis.json"}); !errors.Is(err, ErrOthersHome) {
		t.Errorf("saving: %v", err)
	}
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("root left %v, %v", left, err)
	}
}
