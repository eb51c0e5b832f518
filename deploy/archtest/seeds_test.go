package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const testrunPackage = "internal/testrun"

// seededNames are the names in math/rand that do not use its global source, whose seed is new in each process.
var seededNames = []string{"New", "NewPCG", "NewChaCha8", "NewSource", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf"}

func TestSeedsAreFixed(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		report(t, checkSeeds(fset, s))
	}
}

// checkSeeds returns the places where a test draws a seed of its own, and where the program imports testrun.
func checkSeeds(fset *token.FileSet, s source) (broken []finding) {
	if strings.HasPrefix(s.pkg, testrunPackage) {
		return nil
	}
	imports := importsByName(s.file)
	ast.Inspect(s.file, func(node ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if name, ok := selector.X.(*ast.Ident); ok {
			if reason := seedProblem(s, imports[name.Name], selector.Sel.Name); reason != "" {
				broken = append(broken, finding{at(fset, node.Pos()), reason})
			}
		}
		return true
	})
	return broken
}

// seedProblem returns the reason why a file may not use a name of an imported package, if there is one.
func seedProblem(s source, imported, name string) string {
	if !s.test {
		if strings.HasPrefix(imported, module+"/"+testrunPackage) && !strings.HasPrefix(s.pkg, "cmd/systemtest/") {
			return "only tests and their rigs use " + testrunPackage
		}
		return ""
	}
	switch imported {
	case "math/rand", "math/rand/v2":
		if !slices.Contains(seededNames, name) {
			return "rand." + name + " has a new seed in each run: make a source from testrun.Seed"
		}
	case "pgregory.net/rapid", "testing/quick":
		if strings.Contains(name, "Check") {
			return name + " has a new seed in each run: call property.Check"
		}
	}
	return ""
}

// importsByName returns the paths of a file's imports by their names in it.
func importsByName(file *ast.File) map[string]string {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		name := path.Base(strings.TrimSuffix(imported, "/v2"))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = imported
	}
	return imports
}

func TestNewSeedsAreNoticed(t *testing.T) {
	findings := func(test bool, text string) []finding {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "a.go", "package a; "+text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		return checkSeeds(fset, source{pkg: "cluster", test: test, file: file})
	}
	expect(t, findings(true, `import "math/rand/v2"; var _ = rand.New(rand.NewPCG(1, 2)).Uint64()`))
	expect(t, findings(true, `import "math/rand/v2"; var _ = rand.NewPCG(rand.Uint64(), 2)`), "testrun.Seed")
	expect(t, findings(true, `import dice "math/rand"; var _ = dice.Intn(6)`), "testrun.Seed")
	expect(t, findings(true, `import "pgregory.net/rapid"; var _ = rapid.MakeCheck(nil)`), "property.Check")
	expect(t, findings(false, `import "math/rand/v2"; var _ = rand.Uint64()`))
	expect(t, findings(false, `import "`+module+`/internal/testrun"; var _ = testrun.Full()`), "only tests")
}
