package dryrun

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestMkdirAllFailsLikeTheRealOne(t *testing.T) {
	for _, name := range []string{".", "new", "new/below", "file", "file/below", "broken", "broken/below"} {
		dir := t.TempDir()
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "file"), nil, 0o600), os.Symlink("nowhere", filepath.Join(dir, "broken"))); err != nil {
			t.Fatal(err)
		}
		dry := Disk{Dry: true}.MkdirAll(filepath.Join(dir, name))
		if err := (Disk{Dry: true}).Replace(filepath.Join(dir, "other"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if entries, err := os.ReadDir(dir); err != nil || len(entries) != 2 {
			t.Errorf("%s: the dry run left %v, %v", name, entries, err)
		}
		if wet := (Disk{}).MkdirAll(filepath.Join(dir, name)); fmt.Sprint(dry) != fmt.Sprint(wet) {
			t.Errorf("%s: the dry run returns %v, and the real one %v", name, dry, wet)
		}
	}
}
