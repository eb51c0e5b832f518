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
type check struct {
	file, function string
	seed           int // of a history that has needed it; after a change of the histories, the test searches for another one
}

// checks are those that keep the invariants.
var checks = []check{
	{"internal/claim/stated.go", "misfits", 99},
	{"internal/claim/debits.go", "Replacement", 100},
	{"transport/internal/waiting/ballots.go", "isStranded", 595},
	{"cmd/internal/review/claimcheck/votes.go", "Misfits", 777},
	{"cmd/internal/review/claimcheck/votes.go", "StaleTotals", 98},
	{"cmd/internal/review/claimcheck/decisions.go", "OpenVotes", 177},
	{"cmd/internal/review/claimcheck/decisions.go", "Excesses", 170},
	{"cmd/internal/fund/entry.go", "isReturned", 396},
	{"cmd/internal/fund/verdict.go", "changedVerdict", 15},
	{"cmd/internal/review/claimpayments.go", "notNextPart", 0},
	{"cmd/internal/review/claimpayments.go", "abovePayable", 399},
	{"cmd/internal/review/payouts/check.go", "uncoveredDebit", 183},
	{"cmd/internal/review/corrections.go", "rowObjection", 0},
	{"cmd/internal/review/corrections.go", "lostRows", 112},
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
			failure := firstFailure(t, overlay, c.seed, c.seed)
			if failure == "" {
				failure = firstFailure(t, overlay, 0, searchedSeeds-1)
			}
			if failure == "" {
				t.Fatal("no history fails without this check")
			}
			t.Log(failure)
		})
	}
}

// searchedSeeds are among those that pass with all checks in the full run.
const searchedSeeds = 800

// firstFailure plays some seeds with an overlay, and describes a history that fails.
func firstFailure(t *testing.T, overlay string, first, last int) string {
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-failfast", "-timeout=1h",
		"-run", "^TestHistories$", ".", "-seeds", fmt.Sprintf("%d-%d", first, last)).CombinedOutput()
	if err == nil {
		return ""
	}
	failure := failedHistory.FindSubmatch(out)
	if failure == nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return fmt.Sprintf("seed %s: %.160s", failure[1], failure[2])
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
