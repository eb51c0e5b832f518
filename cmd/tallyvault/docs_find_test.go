package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// repository is the path from this package to the root of the clone.
const repository = "../.."

// documents returns the pages whose examples are tested.
func documents(t *testing.T) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() && skipped(name) {
			return filepath.SkipDir
		}
		if strings.HasSuffix(name, ".md") {
			found = append(found, path)
		}
		return nil
	})
	if err != nil || len(found) < 8 {
		t.Fatalf("pages: %v, %v", found, err)
	}
	return found
}

// skipped reports whether a directory has only data of tests, built files or settings.
func skipped(name string) bool {
	return name == "bin" || name == "dist" || name == "testdata" || name == "node_modules" || len(name) > 2 && name[0] == '.'
}

// goFiles returns the sources whose comments may contain commands.
func goFiles(t *testing.T) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			found = append(found, path)
		}
		return err
	})
	if err != nil || len(found) < 100 {
		t.Fatalf("%d sources: %v", len(found), err)
	}
	return found
}

// examples returns all examples of pages and package docs.
func examples(t *testing.T) []pages.Example {
	t.Helper()
	var all []pages.Example
	for _, page := range documents(t) {
		all = append(all, ofPage(t, page)...)
	}
	for _, file := range goFiles(t) {
		all = append(all, ofComments(t, file)...)
	}
	return all
}

// ofPage returns the examples of a Markdown page.
func ofPage(t *testing.T, path string) []pages.Example {
	t.Helper()
	page, err := filepath.Rel(repository, path)
	if err != nil {
		t.Fatal(err)
	}
	all, err := pages.Read(repository, page)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func read(t *testing.T, path string) (lines []string, page string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page, err = filepath.Rel(repository, path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n"), filepath.ToSlash(page)
}

var comment = regexp.MustCompile(`^\s*//\t((?:tallyvault|curl|go test|go run|make) .*)$`)

// ofComments returns the commands in a package's documentation. Text after two spaces is
// an explanation.
func ofComments(t *testing.T, path string) []pages.Example {
	t.Helper()
	lines, page := read(t, path)
	var all []pages.Example
	for i, line := range lines {
		if m := comment.FindStringSubmatch(line); m != nil {
			text, _, _ := strings.Cut(m[1], "  ")
			all = append(all, pages.Example{Page: page, Line: i + 1, Text: text})
		}
	}
	return all
}
