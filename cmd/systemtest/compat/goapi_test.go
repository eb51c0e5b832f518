//go:build system

package compat

import (
	"archive/zip"
	"bytes"
	"io"
	"path/filepath"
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

// packAPI drops the internal packages from a file of apidiff. It compresses the others together,
// because each repeats the types of its imports.
func packAPI(t *testing.T, path string) []byte {
	t.Helper()
	from, err := zip.OpenReader(path)
	must(t, err)
	defer from.Close()
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	must(t, err)
	to := zip.NewWriter(compressor)
	for _, file := range from.File {
		if strings.Contains(file.Name, "/internal/") {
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

func TestGoChangesAreNoticed(t *testing.T) {
	guard(t)
	export := func(text string) string {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "go.mod"), []byte("module "+module+"\ngo 1.24\n"))
		write(t, filepath.Join(dir, "p/p.go"), []byte("package p\n"+text))
		return exportAPI(t, dir)
	}
	packed := filepath.Join(t.TempDir(), "api.zip.zst")
	write(t, packed, packAPI(t, export("func Gone() {}; func F(int) {}; type I interface{ L() }; type S struct{ A int }; func Same() {}")))
	got := sortedKeys(apiBreaks(t, packed, export("func F(string) {}; type I interface{ L(); M() }; type S struct{ A int; b []int }; func Same() {}; func New() {}")))
	if want := []string{"go p.F changed", "go p.Gone removed", "go p.I.M added", "go p.S not comparable"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
