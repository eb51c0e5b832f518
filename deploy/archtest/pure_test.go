package archtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strconv"
	"strings"
	"testing"
)

const (
	ioReason     = "pure code reads only genesis and entries, and its only output is its results"
	clockReason  = "the time is a number in the entry; the clocks of replicas differ"
	chanceReason = "replicas would draw different numbers"
	orderReason  = "the scheduler is not replicated; one caller at a time runs this code, under the lock of cluster"
	logReason    = "results are outcomes, refusals and receipts, which the callers log"
	memoryReason = "addresses and the runtime's state differ between replicas"
	impureReason = "nothing checks that package for clocks, random numbers and map order; pureFolders lists those that are checked"
)

// banned are the imports that pure code may not have, each with its reason. A name that
// ends in /... includes the packages below it.
var banned = map[string]string{
	"time":             clockReason,
	"context":          clockReason,
	"math/rand":        chanceReason,
	"math/rand/v2":     chanceReason,
	"crypto/rand":      chanceReason,
	"hash/maphash":     chanceReason,
	"sync/...":         orderReason,
	"os/...":           ioReason,
	"net/...":          ioReason,
	"io/fs":            ioReason,
	"io/ioutil":        ioReason,
	"path/filepath":    ioReason,
	"embed":            ioReason,
	"syscall":          ioReason,
	"database/sql/...": ioReason,
	"log/...":          logReason,
	"expvar":           logReason,
	"unsafe":           memoryReason,
	"runtime/...":      memoryReason,
	"unique":           memoryReason,
	"weak":             memoryReason,
	"plugin":           memoryReason,
	"C":                "the binary is built without C, which has all of the above",
}

// approved are the modules outside the standard library that pure code may import. Each
// was checked for clocks, random numbers and map order.
var approved = map[string]string{
	"lukechampine.com/uint128":                             "sums of money",
	"golang.org/x/crypto/cryptobyte":                       "the binary codec, with its bounds checked",
	"golang.org/x/mod/sumdb/note":                          "signed notes",
	"golang.org/x/mod/sumdb/tlog":                          "the tree of the journal",
	"github.com/cloudflare/circl/sign/ed25519":             "types of keys, and deterministic signatures",
	"github.com/cloudflare/circl/sign/mldsa/mldsa44":       "cosignatures of witnesses; keys come from seeds, and signing is the deterministic variant",
	"github.com/cloudflare/circl/hpke":                     "the log key sealed to nodes; the caller passes the random bytes",
	"github.com/oasisprotocol/curve25519-voi/curve":        "the points of verification rule 1, and checks on registered keys",
	"github.com/oasisprotocol/curve25519-voi/curve/scalar": "the scalars of verification rule 1; none is random",
	"github.com/go-json-experiment/json":                   "envelopes",
	"github.com/go-json-experiment/json/jsontext":          "the tokens of the strict parser",
}

// checkImports returns the banned and unknown imports of a pure file.
func checkImports(fset *token.FileSet, s source) []finding {
	var broken []finding
	for _, spec := range s.file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if own, isOwn := strings.CutPrefix(name, module+"/"); isOwn {
			if !isPure(own) {
				broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("imports %s below cluster: %s", own, impureReason)})
			}
			continue
		}
		if reason := bannedImport(name); reason != "" {
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf("imports %s below cluster: %s", name, reason)})
			continue
		}
		if host, _, _ := strings.Cut(name, "/"); strings.Contains(host, ".") && approved[name] == "" {
			broken = append(broken, finding{at(fset, spec.Pos()), fmt.Sprintf(
				"imports %s below cluster, which is not in the approved list in pure_test.go: check it for clocks, random numbers and map order first", name)})
		}
	}
	return broken
}

func bannedImport(name string) string {
	if reason := banned[name]; reason != "" {
		return reason
	}
	for prefix := name; prefix != ""; {
		if reason := banned[prefix+"/..."]; reason != "" {
			return reason
		}
		cut := strings.LastIndexByte(prefix, '/')
		if cut < 0 {
			break
		}
		prefix = prefix[:cut]
	}
	return ""
}

