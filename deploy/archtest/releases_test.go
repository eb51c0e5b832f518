package archtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
)

const (
	releasesPage    = "docs/compatibility.md"
	guardedReleases = "deploy/compat/releases/order.txt"
	pythonLibrary   = "deploy/examples/python/tallyvault.py"
	nodeLibrary     = "deploy/examples/nodejs/tallyvault.mjs"
)

var (
	releaseRow     = regexp.MustCompile(`(?m)^\| (v[\d.]+) \| ([0-9a-f]{8}|this source) \|([^|]*)\|`)
	changelogEntry = regexp.MustCompile(`(?m)^## (.*)\n(?:\nProtocol versions: (.*)\.\n)?`)
)

// release is a row in the table of releases.
type release struct{ number, commit, rules string }

// releases returns the table, the newest release first.
func releases(t *testing.T) []release {
	t.Helper()
	var list []release
	for _, row := range releaseRow.FindAllStringSubmatch(readFile(t, releasesPage), -1) {
		list = append(list, release{row[1], row[2], strings.TrimSpace(row[3])})
	}
	if len(list) < 2 {
		t.Fatalf("%s has no table of releases", releasesPage)
	}
	return list
}

// The libraries are installed without the Go source, so they repeat its number.
func TestOneVersion(t *testing.T) {
	number := strings.TrimPrefix(format.Release(), "v")
	for name, line := range map[string]string{
		"internal/format/release.go":            `const number = "v%s"`, // .ci/version needs this form
		"deploy/examples/python/pyproject.toml": `version = "%s"`,
		"deploy/examples/nodejs/package.json":   `  "version": "%s"`,
		pythonLibrary:                           `RELEASE = "v%s"`,
		nodeLibrary:                             `export const RELEASE = "v%s"`,
	} {
		if want := fmt.Sprintf(line, number); !strings.Contains(readFile(t, name), "\n"+want) {
			t.Errorf("%s lacks the line %s", name, want)
		}
	}
}

func TestReleasesAgree(t *testing.T) {
	list := releases(t)
	if list[0].number != format.Release() {
		t.Errorf("the table in %s begins with %s, and the source is %s", releasesPage, list[0].number, format.Release())
	}
	if first := list[len(list)-1]; first.number != e62c18a4.Number || first.commit != e62c18a4.Name {
		t.Errorf("the table in %s ends with %v, and not with the first release", releasesPage, first)
	}
	var table, changelog []string
	for i, r := range list {
		table = append(table, r.number+" with rules "+r.rules)
		if i > 0 && r.commit == "this source" {
			t.Errorf("%s lacks the commit of %s", releasesPage, r.number)
		}
	}
	for _, entry := range changelogEntry.FindAllStringSubmatch(readFile(t, "CHANGELOG.md"), -1) {
		changelog = append(changelog, entry[1]+" with rules "+entry[2])
	}
	if !slices.Equal(table, changelog) {
		t.Errorf("%s has %q,\nand CHANGELOG.md has %q", releasesPage, table, changelog)
	}
}

// The guards build each release from the commit in order.txt. The guards of this source were added before its last
// commit, so that line can only be compared once the table names a commit.
func TestGuardsAreOfTheListedCommits(t *testing.T) {
	guarded := strings.Fields(readFile(t, guardedReleases))
	list := releases(t)
	slices.Reverse(list)
	for i, r := range list {
		if r.commit == "this source" {
			continue
		}
		if i >= len(guarded) || guarded[i] != r.commit {
			t.Errorf("%s is %s in %s, but %s has %q: see \"Make a release\" in docs/dev/conventions.md",
				r.number, r.commit, releasesPage, guardedReleases, guarded)
		}
	}
}

// A node that lacks rules tells its operator to install their release, so that release must exist.
func TestRulesNameTheirFirstRelease(t *testing.T) {
	first, digits := map[string]string{}, regexp.MustCompile(`\d+`)
	for _, r := range releases(t) {
		for _, rules := range digits.FindAllString(r.rules, -1) {
			first[rules] = r.number
		}
	}
	for n := fsm.OldestRules().Number; n <= fsm.NewestRules().Number; n++ {
		rules, _ := fsm.RulesNumbered(n)
		if listed := first[fmt.Sprint(n)]; listed != rules.Release {
			t.Errorf("rules %d begin with %s in fsm/rules.go, and with %q in %s", n, rules.Release, listed, releasesPage)
		}
	}
}

// commitAsWord matches the commit of a release as a word of a sentence, and not as a part of a path or of an identifier.
func commitAsWord(t *testing.T) *regexp.Regexp {
	t.Helper()
	var commits []string
	for _, r := range releases(t)[1:] {
		commits = append(commits, r.commit)
	}
	return regexp.MustCompile(`(?m)(^|[ (\[])(` + strings.Join(commits, "|") + `)($|[^/\w])`)
}

const nameTheNumber = "names a release by its commit: people know it by its number, which " + releasesPage + " has"

func TestPagesNameReleasesByNumber(t *testing.T) {
	commit := commitAsWord(t)
	for _, name := range files(t) {
		isPage := path.Ext(name) == ".md"
		forPeople := isPage || path.Ext(name) == ".html" || name == pythonLibrary || name == nodeLibrary
		if !forPeople || strings.Contains(name, "testdata/") {
			continue
		}
		for i, line := range strings.Split(readFile(t, name), "\n") {
			isCode := isPage && (strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "```"))
			isTable := name == releasesPage && releaseRow.MatchString(line)
			if !isCode && !isTable && commit.MatchString(line) {
				t.Errorf("%s:%d %s", name, i+1, nameTheNumber)
			}
		}
	}
}

func TestMessagesNameReleasesByNumber(t *testing.T) {
	commit, fset := commitAsWord(t), token.NewFileSet()
	for _, s := range sources(t, fset) {
		if s.test {
			continue
		}
		for node := range ast.Preorder(s.file) {
			if text, is := node.(*ast.BasicLit); is && commit.MatchString(text.Value) {
				t.Errorf("%s %s", at(fset, text.Pos()), nameTheNumber)
			}
		}
	}
}

func TestCommitsInTextsAreNoticed(t *testing.T) {
	commit := commitAsWord(t)
	for text, want := range map[string]bool{
		`"written by release e62c18a4."`: true,
		"dbe36273 ignores that file":     true,
		"the release before (93d27a25)":  true,
		"the ending `.e62c18a4`":         false,
		"see internal/e62c18a4":          false,
		"in dbe36273/genesis.json":       false,
		`"e62c18a4"`:                     false,
	} {
		if commit.MatchString(text) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}
