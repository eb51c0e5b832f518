package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/format"
)

// A node stamps its directory, and neither it nor its stores repair a file of a newer release.
func TestVersionsOfDirectory(t *testing.T) {
	c := newCommittee(t)
	n := c.open(0)
	if err := n.RecordBackup(); err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	d := n.dir
	for _, path := range []string{d.path(format.DirFile), d.identity(), d.lastBackup()} {
		if !format.IsNewer(format.JSON(0)(path)) {
			t.Errorf("%s has no version", path)
		}
	}
	config := n.config
	for _, file := range []struct {
		path, old, newer string
		open             func() error
	}{
		{d.lastBackup(), `"version": 1`, `"version": 2`, func() error { _, err := New(config); return err }},
		{filepath.Join(d.journal(), "mark"), "mark 1", "mark 2", func() error { _, err := journal.Open(d.journal()); return err }},
		{d.statements(), "statements 10 layout", "statements 11 layout", func() error { _, _, err := statements.Open(d.statements(), ""); return err }},
	} {
		content, _ := os.ReadFile(file.path)
		content = bytes.ReplaceAll(content, []byte(file.old), []byte(file.newer))
		if err := os.WriteFile(file.path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		err := file.open()
		if left, _ := os.ReadFile(file.path); !format.IsNewer(err) || !bytes.Equal(left, content) {
			t.Errorf("%s was changed, or not refused: %v", file.path, err)
		}
	}
}

func TestSignaturesWithStamp(t *testing.T) {
	path := filepath.Join(t.TempDir(), "signatures.json")
	if err := writeStamped(path, map[string]cosignatureAnswer{"north": {Size: 7}}); err != nil {
		t.Fatal(err)
	}
	if s, err := openNewestSignatures(path); err != nil || len(s.of) != 1 || s.get("north").Size != 7 {
		t.Errorf("got %+v, %v", s, err)
	}
}