// checkSyntax returns the expressions and statements that pure code may not contain, each
// reason once a line.
func checkSyntax(fset *token.FileSet, pkg checked) []finding {
	var broken []finding
	seen := map[string]bool{}
	add := func(node ast.Node, reason string) {
		place := at(fset, node.Pos())
		line := place[:strings.LastIndexByte(place, ':')]
		if !seen[line+reason] {
			seen[line+reason] = true
			broken = append(broken, finding{place, reason})
		}
	}
	for _, file := range pkg.files {
		sorted := sortedArguments(file, pkg.info)
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.GoStmt:
				add(n, "starts a goroutine below cluster: "+orderReason)
			case *ast.SelectStmt:
				add(n, "selects below cluster: the runtime chooses a ready case at random, and "+chanceReason)
			case *ast.ChanType, *ast.SendStmt:
				add(n, "uses a channel below cluster: "+orderReason)
			case *ast.UnaryExpr:
				if n.Op == token.ARROW {
					add(n, "uses a channel below cluster: "+orderReason)
				}
			case *ast.RangeStmt:
				if isMap(pkg.info.TypeOf(n.X)) {
					add(n, "ranges over a map below cluster: its order differs from run to run; use a sorted tree, or range over slices.Sorted(maps.Keys(m))")
				}
			case *ast.SelectorExpr:
				if call := unordered(pkg.info.Uses[n.Sel]); call != "" && !sorted[n] {
					add(n, "calls "+call+" below cluster: map order differs from run to run; pass it to slices.Sorted directly")
				}
			}
			if expr, is := node.(ast.Expr); is && isFloat(pkg.info.TypeOf(expr)) {
				add(expr, "uses a float below cluster: processors round differently, and money is whole numbers")
			}
			return true
		})
	}
	return broken
}

// sortedArguments returns the functions called directly inside slices.Sorted(...), which
// makes their order deterministic.
func sortedArguments(file *ast.File, info *types.Info) map[*ast.SelectorExpr]bool {
	found := map[*ast.SelectorExpr]bool{}
	ast.Inspect(file, func(node ast.Node) bool {
		outer, function := called(node)
		if function == nil || qualified(info.Uses[function.Sel]) != "slices.Sorted" || len(outer.Args) != 1 {
			return true
		}
		if _, inner := called(outer.Args[0]); inner != nil {
			found[inner] = true
		}
		return true
	})
	return found
}

func called(node ast.Node) (*ast.CallExpr, *ast.SelectorExpr) {
	call, is := node.(*ast.CallExpr)
	if !is {
		return nil, nil
	}
	function, _ := call.Fun.(*ast.SelectorExpr)
	return call, function
}

// unordered returns the name of a function that visits a map in random order, or nothing
// for others.
func unordered(object types.Object) string {
	switch name := qualified(object); name {
	case "maps.All", "maps.Keys", "maps.Values", "maps.DeleteFunc",
		"reflect.MapRange", "reflect.MapKeys":
		return name
	}
	return ""
}

// qualified returns the name of a function or method with its package.
func qualified(object types.Object) string {
	function, is := object.(*types.Func)
	if !is || function.Pkg() == nil {
		return ""
	}
	return function.Pkg().Path() + "." + function.Name()
}

func isMap(t types.Type) bool {
	if t == nil {
		return false
	}
	_, is := t.Underlying().(*types.Map)
	return is
}

func isFloat(t types.Type) bool {
	if t == nil {
		return false
	}
	basic, is := t.Underlying().(*types.Basic)
	return is && basic.Info()&(types.IsFloat|types.IsComplex) != 0
}

func TestPureImports(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		if isPure(s.pkg) && !s.test {
			report(t, checkImports(fset, s))
		}
	}
}

func TestPureSyntax(t *testing.T) {
	fset := token.NewFileSet()
	packages := purePackages(t, fset)
	if len(packages) < 3 {
		t.Fatalf("only %d packages below cluster were found", len(packages))
	}
	for _, pkg := range packages {
		report(t, checkSyntax(fset, pkg))
	}
}
