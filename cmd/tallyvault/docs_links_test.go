package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Links between pages must lead to a file and to a heading that exist.
func TestDocumentedLinks(t *testing.T) {
	links := regexp.MustCompile(`\]\(([^)\s]+)\)`)
	count := 0
	err := filepath.WalkDir(repository, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "bin" || entry.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".md" {
			return nil
		}
		text, err := os.ReadFile(path)
		for _, link := range links.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			count++
			if wrong := checkLink(path, link[1]); wrong != "" {
				t.Errorf("%s: the link %s %s", path, link[1], wrong)
			}
		}
		return err
	})
	if err != nil || count < 80 {
		t.Errorf("found %d links: %v", count, err)
	}
}

// checkLink returns the fault of a link on a page, or "".
func checkLink(page, link string) string {
	file, anchor, _ := strings.Cut(link, "#")
	target := page
	if file != "" {
		target = filepath.Join(filepath.Dir(page), file)
	}
	if info, err := os.Stat(target); err != nil || info.IsDir() && anchor == "" {
		if err != nil {
			return "leads to no file"
		}
		return ""
	}
	text, err := os.ReadFile(target)
	if err != nil {
		return err.Error()
	}
	if anchor != "" && !hasHeading(string(text), anchor) {
		return "leads to no heading"
	}
	return ""
}

var (
	headings   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInSlugs = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// hasHeading reports whether a page has a heading with an anchor, which is made as on GitHub, or an element with that id.
func hasHeading(text, anchor string) bool {
	for _, h := range headings.FindAllStringSubmatch(text, -1) {
		if strings.ReplaceAll(notInSlugs.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return strings.Contains(text, `<a id="`+anchor+`">`)
}
