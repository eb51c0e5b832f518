package archtest

import (
	"flag"
	"fmt"
	"go/ast"
	"go/printer"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var rulesProfile = flag.String("rules-profile", "", "the cover profile of the tests of oracle, treasury and fsm")

// unreachableRefusals are the refusals that no command can cause, each with the reason. A key has the function and
// the condition, as TestEveryRefusalRan prints them.
var unreachableRefusals = map[string]string{
	"treasury.Book.RecordPayout: refused := l.Check(legs); refused != nil": "the money of an open withdrawal is in the account leaving " +
		"and came from the external one, so neither sum can pass the sum on the other side of its account",
	`fsm.Withdraw.apply: account == ""`:         "only providers and payers can have the scope withdraw, and each of them has an account",
	"fsm.state.verifySigners: c.refused != nil": "check, execute and Approvals refuse a malformed command before they call it",
	"fsm.apply.bookAs: c.refused != nil":        "the form of a statement bounds the texts of a booking, so its deposit or debit is shorter than their limit",
	"fsm.state.addMarket: refusal := s.ledger.CheckOpen(row.Asset, accounts...); refusal != nil": "it opens three fixed accounts of the one asset, " +
		"and the first market of the genesis does so in an empty ledger",
	"fsm.SetProvider.apply: refusal := a.s.oracle.SetProviderActive(p.ID, b.Active); refusal != nil": "only an unknown provider is refused, and the rule has just found it",
}

// Released rules can never change, so a refusal that is wrong stays wrong. The step "refusals" of .ci/steps
// writes the profile, in which each package counts only its own tests.
func TestEveryRefusalRan(t *testing.T) {
	if *rulesProfile == "" {
		t.Skip("needs -rules-profile")
	}
	profile, err := os.ReadFile(*rulesProfile)
	if err != nil {
		t.Fatal(err)
	}
	fset := token.NewFileSet()
	packages := purePackages(t, fset)
	var all []refusal
	for _, name := range []string{"oracle", "treasury", "fsm"} {
		i := slices.IndexFunc(packages, func(p checked) bool { return p.pkg == name })
		found := refusalsOf(fset, packages[i])
		if len(found) == 0 {
			t.Fatalf("no refusal was found in %s: has its type another name now?", name)
		}
		t.Logf("%s has %d refusals", name, len(found))
		all = append(all, found...)
	}
	report(t, checkRefusals(all, blocksThatRan(t, string(profile)), unreachableRefusals))
}

// A refusal is a statement that makes a refusal, or passes one on.
type refusal struct {
	file string // relative to root
	at   point
	key  string
}

// point is a line and a column.
type point [2]int

func (p point) before(other point) bool { return slices.Compare(p[:], other[:]) < 0 }

func refusalsOf(fset *token.FileSet, pkg checked) (found []refusal) {
	for _, file := range pkg.files {
		ast.PreorderStack(file, nil, func(node ast.Node, around []ast.Node) bool {
			if refuses(pkg.info, node) && !opensIf(node, around) {
				at := fset.Position(node.Pos())
				key := pkg.pkg + "." + functionOf(around) + ": " + conditionOf(fset, around)
				found = append(found, refusal{pkg.pkg + "/" + filepath.Base(at.Filename), point{at.Line, at.Column}, key})
			}
			return true
		})
	}
	return found
}

// refuses reports whether a statement returns a refusal, or has a literal or a call that yields one.
func refuses(info *types.Info, statement ast.Node) bool {
	switch statement.(type) {
	case *ast.ReturnStmt, *ast.AssignStmt, *ast.ExprStmt, *ast.DeclStmt:
	default:
		return false
	}
	_, returns := statement.(*ast.ReturnStmt)
	found := false
	ast.Inspect(statement, func(node ast.Node) bool {
		switch x := node.(type) {
		case *ast.FuncLit:
			return false // its statements count by themselves
		case *ast.CompositeLit:
			found = found || (len(x.Elts) > 0 && isRefusal(info.TypeOf(x))) // an empty Failure means success
		case *ast.CallExpr:
			// refuseEra and refuseEntry have other types.
			found = found || isRefusal(info.TypeOf(x)) || strings.Contains(types.ExprString(x.Fun), "refuseE")
		case *ast.SelectorExpr:
			found = found || (returns && isRefusal(info.TypeOf(x)))
			return false // a field of a refusal is none
		case *ast.Ident:
			_, variable := info.Uses[x].(*types.Var)
			found = found || (returns && variable && isRefusal(info.TypeOf(x)))
		}
		return !found
	})
	return found
}

// isRefusal includes the failures of disbursements, and the results of a call if one of them is a refusal.
func isRefusal(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return isRefusal(t.Elem())
	case *types.Tuple:
		return slices.ContainsFunc(slices.Collect(t.Variables()), func(v *types.Var) bool { return isRefusal(v.Type()) })
	case *types.Named:
		return slices.Contains([]string{"Refusal", "Failure", "Flaw", "EraError"}, t.Obj().Name())
	}
	return false
}

