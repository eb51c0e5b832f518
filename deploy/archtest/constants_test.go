package archtest

import (
	"go/ast"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// number is a constant of the source, or a limit that is written in another form.
type number struct {
	pkg, name string // pkg is relative to root
	values    []constant.Value
	unit      time.Duration // of the values, if they are times
	limit     bool          // the page or the list of internal limits must have it
}

// short returns the name as the page writes it.
func (n number) short() string { return path.Base(n.pkg) + "." + n.name }

// limitName matches the names that mark a constant as a limit.
var limitName = regexp.MustCompile(`^([Mm]ax|[Mm]ost|[Ll]ongest)[A-Z]|.(Limit|Max|Most|Life|Burst|PerSecond|PerMinute|PerPrincipal)$`)

// evaluator computes the constants of the module from its source, so that unexported ones have values too.
// It compiles nothing but the pure packages, which other tests need as well. Libraries that those do not
// import stay unknown, so the type checker's errors are expected.
type evaluator struct {
	fset      *token.FileSet
	files     map[string][]*ast.File // by import path
	done      map[string]*types.Package
	libraries types.Importer
}

// Import implements types.Importer.
func (e *evaluator) Import(name string) (*types.Package, error) {
	if e.files[name] == nil {
		return e.libraries.Import(name)
	}
	if e.done[name] == nil {
		config := types.Config{Importer: e, IgnoreFuncBodies: true, Error: func(error) {}}
		e.done[name], _ = config.Check(name, e.fset, e.files[name], nil)
	}
	return e.done[name], nil
}

// constants returns the numeric constants at the top level of all sources that are no tests. One that cannot be
// computed has the kind constant.Unknown.
func constants(t *testing.T, fset *token.FileSet, all []source) (found []number) {
	t.Helper()
	packages, err := pureBuild()
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	for _, p := range packages {
		exports[p.ImportPath] = p.Export
	}
	e := evaluator{fset: fset, files: map[string][]*ast.File{}, done: map[string]*types.Package{}}
	e.libraries = importer.ForCompiler(fset, "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })
	var order []string
	for _, s := range all {
		if name := module + "/" + s.pkg; !s.test {
			if e.files[name] == nil {
				order = append(order, s.pkg)
			}
			e.files[name] = append(e.files[name], s.file)
		}
	}
	for _, pkg := range order {
		checked, _ := e.Import(module + "/" + pkg)
		for _, name := range checked.Scope().Names() {
			c, is := checked.Scope().Lookup(name).(*types.Const)
			if !is || c.Val().Kind() == constant.String || c.Val().Kind() == constant.Bool {
				continue
			}
			n := number{pkg: pkg, name: name, values: []constant.Value{c.Val()}, limit: limitName.MatchString(name)}
			if c.Type().String() == "time.Duration" {
				n.unit = time.Nanosecond
			} else if strings.HasSuffix(name, "Ms") {
				n.unit = time.Millisecond
			}
			found = append(found, n)
		}
	}
	return found
}

func limitOf(pkg, name string, unit time.Duration, values ...int) number {
	n := number{pkg: pkg, name: name, unit: unit, limit: true}
	for _, v := range values {
		n.values = append(n.values, constant.MakeInt64(int64(v)))
	}
	return n
}

// literalLimits returns the limits of the API that are literals: the defaults of transport.Limits, and the
// different maxima of the parameter "limit" in all reads.
func literalLimits(all []source) (found []number) {
	var pages []int
	for _, s := range all {
		if s.test || !strings.HasPrefix(s.pkg, "transport") {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.Field:
				if node.Tag == nil {
					break
				}
				if tag := reflect.StructTag(strings.Trim(node.Tag.Value, "`")); tag.Get("query") == "limit" {
					most, _ := strconv.Atoi(tag.Get("maximum")) // 0 differs from the page
					pages = append(pages, most)
				}
			case *ast.KeyValueExpr:
				call, is := node.Value.(*ast.CallExpr)
				if is && s.path == "transport/limits.go" && types.ExprString(call.Fun) == "cmp.Or" {
					value, _ := strconv.ParseInt(types.ExprString(call.Args[len(call.Args)-1]), 0, 0)
					found = append(found, limitOf(s.pkg, "Limits."+types.ExprString(node.Key), 0, int(value)))
				}
			}
			return true
		})
	}
	slices.Sort(pages)
	return append(found, limitOf("transport/internal/query", "Limit", 0, slices.Compact(pages)...))
}

// probedLimits returns the limits that only a call of the code shows.
func probedLimits() (found []number) {
	for _, rule := range ratelimit.Defaults() {
		found = append(found, limitOf("cluster/ratelimit", "Defaults["+rule.Method+"]", 0, rule.PerMinute, rule.Burst))
	}
	sizes := accepted(1, 100, genesis.ValidCommitteeSize)
	ids := accepted(1, 1000, func(n int) bool { return oracle.ValidID(strings.Repeat("a", n)) })
	return append(found,
		limitOf("fsm/genesis", "ValidCommitteeSize", 0, sizes...),
		limitOf("oracle", "ValidID", 0, slices.Max(ids)),
		genesisRange("BlockMs", "block_ms", func(g *genesis.Genesis) *uint32 { return &g.BlockMs }),
		genesisRange("AllowanceMs", "allowance_ms", func(g *genesis.Genesis) *uint32 { return &g.AllowanceMs }),
		moneyLimit())
}

func accepted(from, to int, valid func(int) bool) (all []int) {
	for n := from; n <= to; n++ {
		if valid(n) {
			all = append(all, n)
		}
	}
	return all
}

// genesisRange returns the least and the greatest value of a time of which Validate does not complain.
func genesisRange(name, member string, field func(*genesis.Genesis) *uint32) number {
	g, _ := genesis.Preset(genesis.ProfileCustom)
	g.Name, g.CreatedAt = "a", 1
	usual := int(*field(&g))
	refused := func(ms int) bool {
		*field(&g) = uint32(ms)
		return strings.HasPrefix(g.Validate().Error(), member) // a genesis without nodes is never valid
	}
	least := sort.Search(usual, func(ms int) bool { return !refused(ms) })
	most := usual + sort.Search(1<<30, func(more int) bool { return refused(usual + more + 1) })
	return limitOf("fsm/genesis", name, time.Millisecond, least, most)
}

// moneyLimit returns the smallest power of two that cannot be deposited.
func moneyLimit() number {
	ledger, outside := treasury.NewLedger(), treasury.External(treasury.Asset)
	ledger.Open(outside, treasury.Asset)
	ledger.Open(treasury.Treasury, treasury.Asset)
	bits := sort.Search(128, func(bits int) bool {
		amount := treasury.Amount{Lo: 1}.Lsh(uint(bits))
		return ledger.Check([]treasury.Leg{{From: outside, To: treasury.Treasury, Amount: amount}}) != nil
	})
	return number{pkg: "treasury", name: "maxMoney", values: []constant.Value{powerOfTwo(bits)}, limit: true}
}

func powerOfTwo(exponent int) constant.Value {
	return constant.Shift(constant.MakeInt64(1), token.SHL, uint(exponent))
}
