package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// warnsInItsResult has the files of cli whose warnings precede no command, with the reason.
var warnsInItsResult = map[string]string{
	"agreement/agreement.go": "the result of agreement show",
	"oracle/policy.go":       "the result of oracle policy check",
	"oracle/references.go":   "the result of oracle policy check",
	"keys/probe.go":          "the result of testing the user's own token",
	"keys/revoke.go":         "the result of a run that has only written a revocation",
	"claim/sampleanswer.go":  "the question before an answer to a sample, which this computer alone remembers",
}

// warningMark matches a string literal in which a line begins a warning.
var warningMark = regexp.MustCompile(`(?im)(^["` + "`" + `]?|\\n)\s*(warning|caution):`)

// A warning that a subcommand prints reaches only the author of a command, and not the admin whose signature decides.
func TestOnlyReviewWarnsSigners(t *testing.T) {
	fset := token.NewFileSet()
	exempted := map[string]bool{}
	for _, s := range sources(t, fset) {
		pkg, inCLI := strings.CutPrefix(s.pkg, "cmd/internal/cli/")
		if s.test || !inCLI || pkg == "signing" || pkg == "shell" {
			continue
		}
		file := pkg + "/" + filepath.Base(fset.File(s.file.Pos()).Name())
		for _, pos := range warningsIn(s.file) {
			exempted[file] = true
			if warnsInItsResult[file] == "" {
				t.Errorf("%s: make this a finding of cmd/internal/review, so that every signer gets it. "+
					"If it is about the user's own flags or files, call shell.WarnOfInput", at(fset, pos))
			}
		}
	}
	for file := range warnsInItsResult {
		if !exempted[file] {
			t.Errorf("%s has no warning any more: remove it from warnsInItsResult", file)
		}
	}
}

// warningsIn finds the texts that begin a warning, and the uses of its type.
func warningsIn(file *ast.File) (found []token.Pos) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.CallExpr:
			return !isSelector(n.Fun, "strings", "CutPrefix") // it only recognises one
		case *ast.BasicLit:
			if n.Kind == token.STRING && warningMark.MatchString(n.Value) {
				found = append(found, n.Pos())
			}
		case *ast.SelectorExpr:
			if isSelector(n, "screen", "Warning") {
				found = append(found, n.Pos())
			}
		}
		return true
	})
	return found
}

func isSelector(e ast.Expr, pkg, name string) bool {
	selector, is := e.(*ast.SelectorExpr)
	if !is {
		return false
	}
	x, is := selector.X.(*ast.Ident)
	return is && x.Name == pkg && selector.Sel.Name == name
}

func TestWarningsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`shell.PrintMessage(c, "warning: twice\n")`:        1,
		`r.say("Sent.\n  CAUTION: twice\n")`:               1,
		"print(`WARNING: ` + text)":                        1,
		`shell.Preface(c).Warn(screen.Warning{Text: "x"})`: 1,
		`shell.WarnOfInput(c, "the file has a gap")`:       0,
		`strings.CutPrefix(note, "warning: ")`:             0,
		`print("It prints a warning: read it.")`:           0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+code+" }", 0)
		if err != nil || len(warningsIn(file)) != want {
			t.Errorf("%s: want %d (%v)", code, want, err)
		}
	}
}
