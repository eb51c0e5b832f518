//go:build system

package journal

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// Opening or verifying finds any flipped byte, and names its file.
func TestSystemEveryFlippedByteIsNamed(t *testing.T) {
	dir := makeDamageable(t)
	sparse := testing.Short() || !testrun.Full()
	for _, name := range files(t, dir) {
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		// Every byte near both ends. Between them, every 23rd byte, which reaches each
		// column of each kind of row.
		for at := 0; at < len(data); at++ {
			if sparse && at%5 != 0 || at > 120 && at < len(data)-120 && at%23 != 0 {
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

func TestSystemRandomHistories(t *testing.T) {
	n := 0
	base := t.TempDir()
	property.CheckCostly(t, 20, func(rt *rapid.T) {
		n++
		h := &history{t: rt, dir: filepath.Join(base, fmt.Sprint(n))}
		h.open()
		defer func() { h.j.release(); os.RemoveAll(h.dir) }()
		steps := map[string]func(*rapid.T){}
		for name, step := range map[string]func(){
			"leaves": h.appendLeaves, "outcomes": h.appendOutcomes, "put": h.put,
			"sync": h.sync, "reopen": h.reopen, "crash": h.crash, "": h.compare,
		} {
			steps[name] = func(t *rapid.T) { h.t = t; step() }
		}
		rt.Repeat(steps)
		h.t = rt
		h.check(h.j.Verify(nil))
	})
}
