package archtest

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	// commandBegun matches a text that ends within a command to copy.
	commandBegun = regexp.MustCompile(`(^|[^\w-])(tallyvault|sudo|chmod|namei) [^.;:,)\n]*$`)
	formatVerb   = regexp.MustCompile(`%[-+# 0-9.]*[a-zA-Z%]`)
)

// Text from others in a command to copy runs code, unless it is quoted for a shell. Go's own quotes are not.
func TestCommandsToCopyAreQuoted(t *testing.T) {
	fset := token.NewFileSet()
	for _, s := range sources(t, fset) {
		if !s.test {
			report(t, checkCommands(fset, s))
		}
	}
}

// checkCommands returns the values in commands to copy that are not quoted.
func checkCommands(fset *token.FileSet, s source) (broken []finding) {
	check := func(before string, value ast.Expr) {
		if commandBegun.MatchString(before) && !isQuoted(value) {
			broken = append(broken, finding{at(fset, value.Pos()), "this value is in a command that people copy: write it with phrase.Quote"})
		}
	}
	ast.Inspect(s.file, func(node ast.Node) bool {
		switch x := node.(type) {
		case *ast.CallExpr:
			if f, ok := x.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "Command" {
				return true // that of the pages quotes its values
			}
			for i, argument := range x.Args {
				checkFormat(textOf(argument), x.Args[i+1:], check)
			}
		case *ast.BinaryExpr:
			left := x.X
			if sum, ok := left.(*ast.BinaryExpr); ok {
				left = sum.Y
			}
			if _, name := x.Y.(*ast.Ident); !name && textOf(x.Y) == "" { // names such as thresholdHelp are texts of ours
				check(textOf(left), x.Y)
			}
		}
		return true
	})
	return broken
}

// checkFormat checks the values of a format.
func checkFormat(format string, values []ast.Expr, check func(before string, value ast.Expr)) {
	for _, at := range formatVerb.FindAllStringIndex(format, -1) {
		switch verb := format[at[1]-1]; {
		case verb == '%':
			continue
		case len(values) == 0:
			return
		case verb != 'd':
			check(format[:at[0]], values[0])
		}
		values = values[1:]
	}
}

// isQuoted reports whether a value is quoted, or of a type of ours that has no free text.
func isQuoted(value ast.Expr) bool {
	switch x := value.(type) {
	case *ast.CallExpr:
		return isQuoted(x.Fun)
	case *ast.Ident:
		return safe[strings.ToLower(x.Name)]
	case *ast.SelectorExpr:
		return isQuoted(x.Sel)
	}
	return false
}

// safe are the function that quotes, and names of values without free text.
var safe = map[string]bool{"quote": true, "keyid": true, "version": true, "release": true, "role": true, "user": true, "me": true, "result": true, "expected": true}

// textOf returns the value of a string literal, or "".
func textOf(value ast.Expr) string {
	literal, ok := value.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, err := strconv.Unquote(literal.Value)
	if err != nil {
		return ""
	}
	return strings.ReplaceAll(text, "\\\n", " ")
}

func TestUnquotedValuesAreNoticed(t *testing.T) {
	fset := token.NewFileSet()
	file := parse(t, fset, "a.go", `package a
var a = fmt.Sprintf("%s: tallyvault deposit --account %s --reference %q --amount %d", b, phrase.Quote(c), d, 5)
var b = "To see it: tallyvault explain " + c.Name
var c = fmt.Sprintf("tallyvault status shows it. Its name is %q", d)
`)
	expect(t, checkCommands(fset, source{pkg: "a", path: "a.go", file: file}), "phrase.Quote", "phrase.Quote")
}
