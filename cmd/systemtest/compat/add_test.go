//go:build system

package compat

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"filippo.io/age"
)

var added = flag.String("add", "", "commit of a release to add to the guards, as eight hexadecimal digits")

// The scripts' nodes listen on the 19 ports after each of these.
const (
	worldPorts   = 25100
	erasPorts    = 25120
	clientPorts  = 25140
	upgradePorts = 25160
	claimPorts   = 25180
	payRunPorts  = 25200
)

// TestReleasedFilesAreAdded writes the files that a release lacks, with its own program and sources. It replaces
// nothing, so a run that failed can be repeated.
func TestReleasedFilesAreAdded(t *testing.T) {
	commit := *added
	if commit == "" {
		t.Skip("make compat-add runs this test")
	}
	if !regexp.MustCompile(`^[0-9a-f]{8}$`).MatchString(commit) {
		t.Fatalf("-add %s: want the first eight digits of a commit", commit)
	}
	defer failIfSkipped(t)
	tools := toolsOf(t, commit)
	must(t, os.MkdirAll(stored(commit, ""), 0o755))
	if all := releases(t); !slices.Contains(all, commit) {
		writeLines(t, orderFile, append(all, commit))
	}
	if !isStoredWhole(commit) {
		t.Run("offers", func(t *testing.T) { addOffers(t, commit, tools.source) })
		t.Run("data", func(t *testing.T) { addData(t, commit, tools) })
	}
	t.Run("members", func(t *testing.T) { addScripts(t, commit, tools.program) })
}

func failIfSkipped(t *testing.T) {
	if t.Skipped() {
		t.Error("the release was not added whole")
	}
}

// add produces a file unless it exists.
func add(t *testing.T, path string, produce func(path string)) {
	t.Helper()
	if exists(path) {
		t.Log("kept", path)
		return
	}
	produce(path)
	t.Log("wrote", path)
}

func addOffers(t *testing.T, commit, source string) {
	before := previous(t, commit)
	add(t, stored(commit, "surface.diff"), func(path string) {
		writeLines(t, path, surfaceDiff(surfaceOf(t, before), surface(t, source)))
	})
	add(t, stored(commit, "api.zip.zst"), func(path string) {
		write(t, path, packChangedAPI(t, exportAPI(t, sources(t, before)), exportAPI(t, source)))
	})
}

// addData continues one world under rules 1 in three ways. That world itself is not stored.
func addData(t *testing.T, commit string, tools toolset) {
	founded := filepath.Join(t.TempDir(), "world.tar.gz")
	resume := func(script string, args ...string) {
		if !exists(founded) {
			tools.script(t, worldPorts, "world.sh", founded)
		}
		tools.script(t, erasPorts, script, append([]string{founded}, args...)...)
	}
	add(t, worldOf(commit), func(path string) {
		identity, err := age.GenerateX25519Identity()
		must(t, err)
		resume("fund.sh", path, identity.String(), identity.Recipient().String())
	})
	add(t, erasOf(commit), func(path string) { resume("eras.sh", path) })
	add(t, journalOf(commit), func(path string) { resume("journal.sh", path) })
	add(t, sealedOf(commit), func(path string) { tools.script(t, erasPorts, "sealed.sh", erasOf(longJournal), path) })
}

// addScripts runs the scripts of a release with its own program, and stores the JSON members of their calls.
func addScripts(t *testing.T, commit, program string) {
	defer failIfSkipped(t)
	path := stored(commit, "members.txt")
	var all []string
	if exists(path) {
		all = lines(string(read(t, path)))
	}
	var writing sync.Mutex
	for _, s := range oldScripts(t, compatibleReleases(t))[commit] {
		if slices.Contains(all, s.name) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			defer failIfSkipped(t)
			calls, err := s.run(t, program)
			if problems := s.problems(calls, nil, nil); err != nil || len(problems) > 0 {
				t.Fatalf("the script fails with the program of its own release: %v\n%s", err, strings.Join(problems, "\n"))
			}
			writing.Lock()
			defer writing.Unlock()
			all = append(all, s.memberLines(calls)...)
			slices.Sort(all)
			writeLines(t, path, all)
		})
	}
}
