package archtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The folders of the program. ARCHITECTURE.md says what belongs in each.
const (
	verbs    = "cmd/internal/cli"
	lab      = "cmd/internal/lab"
	fund     = "cmd/internal/fund"
	office   = "cmd/internal/office"
	review   = "cmd/internal/review"
	operator = "cmd/internal/operator"
	base     = "cmd/internal/base"
)

// layers has the folders that each folder may import. Inside a folder, the compiler's ban on cycles is enough.
var layers = map[string][]string{
	"oracle":    {"internal"},
	"treasury":  {"internal"},
	"fsm":       {"oracle", "treasury", "internal"},
	"internal":  {"fsm", "oracle", "treasury"},
	"cluster":   {"fsm", "oracle", "treasury", "internal"},
	"transport": {"cluster", "fsm", "oracle", "treasury", "internal"},

	base:     applianceAnd(),
	operator: applianceAnd(base, "deploy/grafana"),
	review:   applianceAnd(base),
	office:   applianceAnd(base, review),
	fund:     applianceAnd(base, review, office),
	lab:      applianceAnd(base, office, "deploy/examples"),
	verbs:    applianceAnd("cmd/internal", "deploy/examples"),

	"cmd/tallyvault": applianceAnd("cmd/internal"),
	"cmd/systemtest": applianceAnd("cmd/internal", "deploy"),
	"deploy":         applianceAnd(),
}

func applianceAnd(folders ...string) []string {
	return append(folders, "transport", "cluster", "fsm", "oracle", "treasury", "internal")
}

// fixtures found a committee. The tests of every package in cmd may import them.
var fixtures = []string{"cmd/internal/lab/trial", "cmd/internal/operator/founding", "cmd/systemtest/rig"}

// confined are libraries and folders that only some folders may import directly. Tests are exempt.
var confined = []struct {
	what string
	only []string
	why  string
}{
	{"github.com/urfave/cli/v2", []string{verbs}, "other packages take values, so that they can be used and tested without a command line"},
	{fund, []string{fund, verbs + "/claim", verbs + "/verify"}, "the fund is one application, so code that other commands need belongs in a folder below it"},
}

// within reports whether a package is one of the folders, or below one.
func within(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") })
}

// pureFolders are those below cluster.
var pureFolders = []string{"internal/sorted", "internal/row", "internal/lenient", "internal/sentence", "oracle", "treasury", "fsm"}

func isPure(pkg string) bool { return within(pkg, pureFolders...) }

func layerOf(pkg string) (folder string, found bool) {
	for folder := range layers { // none is inside another
		if within(pkg, folder) {
			return folder, true
		}
	}
	return "", false
}

// importedBy returns the package of an import. Those of this module are relative to root.
func importedBy(spec *ast.ImportSpec) (pkg string, ours bool) {
	pkg, _ = strconv.Unquote(spec.Path.Value) // the parser has checked it
	return strings.CutPrefix(pkg, module+"/")
}

// checkLayers returns the imports of a file that do not point down.
func checkLayers(fset *token.FileSet, s source) []finding {
	own, found := layerOf(s.pkg)
	if !found {
		return []finding{{s.path, fmt.Sprintf("package %s is in no layer: move it into a folder that ARCHITECTURE.md names", s.pkg)}}
	}
	var broken []finding
	for _, spec := range s.file.Imports {
		pkg, ours := importedBy(spec)
		for _, c := range confined {
			if !s.test && within(pkg, c.what) && !within(s.pkg, c.only...) {
				broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("only %s may import %s: %s", strings.Join(c.only, ", "), c.what, c.why)})
			}
		}
		isFixture := s.test && within(s.pkg, "cmd") && slices.Contains(fixtures, pkg)
		if ours && !isFixture && !within(pkg, own) && !within(pkg, layers[own]...) {
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf(
				"%s imports %s, which is not below it: %s may import only %s, so that it can be read without the code that uses it",
				s.pkg, pkg, own, strings.Join(layers[own], ", "))})
		}
	}
	return broken
}

func TestImportsPointDown(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		report(t, checkLayers(fset, s))
	}
}
