//go:build system

package compat

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	releasesDir = root + "/deploy/compat/releases"
	orderFile   = releasesDir + "/order.txt"

	// needsMigration is the one release whose nodes and clients do not work with today's.
	needsMigration = "e62c18a4"
	// longJournal is the release whose 16,384 leaves each later one seals again.
	longJournal = "93d27a25"
	// firstAPIClients is the first release with tallyvault_api.py and api.mjs. Their names are not in its surface.diff.
	firstAPIClients = "237af0df"

	// maxReleaseBytes limits the files of a release that stores differences, with its journal. About half of it is for
	// a release that changes most packages of the Go API.
	maxReleaseBytes = 3_000_000
)

// releases returns the commits of all releases, the oldest first.
func releases(t *testing.T) []string {
	t.Helper()
	return lines(string(read(t, orderFile)))
}

// compatibleReleases returns the releases whose nodes and clients work with today's.
func compatibleReleases(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(releases(t), func(commit string) bool { return commit == needsMigration })
}

func previous(t *testing.T, commit string) string {
	t.Helper()
	all := releases(t)
	return all[slices.Index(all, commit)-1]
}

// isStoredWhole reports whether the files of a release depend on those of no other.
func isStoredWhole(commit string) bool {
	return slices.Contains([]string{needsMigration, "dbe36273", longJournal}, commit)
}

func stored(commit, name string) string { return filepath.Join(releasesDir, commit, name) }

func journalOf(commit string) string { return filepath.Join(root, "deploy/journals", commit) }

func erasOf(commit string) string { return stored(commit, "eras.tar.zst") }

func sealedOf(commit string) string { return stored(commit, "sealed.tar.patch") }

func worldOf(commit string) string {
	if isStoredWhole(commit) {
		return stored(commit, "world.tar.gz")
	}
	return stored(commit, "world.tar.zst")
}

// storedFiles returns the paths of the files that the guards need for a release.
func storedFiles(commit string) []string {
	files := []string{stored(commit, "api.zip.zst"), worldOf(commit)}
	if commit != needsMigration {
		files = append(files, erasOf(commit), journalOf(commit))
	}
	if isStoredWhole(commit) {
		return append(files, stored(commit, "surface.txt"))
	}
	return append(files, stored(commit, "surface.diff"), stored(commit, "members.txt"), sealedOf(commit))
}

// surfaceOf returns the whole surface of a release.
func surfaceOf(t *testing.T, commit string) []string {
	t.Helper()
	if isStoredWhole(commit) {
		return lines(string(read(t, stored(commit, "surface.txt"))))
	}
	diff := lines(string(read(t, stored(commit, "surface.diff"))))
	if commit == firstAPIClients {
		diff = append(diff, lines(string(read(t, stored(commit, "clients.diff"))))...)
	}
	return applySurfaceDiff(surfaceOf(t, previous(t, commit)), diff)
}

// surfaceDiff returns the lines that are gone, each after a minus, and the new ones, each after a plus.
func surfaceDiff(before, after []string) (diff []string) {
	for _, line := range without(before, after) {
		diff = append(diff, "-"+line)
	}
	for _, line := range without(after, before) {
		diff = append(diff, "+"+line)
	}
	return diff
}

func applySurfaceDiff(before, diff []string) []string {
	all := slices.Clone(before)
	var gone []string
	for _, line := range diff {
		if strings.HasPrefix(line, "-") {
			gone = append(gone, line[1:])
		} else {
			all = append(all, line[1:])
		}
	}
	return without(all, gone)
}

func TestSurfaceDiffLosesNothing(t *testing.T) {
	before, after := surfaceOf(t, needsMigration), surfaceOf(t, "dbe36273")
	if got := applySurfaceDiff(before, surfaceDiff(before, after)); !slices.Equal(got, after) {
		t.Errorf("the surface differs after the round trip: %q", surfaceDiff(after, got))
	}
}

// A guard without its data would pass on nothing.
func TestReleasesAreComplete(t *testing.T) {
	expected := []string{needsMigration, "dbe36273", longJournal, "65fe5e51", "237af0df", "ff9df6f8", "7f77fd8e"}
	entries, err := os.ReadDir(releasesDir)
	must(t, err)
	for _, e := range entries {
		if e.IsDir() {
			expected = append(expected, e.Name())
		}
	}
	if unlisted := without(expected, releases(t)); len(unlisted) > 0 {
		t.Errorf("%s lacks the releases %q", orderFile, unlisted)
	}
	for _, commit := range releases(t) {
		for _, path := range storedFiles(commit) {
			if _, err := os.Stat(path); err != nil {
				t.Errorf("%v: restore it from git, or for a new release run: make compat-add RELEASE=%s", err, commit)
			}
		}
	}
}

// Every clone has the files of all releases for good.
func TestReleasesAreSmall(t *testing.T) {
	for _, commit := range slices.DeleteFunc(releases(t), isStoredWhole) {
		size := sizeOf(t, stored(commit, "")) + sizeOf(t, journalOf(commit))
		if size > maxReleaseBytes {
			t.Errorf("the files of %s have %d bytes, more than %d: store only what differs from earlier releases", commit, size, maxReleaseBytes)
		}
		t.Logf("%s: %d bytes", commit, size)
	}
}

func sizeOf(t *testing.T, dir string) (size int) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			size += len(read(t, path))
		}
		return err
	}))
	return size
}
