//go:build system

package compat

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
)

var added = flag.String("add", "", "commit of a release to add to the guards, as eight hexadecimal digits")

// The scripts' nodes listen on the 19 ports after each of these.
const (
	worldPorts   = 25100
	erasPorts    = 25120
	clientPorts  = 25140
	upgradePorts = 25160
)

// TestAddRelease writes the files that a release lacks, with its own program and sources. It replaces no
// file, so a run that failed can be repeated.
func TestAddRelease(t *testing.T) {
	commit := *added
	if commit == "" {
		t.Skip("make compat-add runs this test")
	}
	if !regexp.MustCompile(`^[0-9a-f]{8}$`).MatchString(commit) {
		t.Fatalf("-add %s: want the first eight digits of a commit", commit)
	}
	defer func() {
		if t.Skipped() {
			t.Error("the release was not added")
		}
	}()
	tools := toolsOf(t, commit)
	must(t, os.MkdirAll(stored(commit, ""), 0o755))
	add := func(path string, produce func(path string)) {
		if exists(path) {
			t.Log("kept", path)
			return
		}
		produce(path)
		t.Log("wrote", path)
	}
	world := stored(commit, "world.tar.gz")
	add(stored(commit, "api.zip.zst"), func(path string) { write(t, path, packAPI(t, exportAPI(t, tools.source))) })
	add(stored(commit, "surface.txt"), func(path string) { write(t, path, []byte(strings.Join(surface(t, tools.source), "\n")+"\n")) })
	if commit == needsMigration {
		return
	}
	add(world, func(path string) { tools.script(t, worldPorts, "world.sh", path) })
	add(stored(commit, "eras.tar.zst"), func(path string) { tools.script(t, erasPorts, "eras.sh", world, path) })
	add(journalOf(commit), func(path string) { tools.script(t, erasPorts, "journal.sh", world, path) })
}
