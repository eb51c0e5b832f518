//go:build system

package compat

import (
	"io/fs"
	"os"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The receipts and outboxes of e62c18a4 work today. Its nodes need a migration, and each command
// that meets them states so.
func TestDataOfE62c18a4(t *testing.T) {
	t.Parallel()
	w := openWorld(t, stored(needsMigration, "world.tar.gz"), toolset{source: absolute(t, root), program: rig.Program()})
	before := w.contents()

	w.expect("", w.tv("genesis verify genesis.json"))
	proofs := []string{"reading-2.tlog-proof", "settlement-1.tlog-proof"}
	for _, trust := range []string{"--genesis genesis.json", "--genesis genesis.json --policy-chain chain.json", "--policy policy"} {
		w.expect(`"verified": 2,`, w.tv("receipt verify --json "+trust, proofs...))
	}
	for _, trust := range []string{"--genesis genesis.json", "--genesis genesis.json --chain chain.json", "--policy policy"} {
		w.verifyInLibraries(trust, proofs)
	}
	for _, node := range []string{"a", "b", "c"} {
		for _, line := range [][]string{
			w.serve(node),
			w.tv("audit --genesis genesis.json --journal " + node + "/journal"),
			w.tv("node doctor --dir " + node),
		} {
			w.refuses(line, `v0\.1\.0`, `not\s+corrupt`, `tallyvault\s+migrate`)
		}
	}
	after := w.contents()
	for name := range after {
		if _, existed := before[name]; !existed {
			t.Errorf("%s was added", name)
		}
	}
	for name, content := range before {
		if now, exists := after[name]; !exists || now != content {
			t.Errorf("%s was changed or removed", name)
		}
	}

	for language, outbox := range map[string]string{"python": "py.outbox", "node": "js.outbox"} {
		for range 2 { // before and after its migration
			if got, want := w.fates(language, outbox), "accepted stored"; got != want {
				t.Errorf("the outbox for %s has the readings %q, want %q", language, got, want)
			}
		}
	}
}

// contents returns all files and directories of a world by name.
func (w *world) contents() map[string]string {
	all := map[string]string{}
	must(w.t, fs.WalkDir(os.DirFS(w.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if all[name] = ""; err == nil && !entry.IsDir() {
			all[name] = string(read(w.t, w.path(name)))
		}
		return err
	}))
	return all
}
