package archtest

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A foundTest is a test or a fuzz target, with what it needs to run.
type foundTest struct {
	module, pkg, name string
	tags              constraint.Expr // nil without build tags
	needs             []string        // flags with their dash, and variables
}

func (f foundTest) String() string { return f.pkg + "." + f.name }

// findTests reads the tests in these files, in all modules.
func findTests(t *testing.T, tree fs.FS, names []string) (found []foundTest) {
	t.Helper()
	packages := map[string][]*ast.File{}
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") || strings.Contains(name, "testdata/") {
			continue
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
	}
	for _, pkg := range slices.Sorted(maps.Keys(packages)) {
		module := pkg
		for module != "." && !slices.Contains(names, module+"/go.mod") {
			module = path.Dir(module)
		}
		declared := declarationsOf(packages[pkg])
		for _, file := range packages[pkg] {
			for _, declaration := range file.Decls {
				if f, is := declaration.(*ast.FuncDecl); is && isTest(f) {
					found = append(found, foundTest{module, pkg, f.Name.Name, buildTags(file), declared.needs(f, map[string]bool{})})
				}
			}
		}
	}
	return found
}

func isTest(f *ast.FuncDecl) bool {
	name := f.Name.Name
	if f.Recv != nil || name == "TestMain" {
		return false
	}
	return strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz")
}

func buildTags(file *ast.File) constraint.Expr {
	for _, group := range file.Comments {
		if tags, err := constraint.Parse(group.List[0].Text); err == nil {
			return tags
		}
	}
	return nil
}

// declarations are the functions and the flags in the tests of one package, by their names in Go.
type declarations struct {
	functions map[string]*ast.FuncDecl
	flags     map[string]string
}

func declarationsOf(files []*ast.File) declarations {
	d := declarations{functions: map[string]*ast.FuncDecl{}, flags: map[string]string{}}
	for _, file := range files {
		for node := range ast.Preorder(file) {
			switch x := node.(type) {
			case *ast.FuncDecl:
				if x.Recv == nil {
					d.functions[x.Name.Name] = x
				}
			case *ast.ValueSpec:
				for i, value := range x.Values {
					if function, name := callText(value); strings.HasPrefix(function, "flag.") {
						d.flags[x.Names[i].Name] = "-" + name
					}
				}
			}
		}
	}
	return d
}

// needs returns the flags and variables that a function reads before it decides to skip, and those of the
// functions that it calls.
func (d declarations) needs(f *ast.FuncDecl, seen map[string]bool) (needs []string) {
	var read []string
	for _, statement := range f.Body.List {
		for node := range ast.Preorder(statement) {
			if name, is := node.(*ast.Ident); is && d.flags[name.Name] != "" {
				read = append(read, d.flags[name.Name])
			}
			switch function, argument := callText(node); {
			case function == "os.Getenv" || function == "os.LookupEnv":
				read = append(read, argument)
			case d.functions[function] != nil && !seen[function]:
				seen[function] = true
				needs = append(needs, d.needs(d.functions[function], seen)...)
			}
		}
		if skipsSilently(statement) {
			needs = append(needs, "a condition")
		}
		if branch, is := statement.(*ast.IfStmt); is && slices.ContainsFunc(branch.Body.List, skipsSilently) {
			needs = append(needs, read...)
		}
	}
	return needs
}

var skipFunction = regexp.MustCompile(`\.Skip(f|Now)?$`)

// skipsSilently is false for a message that begins with SKIPPED, because each run reports those.
func skipsSilently(statement ast.Stmt) bool {
	call, is := statement.(*ast.ExprStmt)
	if !is {
		return false
	}
	function, message := callText(call.X)
	return skipFunction.MatchString(function) && !strings.HasPrefix(message, "SKIPPED")
}

// callText returns the function of a call and its first argument, as they are written but without quotes.
func callText(node ast.Node) (function, argument string) {
	call, is := node.(*ast.CallExpr)
	if !is {
		return "", ""
	}
	if len(call.Args) > 0 {
		argument = strings.Trim(types.ExprString(call.Args[0]), `"`)
	}
	return types.ExprString(call.Fun), argument
}
