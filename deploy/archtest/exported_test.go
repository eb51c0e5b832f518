package archtest

import (
	"flag"
	"go/ast"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

const exportedList = "testdata/exported.txt"

var update = flag.Bool("update", false, "add new exported names to "+exportedList)

// The flag -update only adds. cmd/systemtest/compat compares the types behind the names with each release.
func TestExportedNames(t *testing.T) {
	text, err := os.ReadFile(exportedList)
	if err != nil {
		t.Fatal(err)
	}
	listed, found := strings.Fields(string(text)), exportedNames(sources(t, token.NewFileSet()))
	if *update {
		listed = slices.Compact(slices.Sorted(slices.Values(append(listed, found...))))
		if err := os.WriteFile(exportedList, []byte(strings.Join(listed, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	report(t, checkExported(listed, found))
}

func checkExported(listed, found []string) (broken []finding) {
	for _, name := range listed {
		if !slices.Contains(found, name) {
			broken = append(broken, finding{name, "is gone, and other programs may use it: keep it in deprecated.go, or delete its line in " + exportedList + " if no release had it"})
		}
	}
	for _, name := range found {
		if !slices.Contains(listed, name) {
			broken = append(broken, finding{name, "is new, and every later release must keep it: make it internal, or run go test ./deploy/archtest -run ExportedNames -update"})
		}
	}
	return broken
}

// exportedNames returns the top-level names and methods that other modules can use, such as fsm.Machine.Apply.
func exportedNames(all []source) (names []string) {
	for _, s := range all {
		if s.test || s.file.Name.Name == "main" || strings.Contains("/"+s.pkg+"/", "/internal/") {
			continue
		}
		add := func(parts ...string) {
			if !slices.ContainsFunc(parts, func(part string) bool { return !token.IsExported(part) }) {
				names = append(names, s.pkg+"."+strings.Join(parts, "."))
			}
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			switch x := node.(type) {
			case *ast.File, *ast.GenDecl:
				return true
			case *ast.FuncDecl:
				add(append(receiverOf(x), x.Name.Name)...)
			case *ast.TypeSpec:
				add(x.Name.Name)
			case *ast.ValueSpec:
				for _, name := range x.Names {
					add(name.Name)
				}
			}
			return false
		})
	}
	return names
}

// receiverOf returns the name of a method's type, or nothing for a function.
func receiverOf(f *ast.FuncDecl) []string {
	if f.Recv != nil {
		for node := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := node.(*ast.Ident); ok {
				return []string{name.Name}
			}
		}
	}
	return nil
}

func TestChangesOfExportedNamesAreNoticed(t *testing.T) {
	file := parse(t, token.NewFileSet(), "a.go", `package a
const A, b = 1, 2
type T[K any] struct{}
func (*T[K]) M() { const Local = 1 }
func (hidden) M() {}`)
	found := exportedNames([]source{{pkg: "a", file: file}, {pkg: "a/internal/b", file: file}})
	expect(t, checkExported([]string{"a.A", "a.Old", "a.T"}, found), "a.Old: is gone", "a.T.M: is new")
}
