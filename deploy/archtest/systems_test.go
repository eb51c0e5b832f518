package archtest

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Compiling for another system takes minutes, so only the full run does it. This finds the usual mistake at once.
func TestCallsExistOnEachSystem(t *testing.T) {
	fset := token.NewFileSet()
	all := sources(t, fset)
	for _, system := range []string{"windows", "darwin"} {
		target := build.Default
		target.GOOS, target.GOARCH = system, "amd64"
		offered := map[string]map[string]bool{"syscall": namesOn(t, system, "syscall"), "unix": namesOn(t, system, "golang.org/x/sys/unix")}
		for _, s := range all {
			if built, _ := target.MatchFile(filepath.Split(filepath.Join(root, s.path))); !built || s.test {
				continue
			}
			for node := range ast.Preorder(s.file) {
				use, is := node.(*ast.SelectorExpr)
				if !is {
					continue
				}
				if pkg, is := use.X.(*ast.Ident); is && offered[pkg.Name] != nil && !offered[pkg.Name][use.Sel.Name] {
					t.Errorf("%s: %s lacks %s.%s: move it to a file for the systems that have it", at(fset, use.Pos()), system, pkg, use.Sel)
				}
			}
		}
	}
}

// namesOn returns the names that a package declares on a system.
func namesOn(t *testing.T, system, pkg string) map[string]bool {
	list := exec.CommandContext(t.Context(), "go", "list", "-e", "-f", `{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}`, pkg)
	list.Env = append(os.Environ(), "GOOS="+system, "GOARCH=amd64")
	paths, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for path := range strings.Lines(strings.TrimSpace(string(paths))) {
		file, err := parser.ParseFile(token.NewFileSet(), strings.TrimSpace(path), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for name := range file.Scope.Objects { //nolint:staticcheck // it is exact for the top level of a file
			names[name] = true
		}
	}
	return names
}
