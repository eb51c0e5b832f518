//go:build system

package journal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// Opening or verifying finds any flipped byte, and names its file.
func TestSystemEveryFlippedByteIsNamed(t *testing.T) {
	dir := makeDamageable(t)
	for _, name := range files(t, dir) {
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		// Every byte near both ends. Between them, every 23rd byte, which reaches each
		// column of each kind of row.
		for at := 0; at < len(data); at++ {
			if testing.Short() && at%5 != 0 || at > 120 && at < len(data)-120 && at%23 != 0 {
				continue
			}
			altered := bytes.Clone(data)
			altered[at] ^= 1 << (at % 8)
			if err := os.WriteFile(path, altered, 0o600); err != nil {
				t.Fatal(err)
			}
			wantDamage(t, damaged(dir), name, "byte %d of %d flipped", at, len(data))
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := damaged(dir); err != nil {
		t.Fatalf("after all bytes were put back: %v", err)
	}
}
