package journal

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDeprecatedSyncInSteps(t *testing.T) {
	j, steps := openTiny(t, t.TempDir()), 0
	defer mustClose(t, j)
	leaves, hashes := leavesOf(0, 3)
	if err := j.Append(0, leaves, hashes); err != nil {
		t.Fatal(err)
	}
	if err := j.SyncInSteps(func(string) { steps++ }); err != nil || steps == 0 {
		t.Errorf("%d steps, %v", steps, err)
	}
}

func TestDeprecatedOpenDryRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "journal")
	j, err := OpenDryRun(dir)
	must(t, err)
	fill(t, j, 3)
	mustClose(t, j)
	if _, err := os.Stat(dir); err == nil {
		t.Error("a dry run has created the directory")
	}
}
