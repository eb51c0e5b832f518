package archtest

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// topLevel are the allowed entries of the repository's top directory, each with its
// purpose.
var topLevel = map[string]string{
	"cmd":       "the program",
	"transport": "the API server",
	"cluster":   "the node",
	"fsm":       "the state machine",
	"oracle":    "the rules of readings",
	"treasury":  "the rules of money",
	"internal":  "small packages that several layers share",
	"docs":      "pages for look-up",
	"deploy":    "units, containers, rules, dashboards, examples, this test",
	"runbooks":  "one page for each procedure",
	"interop":   "a module of its own: verifiers that are not ours",
	".ci":       "scripts of continuous integration",
	".github":   "the workflow that runs them on GitHub",

	"README.md": "", "ARCHITECTURE.md": "", "CONTRIBUTING.md": "", "SECURITY.md": "", "CHANGELOG.md": "",
	"LICENSE": "", "NOTICE": "", "Makefile": "", "go.mod": "", "go.sum": "",
	".golangci.yml": "", ".gitignore": "", ".gitattributes": "", ".dockerignore": "", ".editorconfig": "",
}

// maxLines is the limit for files other than tests. Most should have fewer than 300
// lines.
const maxLines = 450

// The patterns are split in halves, because they would otherwise match themselves.
var (
	leftover = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X|HA` + `CK)\b`)

	// machinePath is an absolute path that exists on one machine only, and not part of a
	// longer path or a URL.
	machinePath = regexp.MustCompile(`(^|[^\w./~$}-])/(work|tmp|root)/|(^|[^\w./~$}-])/(home|Us` + `ers)/\w`)

	// Each match of these patterns contains one of suspicious, which are much faster to find.
	suspicious = []string{"TO" + "DO", "FIX", "XX", "HA" + "CK", "/work", "/tmp", "/root", "/home", "/Users"}
)

// texts are files written by people, by extension or name.
var texts = regexp.MustCompile(`\.(go|md|ya?ml|json|sh|txt|txtar|toml|service|rules|html|css|js)$|(^|/)(Makefile|Dockerfile|Containerfile|run|go\.mod)$`)

func TestTopLevel(t *testing.T) {
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	ignored := ignoredAtTop(t)
	for _, entry := range entries {
		if !ignored(entry.Name()) {
			report(t, checkTopLevel(entry.Name()))
		}
	}
}

// checkTopLevel checks the name of a top-level entry.
func checkTopLevel(name string) []finding {
	if _, known := topLevel[name]; known {
		return nil
	}
	return []finding{{name, "does not belong at the top: move it into the directory that it is a part of (the list is in files_test.go)"}}
}

func TestFiles(t *testing.T) {
	for _, name := range files(t) {
		if !texts.MatchString(name) || strings.Contains(name, "testdata/fuzz/") {
			continue
		}
		content, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		report(t, checkText(name, content))
	}
}

// checkText checks one file written by people.
func checkText(name string, content []byte) []finding {
	var broken []finding
	if !utf8.Valid(content) {
		broken = append(broken, finding{name, "is not UTF-8"})
	}
	count := bytes.Count(content, []byte("\n"))
	if path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") && count > maxLines {
		broken = append(broken, finding{name, fmt.Sprintf("has %d lines, more than %d: split it, so that each file has one subject", count, maxLines)})
	}
	number := 0
	for line := range strings.Lines(string(content)) {
		number++
		if !slices.ContainsFunc(suspicious, func(part string) bool { return strings.Contains(line, part) }) {
			continue
		}
		place := fmt.Sprintf("%s:%d", name, number)
		if found := leftover.FindString(line); found != "" {
			broken = append(broken, finding{place, found + ": finish the work, or open an issue; notes in the code are forgotten"})
		}
		if found := machinePath.FindString(line); found != "" {
			broken = append(broken, finding{place, fmt.Sprintf("%q is a path of somebody's machine: others do not have it", strings.TrimSpace(found))})
		}
	}
	return broken
}

// Files of a large package are in the map of its doc.go, in reading order.
func TestFileMaps(t *testing.T) {
	all := files(t)
	for _, name := range all {
		if path.Base(name) != "doc.go" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		report(t, checkFileMap(name, string(text), all))
	}
}

// inMap matches the names in a map of files, such as lead.go, machine and load*.go.
var inMap = regexp.MustCompile(`[\w*]+`)

// checkFileMap returns the files of a package that the map in its doc.go lacks, if it has a map.
func checkFileMap(doc, text string, all []string) []finding {
	_, section, _ := strings.Cut(text, "\n// # Files")
	section, _, _ = strings.Cut(section, "\n// # ")
	if !strings.Contains(section, "reading order") {
		return nil
	}
	names := inMap.FindAllString(section, -1)
	var broken []finding
	for _, name := range all {
		stem, isGo := strings.CutSuffix(path.Base(name), ".go")
		if path.Dir(name) != path.Dir(doc) || !isGo || name == doc || strings.HasSuffix(stem, "_test") {
			continue
		}
		listed := slices.ContainsFunc(names, func(pattern string) bool {
			matches, err := path.Match(pattern, stem)
			return err == nil && matches
		})
		if !listed {
			broken = append(broken, finding{name, "is missing in the map of files in " + doc})
		}
	}
	return broken
}

func TestNoInit(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		report(t, checkInits(fset, s))
	}
}

// checkInits returns the init functions of a file.
// A wrong file must not use up the memory. Tools of developers may read their own files whole.
func TestFilesAreReadWithALimit(t *testing.T) {
	unlimited := regexp.MustCompile(`\b(os\.ReadFile|tls\.LoadX509KeyPair)\(`)
	exempt := regexp.MustCompile(`^(deploy|interop|cmd/internal/lab|cmd/systemtest)/|_test\.go$|/clock_wrong\.go$`)
	for _, name := range files(t) {
		if strings.HasSuffix(name, ".go") && !exempt.MatchString(name) && unlimited.MatchString(readFile(t, name)) {
			t.Errorf("%s reads a file of any size: use package internal/limited", name)
		}
	}
}

func checkInits(fset *token.FileSet, s source) []finding {
	var broken []finding
	for _, declaration := range s.file.Decls {
		if function, is := declaration.(*ast.FuncDecl); is && function.Recv == nil && function.Name.Name == "init" {
			broken = append(broken, finding{at(fset, function.Pos()), "an init function runs in every program that imports this package: let the caller construct what it needs"})
		}
	}
	return broken
}