// opensIf is true for the call in "if r := check(); r != nil". The refusal is in the body.
func opensIf(statement ast.Node, around []ast.Node) bool {
	branch, is := around[len(around)-1].(*ast.IfStmt)
	return is && branch.Init == statement
}

func functionOf(around []ast.Node) string {
	if f, is := around[1].(*ast.FuncDecl); is {
		return strings.Join(append(receiverOf(f), f.Name.Name), ".")
	}
	return "var"
}

// conditionOf returns the text of the innermost if or case.
func conditionOf(fset *token.FileSet, around []ast.Node) string {
	text := func(node ast.Node) string {
		var b strings.Builder
		printer.Fprint(&b, fset, node)
		return strings.Join(strings.Fields(b.String()), " ")
	}
	for _, node := range slices.Backward(around) {
		switch x := node.(type) {
		case *ast.IfStmt:
			if x.Init != nil {
				return text(x.Init) + "; " + text(x.Cond)
			}
			return text(x.Cond)
		case *ast.CaseClause:
			if x.List == nil {
				return "default"
			}
			return text(x.List[0])
		}
	}
	return "otherwise"
}

// A block is a run of statements in a cover profile.
type block struct{ from, to point }

// blocksThatRan reads a cover profile. The names of files are relative to root.
func blocksThatRan(t *testing.T, profile string) map[string][]block {
	t.Helper()
	ran := map[string][]block{}
	for line := range strings.Lines(profile) {
		file, numbers, _ := strings.Cut(strings.TrimPrefix(line, module+"/"), ":")
		if file == "mode" {
			continue
		}
		var b block
		var statements, count int
		if _, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d", &b.from[0], &b.from[1], &b.to[0], &b.to[1], &statements, &count); err != nil {
			t.Fatalf("%q is no line of a cover profile: %v", line, err)
		}
		if count > 0 {
			ran[file] = append(ran[file], b)
		}
	}
	return ran
}

// checkRefusals returns the refusals that never ran, and the needless entries of unreachable. An entry excuses only one refusal.
func checkRefusals(all []refusal, ran map[string][]block, unreachable map[string]string) (broken []finding) {
	unused := maps.Clone(unreachable)
	for _, r := range all {
		switch {
		case slices.ContainsFunc(ran[r.file], func(b block) bool { return !r.at.before(b.from) && r.at.before(b.to) }):
		case unused[r.key] != "":
			delete(unused, r.key)
		default:
			broken = append(broken, finding{fmt.Sprintf("%s:%d", r.file, r.at[0]), fmt.Sprintf(
				"no test of the package reaches this refusal: write one, or give the reason for %q in unreachableRefusals", r.key)})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(unused)) {
		broken = append(broken, finding{"unreachableRefusals", fmt.Sprintf("%q ran, is gone or has no reason: remove it from refusals_test.go", key)})
	}
	return broken
}

func TestRefusalsWithoutATestAreNoticed(t *testing.T) {
	fset := token.NewFileSet()
	pkg, err := check(fset, nil, "a", []*ast.File{parse(t, fset, "a.go", `package a
type Refusal struct{ code string }
type Failure struct{ code string }
func rule(n int) (int, *Refusal) {
	if n > 1 { return 0, &Refusal{"large"} }
	if _, r := rule(n + 1); r != nil { return 0, r }
	return n, nil
}
func try(n int) (why Failure) {
	switch why = (Failure{}); {
	case n > 1: why = Failure{"large"}
	case n > 1: why = Failure{"again"}
	}
	return Failure{}
}`)})
	if err != nil {
		t.Fatal(err)
	}
	all := refusalsOf(fset, pkg)
	ran := blocksThatRan(t, "mode: set\n"+module+"/a/a.go:4.34,5.11 1 1\n"+module+"/a/a.go:5.11,5.42 1 0\n"+module+"/a/a.go:6.35,6.50 1 1\n")
	expect(t, checkRefusals(all, nil, nil), "a/a.go:5: ", `"a.rule: _, r := rule(n + 1); r != nil"`, "a/a.go:11: ", "a/a.go:12: ")
	expect(t, checkRefusals(all, ran, nil), `"a.rule: n > 1"`, `"a.try: n > 1"`, `"a.try: n > 1"`)
	expect(t, checkRefusals(all, ran, map[string]string{"a.rule: n > 1": "why", "a.try: n > 1": "why"}), "a/a.go:12: ")
	expect(t, checkRefusals(all[:2], ran, map[string]string{"a.rule: n > 1": "", all[1].key: "it ran", "a.gone: true": "why"}),
		"a/a.go:5: ", `"a.gone: true" ran, is gone`, `r != nil" ran, is gone`, `"a.rule: n > 1" ran, is gone or has no reason`)
}
