package archtest

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// unbracketedList names the files that are older than the rule and break it. A list also works in a shallow
// clone and in a source archive, where git cannot tell the age of a file.
const unbracketedList = "deploy/archtest/testdata/unbracketed.txt"

// TestBrackets is a part of make lint. It also covers tests, nested modules and files for other systems.
func TestBrackets(t *testing.T) {
	exempt := strings.Split(readFile(t, unbracketedList), "\n")
	fset := token.NewFileSet()
	for _, name := range files(t) {
		if filepath.Ext(name) == ".go" && !slices.Contains(exempt, name) {
			report(t, checkBrackets(fset, parse(t, fset, filepath.Join(root, name), readFile(t, name))))
		}
	}
}

// checkBrackets returns each && that is an operand of || without brackets.
func checkBrackets(fset *token.FileSet, file *ast.File) (broken []finding) {
	for node := range ast.Preorder(file) {
		or, is := node.(*ast.BinaryExpr)
		if !is || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			if and, is := operand.(*ast.BinaryExpr); is && and.Op == token.LAND {
				broken = append(broken, finding{at(fset, and.OpPos), "mixes && with ||, which is easy to misread: write (a && b) || c, or name a part"})
			}
		}
	}
	return broken
}

func TestBracketsAreNoticed(t *testing.T) {
	for condition, want := range map[string][]string{
		"a && b && c":      nil,
		"a || b || c":      nil,
		"(a && b) || c":    nil,
		"a && (b || c)":    nil,
		"f(a && b) || c":   nil,
		"a && b || c":      {"a.go:2:11: mixes"},
		"a || b && c":      {"a.go:2:16: mixes"},
		"a && b || c && d": {"a.go:2:11", "a.go:2:21"},
		"!(a || b && c)":   {"mixes"},
		"a || b && c || d": {"mixes"},
	} {
		t.Run(condition, func(t *testing.T) {
			fset := token.NewFileSet()
			expect(t, checkBrackets(fset, parse(t, fset, "a.go", "package a\nvar _ = "+condition)), want...)
		})
	}
}
