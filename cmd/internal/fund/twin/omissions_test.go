package twin

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A check is a function whose zero results mean "no objection".
type check struct{ file, function string }

// checks are those that keep the invariants.
var checks = []check{
	{"internal/claim/stated.go", "misfits"},
	{"internal/claim/debits.go", "Replacement"},
	{"transport/internal/waiting/ballots.go", "isStranded"},
	{"cmd/internal/claimcheck/votes.go", "Misfits"},
	{"cmd/internal/claimcheck/votes.go", "StaleTotals"},
	{"cmd/internal/claimcheck/decisions.go", "OpenVotes"},
	{"cmd/internal/claimcheck/decisions.go", "Excesses"},
	{"cmd/internal/fund/entry.go", "isReturned"},
	{"cmd/internal/fund/verdict.go", "changedVerdict"},
	{"cmd/internal/review/claimpayments.go", "notNextPart"},
	{"cmd/internal/review/claimpayments.go", "abovePayable"},
	{"cmd/internal/bank/payouts/check.go", "uncoveredDebit"},
	{"cmd/internal/review/corrections.go", "rowObjection"},
	{"cmd/internal/review/corrections.go", "lostRows"},
}

// Each check is left out in turn, and then one of the histories must fail. The compiler gets the changed file as an
// overlay, so the product has no switch for it. Without -omissions, it only verifies that the functions exist.
func TestEachCheckIsNeeded(t *testing.T) {
	for _, c := range checks {
		t.Run(c.function, func(t *testing.T) {
			overlay := overlayWithout(t, c)
			if !*omissions {
				return
			}
			histories := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-failfast", "-run", "^TestHistories$", ".", "-seeds", "0-199")
			out, _ := histories.CombinedOutput() // the text says more than the status
			failure := failedHistory.FindSubmatch(out)
			if failure == nil {
				t.Fatalf("no history fails without this check:\n%s", out)
			}
			t.Logf("seed %s: %.200s", failure[1], failure[2])
		})
	}
}

var failedHistory = regexp.MustCompile(`--- FAIL: TestHistories/seed/(\d+).*\n.*?: (.*)`)

// overlayWithout writes an overlay for the go command, in which a check returns at once.
func overlayWithout(t *testing.T, c check) string {
	path := must(filepath.Abs(filepath.Join("../../../..", c.file)))
	source := must(os.ReadFile(path))
	file := must(parser.ParseFile(token.NewFileSet(), path, source, 0))
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	at := slices.IndexFunc(file.Decls, func(d ast.Decl) bool {
		f, is := d.(*ast.FuncDecl)
		return is && f.Name.Name == c.function
	})
	if at < 0 {
		t.Fatalf("%s has no function %s", c.file, c.function)
	}
	function := file.Decls[at].(*ast.FuncDecl)
	var zeros []string
	if results := function.Type.Results; results != nil {
		for _, r := range results.List {
			zero := fmt.Sprintf("*new(%s)", source[offset(r.Type.Pos()):offset(r.Type.End())])
			zeros = append(zeros, slices.Repeat([]string{zero}, max(len(r.Names), 1))...)
		}
	}
	changed := slices.Insert(source, offset(function.Body.Lbrace)+1, []byte("return "+strings.Join(zeros, ", ")+";")...)
	replacement, overlay := filepath.Join(t.TempDir(), "check.go"), filepath.Join(t.TempDir(), "overlay.json")
	for name, content := range map[string][]byte{replacement: changed, overlay: jsonOf(map[string]any{"Replace": map[string]string{path: replacement}})} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return overlay
}
