package journal

import (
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
