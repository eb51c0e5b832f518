//go:build system

package compat

import (
	"archive/zip"
	"bytes"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// exportAPI writes the Go API of the module in source to a file, and returns its path.
func exportAPI(t *testing.T, source string) string {
	t.Helper()
	if *apidiff == "" {
		t.Fatal("-apidiff is missing: make compat sets it")
	}
	path := filepath.Join(t.TempDir(), "api.zip")
	run(t, source, *apidiff, "-m", "-w", path, module)
	return path
}

// changedPackage matches the package in a line of apidiff, such as "- ./fsm.(*State).Copy: added" or "- package MODULE/fsm: added".
var changedPackage = regexp.MustCompile(`^- (?:\./|package ` + module + `/)([\w/-]+)`)

// changedFiles returns a test for the members of a file of apidiff that its report names. A change outside
// the public packages can show in any of them, so then all count as changed.
func changedFiles(report string) func(name string) bool {
	changed := map[string]bool{"module": true}
	for _, line := range lines(report) {
		if !strings.HasPrefix(line, "- ") {
			continue
		}
		found := changedPackage.FindStringSubmatch(line)
		if found == nil || strings.Contains(found[1], "internal/") {
			return func(string) bool { return true }
		}
		changed[module+"/"+found[1]+".x"] = true
	}
	return func(name string) bool { return changed[name] }
}

// packChangedAPI keeps the public packages of a file of apidiff that differ from an earlier file. The guards of earlier
// releases cover the others. It compresses the packages together, because each repeats the types of its imports.
func packChangedAPI(t *testing.T, earlier, path string) []byte {
	t.Helper()
	isChanged := changedFiles(run(t, ".", *apidiff, "-m", earlier, path))
	from, err := zip.OpenReader(path)
	must(t, err)
	defer from.Close()
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	must(t, err)
	to := zip.NewWriter(compressor)
	for _, file := range from.File {
		if !isChanged(file.Name) || strings.Contains(file.Name, "/internal/") {
			continue
		}
		r, err := file.Open()
		must(t, err)
		w, err := to.CreateHeader(&zip.FileHeader{Name: file.Name, Method: zip.Store})
		must(t, err)
		_, err = io.Copy(w, r)
		must(t, err)
	}
	must(t, to.Close())
	must(t, compressor.Close())
	return packed.Bytes()
}

// apiBreaks returns the incompatible changes between a packed API and today's, such as
// "go fsm.Payout removed". Each has the full sentence of apidiff as its value.
func apiBreaks(t *testing.T, packed, today string) map[string]string {
	t.Helper()
	released := filepath.Join(t.TempDir(), "api.zip")
	write(t, released, decompressed(t, packed))
	breaks := map[string]string{}
	for _, line := range lines(run(t, ".", *apidiff, "-m", "-incompatible", released, today)) {
		entry, is := strings.CutPrefix(line, "- ")
		if !is { // apidiff also prints a remark if one name has two changes
			continue
		}
		name, change, _ := strings.Cut(strings.TrimPrefix(entry, "./"), ": ")
		switch change {
		case "removed", "added":
		case "old is comparable, new is not":
			change = "not comparable"
		default:
			change = "changed"
		}
		breaks["go "+strings.ReplaceAll(name, module+"/", "")+" "+change] = line
	}
	return breaks
}

// exportPackages returns the API of a module with these declarations, by package.
func exportPackages(t *testing.T, packages map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.mod"), []byte("module "+module+"\ngo 1.24\n"))
	for name, text := range packages {
		write(t, filepath.Join(dir, name, "p.go"), []byte("package "+name+"\n"+text))
	}
	return exportAPI(t, dir)
}

// The release has changed the package p and added q. It does not store r, which the release before has in the same form.
func TestGoChangesAreNoticed(t *testing.T) {
	t.Parallel()
	before := exportPackages(t, map[string]string{"p": "func Same() {}", "r": "func R() {}"})
	released := exportPackages(t, map[string]string{
		"p": "func Gone() {}; func F(int) {}; type I interface{ L() }; type S struct{ A int }; func Same() {}",
		"q": "func Q() {}",
		"r": "func R() {}",
	})
	today := exportPackages(t, map[string]string{
		"p": "func F(string) {}; type I interface{ L(); M() }; type S struct{ A int; b []int }; func Same() {}; func New() {}",
		"q": "",
		"r": "",
	})
	packed := filepath.Join(t.TempDir(), "api.zip.zst")
	write(t, packed, packChangedAPI(t, before, released))
	want := []string{"go p.F changed", "go p.Gone removed", "go p.I.M added", "go p.S not comparable", "go q.Q removed"}
	if got := sortedKeys(apiBreaks(t, packed, today)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
