package archtest

import (
	"fmt"
	"go/token"
	"strconv"
	"strings"
	"testing"
)

// layer is a set of packages that may import only lower layers. A path that ends in /...
// means the packages below it, not itself.
type layer struct {
	path string
	what string
	// siblings may import each other. The compiler prevents cycles.
	siblings bool
}

// layers are all layers, the lowest first.
var layers = [][]layer{
	{{path: "internal/sorted", what: "the sorted map of the state"}},
	{
		{path: "oracle", what: "the rules of readings"},
		{path: "treasury", what: "the rules of money"},
	},
	{{path: "internal/sentence", what: "sentences from clauses"}},
	{{path: "fsm/strict", what: "the JSON of the replicated rules"}},
	{{path: "internal/lenient", what: "the JSON reader of clients and verifiers"}},
	{{path: "fsm/...", what: "formats and proofs of the state machine", siblings: true}},
	{{path: "fsm", what: "the state machine"}},
	{
		{path: "internal/format", what: "the versions of local files"},
		{path: "internal/e62c18a4", what: "the frozen types of an older release"},
	},
	{{path: "cluster/...", what: "parts of the node", siblings: true}},
	{{path: "cluster", what: "the node"}},
	{{path: "transport/...", what: "parts of the API server", siblings: true}},
	{{path: "transport/internal/rights", what: "who may read what"}},
	{{path: "transport/internal/query", what: "the reads of the API"}},
	{{path: "transport/internal/explain", what: "the explanations of the API"}},
	{{path: "transport", what: "the API server"}},
	{{path: "deploy/grafana", what: "the queries of the dashboards"}},
	{{path: "cmd/internal/...", what: "parts of the program", siblings: true}},
	{{path: "cmd/...", what: "the program"}},
	{
		{path: "deploy/...", what: "deployment files and architecture tests"},
		{path: "runbooks", what: "procedures, and the tests of their commands"},
	},
}

// exceptions are imports of higher layers, as "importer -> imported", each with its
// reason. There are none.
var exceptions = map[string]string{}

func (f layer) holds(pkg string) bool {
	if below, all := strings.CutSuffix(f.path, "/..."); all {
		return strings.HasPrefix(pkg, below+"/")
	}
	return pkg == f.path
}

// layerOf finds the layer of a package and its height. A layer that names the package comes before
// one that ends in /...
func layerOf(pkg string) (at int, on layer, found bool) {
	for height, level := range layers {
		for _, f := range level {
			if f.path == pkg || !found && f.holds(pkg) {
				at, on, found = height, f, true
			}
		}
	}
	return at, on, found
}

// isPure reports whether a package is below cluster.
func isPure(pkg string) bool {
	for _, name := range []string{"internal/sorted", "internal/lenient", "internal/sentence", "oracle", "treasury", "fsm"} {
		if pkg == name || strings.HasPrefix(pkg, name+"/") {
			return true
		}
	}
	return false
}

// checkLayers returns the imports of a file that do not point down.
func checkLayers(fset *token.FileSet, s source) []finding {
	height, own, found := layerOf(s.pkg)
	if !found {
		return []finding{{s.path, fmt.Sprintf("package %s is in no layer: add it to layers_test.go, or move the code to the package where it belongs", s.pkg)}}
	}
	var broken []finding
	for _, spec := range s.file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		pkg, ours := strings.CutPrefix(imported, module+"/")
		if !ours || exceptions[s.pkg+" -> "+pkg] != "" || pkg == s.pkg {
			continue
		}
		lower, other, found := layerOf(pkg)
		switch {
		case !found:
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("imports %s, which is in no layer", pkg)})
		case lower < height || lower == height && own.siblings && own == other:
		default:
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf(
				"%s (%s) imports %s (%s), which is not below it: imports point down only, so that a rule can be read without the code that uses it",
				s.pkg, own.what, pkg, other.what)})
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
