package archtest

import (
	"go/ast"
	"go/token"
	"strings"
	"testing"
)

// withoutFixedLimits are the trees whose requests cross the link of a person.
var withoutFixedLimits = []string{
	"cmd/internal/cli", "cmd/internal/review", "cmd/internal/base/narrow", "cmd/internal/fund", "cmd/internal/office/bank",
	"cmd/internal/office/meterdata", "cmd/internal/operator/migrate",
}

// A fixed limit ends a request on a slow link although its bytes move.
func TestVerbsHaveNoFixedTimeLimits(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		if s.test || !within(s.pkg, withoutFixedLimits...) {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if name, is := node.(*ast.SelectorExpr); is && isFixedLimit(name) {
				t.Errorf("%s: use shell.TimeLimit, shell.OfflineLimit or package transfer, whose time does not pass while data moves", at(fset, name.Pos()))
			}
			return true
		})
	}
}

func isFixedLimit(name *ast.SelectorExpr) bool {
	pkg, is := name.X.(*ast.Ident)
	if !is || pkg.Name != "context" {
		return false
	}
	return strings.HasPrefix(name.Sel.Name, "WithTimeout") || strings.HasPrefix(name.Sel.Name, "WithDeadline")
}
