package archtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/tallyvault/tallyvault"

// root is the top directory of the repository, relative to this package.
const root = "../.."

// finding is a broken rule and its place.
type finding struct {
	place  string // file, or file:line:column
	reason string
}

func (f finding) String() string { return f.place + ": " + f.reason }

// report fails the test with all findings, in the form of go vet.
func report(t *testing.T, findings []finding) {
	t.Helper()
	for _, f := range findings {
		t.Error(f)
	}
}

// source is a parsed Go file. pkg and path are relative to root.
type source struct {
	pkg, path string
	test      bool
	file      *ast.File
}

// files returns all files of the repository as slash paths relative to root, without
// those that git ignores.
func files(t *testing.T) []string {
	t.Helper()
	ignored := ignoredAtTop(t)
	var found []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ".":
			return nil
		case !strings.Contains(name, "/") && ignored(name):
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		if !entry.IsDir() {
			found = append(found, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// ignoredAtTop reads .gitignore and returns which top-level entries git ignores. It does
// not run git, because a source archive has no git directory.
func ignoredAtTop(t *testing.T) func(name string) bool {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, ".gitignore"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	patterns := []string{".git", ".idea", ".vscode", ".DS_Store"}
	for line := range strings.Lines(string(text)) {
		if line = strings.Trim(strings.TrimSpace(line), "/"); line != "" && line[0] != '#' {
			patterns = append(patterns, line)
		}
	}
	return func(name string) bool {
		for _, pattern := range patterns {
			if fits, err := path.Match(pattern, name); fits && err == nil {
				return true
			}
		}
		return false
	}
}

// parsedModule has the sources, which all tests share and none changes.
var parsedModule struct {
	sync.Mutex
	sources   []source
	positions []*token.File
}

// sources returns all Go files of the module, including those for other systems, but not
// nested modules. It adds their positions to fset, which must be empty.
func sources(t *testing.T, fset *token.FileSet) []source {
	t.Helper()
	parsedModule.Lock()
	defer parsedModule.Unlock()
	if parsedModule.sources == nil {
		own := token.NewFileSet()
		parsedModule.sources = parseModule(t, own)
		parsedModule.positions = slices.Collect(own.Iterate)
	}
	fset.AddExistingFiles(parsedModule.positions...)
	return slices.Clone(parsedModule.sources)
}

func parseModule(t *testing.T, fset *token.FileSet) []source {
	t.Helper()
	var all []source
	names := files(t)
	nested := func(name string) bool {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if slices.Contains(names, dir+"/go.mod") {
				return true
			}
		}
		return false
	}
	for _, name := range names {
		if path.Ext(name) != ".go" || nested(name) || strings.Contains(name, "testdata/") {
			continue
		}
		file, err := parser.ParseFile(fset, filepath.Join(root, filepath.FromSlash(name)), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, source{pkg: path.Dir(name), path: name, test: isTestFile(name), file: file})
	}
	if len(all) < 10 {
		t.Fatalf("only %d Go files found from %s", len(all), root)
	}
	return all
}

// isTestFile includes the rig of the system tests. It exists only with their build tag, so no release offers it.
func isTestFile(name string) bool {
	return strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "cmd/systemtest/rig/") && path.Base(name) != "doc.go"
}

// listed is a package in the output of go list.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	DepOnly                 bool
}

// pureBuild runs go list once for the pure packages and all their imports, with export
// data.
var pureBuild = sync.OnceValues(func() ([]listed, error) {
	command := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles,DepOnly", "maps", "slices", "reflect", "math")
	for _, folder := range pureFolders {
		command.Args = append(command.Args, "./"+folder+"/...")
	}
	command.Dir = root
	var problems bytes.Buffer
	command.Stderr = &problems
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, problems.Bytes())
	}
	var packages []listed
	for decoder := json.NewDecoder(bytes.NewReader(output)); ; {
		var next listed
		switch err := decoder.Decode(&next); {
		case errors.Is(err, io.EOF):
			return packages, nil
		case err != nil:
			return nil, fmt.Errorf("reading the output of go list: %w", err)
		}
		packages = append(packages, next)
	}
})

// checked is a package with the types of its expressions.
type checked struct {
	pkg   string
	files []*ast.File
	info  *types.Info
}

// check determines the types in a package's files.
func check(fset *token.FileSet, packages []listed, pkg string, files []*ast.File) (checked, error) {
	exports := map[string]string{}
	for _, p := range packages {
		exports[p.ImportPath] = p.Export
	}
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("go list has no export data of %s", path)
		}
		return os.Open(exports[path])
	})}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}
	if _, err := config.Check(pkg, fset, files, info); err != nil {
		return checked{}, fmt.Errorf("checking the types of %s: %w", pkg, err)
	}
	return checked{pkg: pkg, files: files, info: info}, nil
}

// purePackages loads all packages below cluster, without tests.
func purePackages(t *testing.T, fset *token.FileSet) []checked {
	t.Helper()
	packages, err := pureBuild()
	if err != nil {
		t.Fatal(err)
	}
	var all []checked
	for _, p := range packages {
		rel, ours := strings.CutPrefix(p.ImportPath, module+"/")
		if !ours || p.DepOnly {
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			parsed = append(parsed, file)
		}
		pkg, err := check(fset, packages, rel, parsed)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, pkg)
	}
	return all
}

// at formats a position relative to root.
func at(fset *token.FileSet, pos token.Pos) string {
	place := fset.Position(pos)
	if top, err := filepath.Abs(root); err == nil {
		if absolute, err := filepath.Abs(place.Filename); err == nil {
			if rel, err := filepath.Rel(top, absolute); err == nil && filepath.IsLocal(rel) {
				place.Filename = filepath.ToSlash(rel)
			}
		}
	}
	return place.String()
}
