package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// printedLinks lists each link to a page that a program, alert, dashboard or unit has ever had. It only grows.
const printedLinks = "testdata/printed.links"

// Installed programs and alert rules keep their links while the pages move on.
func TestDocumentedLinksOfPrograms(t *testing.T) {
	text, err := os.ReadFile(printedLinks)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))
	today := linksInSources(t, false)
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(listed, today))))
	if *update {
		if err := os.WriteFile(printedLinks, []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		listed = all
	}
	for _, link := range all {
		if wrong := checkLink(filepath.Join(repository, "README.md"), link); wrong != "" {
			t.Errorf("%s %s. Programs print this link: keep its file and its heading, with a link to the new place", link, wrong)
		} else if !slices.Contains(listed, link) {
			t.Errorf("%s lacks %s: go test ./cmd/tallyvault -run LinksOfPrograms -update", printedLinks, link)
		}
	}
	for _, link := range linksInSources(t, true) {
		if wrong := checkLink(filepath.Join(repository, "README.md"), link); wrong != "" && !slices.Contains(all, link) {
			t.Errorf("the link %s in a comment %s", link, wrong)
		}
	}
	if len(today) < 80 {
		t.Errorf("found only %d links in the sources: the search misses some", len(today))
	}
}

var (
	linkWithFolder = regexp.MustCompile(`\b(runbooks|docs)(?::raw\})?(/[\w./-]+\.md(?:#[\w-]+)?)`) // dashboards have ${runbooks:raw}/
	runbookLiteral = regexp.MustCompile(`"([\w./-]+\.md(?:#[\w-]+)?)"`)                            // tables in Go leave out the folder
	commentLine    = regexp.MustCompile(`(?m)^\s*(//|# ).*$`)
	sourceFile     = regexp.MustCompile(`\.(go|json|ya?ml|service|html|py|mjs|sh)$`)
)

// linksInSources returns the links of all that is shipped, as paths from the root, with or without those in comments.
func linksInSources(t *testing.T, comments bool) []string {
	t.Helper()
	var links []string
	for _, code := range fsm.Codes() {
		links = append(links, "runbooks/refusals.md#"+strings.ToLower(string(code)))
	}
	for _, row := range conditions.Rows() { // dashboards append the name of the condition
		links = append(links, "runbooks/observability_map.md#"+row.Name)
	}
	err := filepath.WalkDir(repository, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && skipped(d.Name()) {
			return filepath.SkipDir
		}
		isReport := strings.HasPrefix(d.Name(), "gate-report") // it quotes the failures of an earlier run
		if !sourceFile.MatchString(file) || strings.HasSuffix(file, "_test.go") || isReport {
			return nil
		}
		text, err := os.ReadFile(file)
		if !strings.Contains(string(text), ".md") {
			return err
		}
		if !comments {
			text = commentLine.ReplaceAll(text, nil)
		}
		for _, m := range linkWithFolder.FindAllSubmatch(text, -1) {
			links = append(links, path.Join(string(m[1]), string(m[2])))
		}
		for _, m := range runbookLiteral.FindAllSubmatch(text, -1) {
			if strings.HasSuffix(file, ".go") && !linkWithFolder.Match(m[1]) {
				links = append(links, path.Join("runbooks", string(m[1])))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Compact(slices.Sorted(slices.Values(links)))
}

// A reader finds each page in the index of its folder.
func TestDocumentedPagesAreListed(t *testing.T) {
	for folder, index := range map[string]string{"docs": "docs/README.md", "runbooks": "runbooks/README.md"} {
		table, _ := read(t, filepath.Join(repository, index))
		for _, file := range documents(t) {
			lines, page := read(t, file)
			moved := lines[0] == "# Moved" // only links are left
			if !strings.HasPrefix(page, folder+"/") || page == index || moved {
				continue
			}
			link := "](" + strings.TrimPrefix(page, path.Dir(index)+"/")
			if !slices.ContainsFunc(table, func(line string) bool { return strings.Contains(line, link) }) {
				t.Errorf("%s does not list %s", index, page)
			}
		}
	}
}
