package main

import (
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// alwaysKeys are the log keys that no call names: those of log/slog and of plainErrors.
var alwaysKeys = []string{"time", "level", "msg", "original_error"}

// knownLogKeys returns the keys that docs/logs.md explains.
func knownLogKeys() ([]string, error) {
	page, err := os.ReadFile(filepath.Join(repository, "docs/logs.md"))
	var keys []string
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]*) \\|").FindAllStringSubmatch(string(page), -1) {
		for _, key := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			keys = append(keys, key[1])
		}
	}
	return keys, err
}

// The page about logs explains each key that a log call uses, and no other.
func TestLogKeys(t *testing.T) {
	known, err := knownLogKeys()
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]gotoken.Position{}
	for _, file := range sources(t) {
		for key, at := range keysOf(t, file) {
			used[key] = at
			if !slices.Contains(known, key) {
				t.Errorf("%s: docs/logs.md does not explain the key %q: use another, or add it", at, key)
			}
		}
	}
	for _, key := range known {
		if _, ok := used[key]; !ok && !slices.Contains(alwaysKeys, key) {
			t.Errorf("docs/logs.md explains the key %q, which no log call uses", key)
		}
	}
}

// sources returns the Go files of the program.
func sources(t *testing.T) (files []string) {
	t.Helper()
	for _, dir := range []string{"cluster", "transport", "cmd"} {
		err := filepath.WalkDir(filepath.Join(repository, dir), func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// keysOf returns the keys in a file's log calls, and in the attributes that it makes.
func keysOf(t *testing.T, path string) map[string]gotoken.Position {
	t.Helper()
	files := gotoken.NewFileSet()
	parsed, err := parser.ParseFile(files, path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]gotoken.Position{}
	add := func(arg ast.Expr) bool {
		text, ok := arg.(*ast.BasicLit)
		if ok && text.Kind == gotoken.STRING {
			key, _ := strconv.Unquote(text.Value) // the parser has read it
			found[key] = files.Position(text.Pos())
		}
		return ok
	}
	ast.Inspect(parsed, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		receiver, method := calledMethod(call)
		first, logs := map[string]int{"With": 0, "Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "Log": 3}[method]
		switch {
		case receiver == "slog" && slices.Contains([]string{"Any", "Bool", "Duration", "Group", "Int", "String", "Time", "Uint64"}, method):
			add(call.Args[0])
		case logs && (receiver == "log" || receiver == "Log" || receiver == "Logger" || receiver == "logger"):
			for i := first; i < len(call.Args); i++ {
				if add(call.Args[i]) {
					i++ // its value
				}
			}
		}
		return true
	})
	return found
}

// calledMethod returns the last two names of a called method, such as Logger and Info.
func calledMethod(call *ast.CallExpr) (receiver, method string) {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	switch x := selector.X.(type) {
	case *ast.Ident:
		receiver = x.Name
	case *ast.SelectorExpr:
		receiver = x.Sel.Name
	}
	return receiver, selector.Sel.Name
}
