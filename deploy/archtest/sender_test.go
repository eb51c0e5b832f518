package archtest

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// A verb that sends by itself has neither the review nor the advice after an unknown outcome.
func TestOnlySigningSends(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		if s.test || !strings.HasPrefix(s.pkg, "cmd/internal/cli") || s.pkg == "cmd/internal/cli/signing" {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if call, is := node.(*ast.CallExpr); is && sendsOrReadsMode(s.pkg, call) {
				t.Errorf("%s: use signing.Sequence or signing.Multisig to send, and signing.ModeOf for the flags", at(fset, call.Pos()))
			}
			return true
		})
	}
}

func sendsOrReadsMode(pkg string, call *ast.CallExpr) bool {
	method, is := call.Fun.(*ast.SelectorExpr)
	if !is || len(call.Args) == 0 {
		return false
	}
	if flag, is := call.Args[0].(*ast.BasicLit); is && method.Sel.Name == "Bool" {
		// The shell chooses the saved key by --post. The importer and the agent have a --dry-run of their own.
		return pkg != "cmd/internal/cli/shell" && slices.Contains([]string{`"post"`, `"submit"`, `"check"`}, flag.Value)
	}
	receiver, is := method.X.(*ast.Ident)
	isPlan := is && receiver.Name == "fund"
	return !isPlan && len(call.Args) > 1 && (strings.HasPrefix(method.Sel.Name, "Submit") || method.Sel.Name == "Post")
}
