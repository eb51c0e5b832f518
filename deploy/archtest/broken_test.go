package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

// expect compares findings with the texts that their messages must contain, in order.
func expect(t *testing.T, findings []finding, want ...string) {
	t.Helper()
	if len(findings) != len(want) {
		t.Errorf("%d findings, want %d: %v", len(findings), len(want), findings)
		return
	}
	for i, f := range findings {
		if !strings.Contains(f.String(), want[i]) {
			t.Errorf("finding %d is %q, want it to have %q", i, f, want[i])
		}
	}
}

func parse(t *testing.T, fset *token.FileSet, name, text string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestArrowsAreNoticed(t *testing.T) {
	for _, c := range []struct {
		pkg, imported string
		want          []string
	}{
		{"fsm", "oracle", nil},
		{"fsm/genesis", "fsm/proof", nil},
		{"cluster/journal", "fsm", nil},
		{"cluster", "cluster", nil}, // an external test of itself
		{"cmd/tallyvault", "oracle", nil},
		{office + "/bank/statement", base + "/words", nil},
		{verbs + "/verify", fund + "/claimproof", nil},
		{"oracle", "treasury", []string{"not below it"}},
		{"treasury", "oracle", []string{"not below it"}},
		{"oracle", "fsm/proof", []string{"not below it"}},
		{"fsm", "cluster", []string{"fsm may import only oracle, treasury, internal"}},
		{"cluster", "transport", []string{"not below it"}},
		{"internal/claim", "transport/api", []string{"not below it"}},
		{"cmd/tallyvault", "deploy/archtest", []string{"not below it"}},
		{base + "/words", office + "/table", []string{"not below it"}},
		{review + "/payouts", lab + "/trial", []string{"not below it"}},
		{verbs + "/oracle", fund, []string{"the fund is one application"}},
		{"cmd/internal/reviews", "oracle", []string{"package cmd/internal/reviews is in no layer"}},
	} {
		t.Run(c.pkg+" imports "+c.imported, func(t *testing.T) {
			fset := token.NewFileSet()
			file := parse(t, fset, "a.go", "package a\nimport _ \""+module+"/"+c.imported+"\"\n")
			expect(t, checkLayers(fset, source{pkg: c.pkg, path: c.pkg + "/a.go", file: file}), c.want...)
		})
	}
}

func TestConfinedLibrariesAreNoticed(t *testing.T) {
	fset := token.NewFileSet()
	file := parse(t, fset, "a.go", `package a; import _ "github.com/urfave/cli/v2"`)
	expect(t, checkLayers(fset, source{pkg: "oracle", file: file}), "only cmd/internal/cli")
	expect(t, checkLayers(fset, source{pkg: "cmd/internal/cli/node", file: file}))
}

func TestIndirectImportsAreNoticed(t *testing.T) {
	importing := func(pkg, imported string, test bool) source {
		return source{pkg: pkg, test: test, file: parse(t, token.NewFileSet(), "a.go", `package a; import _ "`+imported+`"`)}
	}
	graph := graphOf([]source{
		importing("serve", module+"/shell", false),
		importing("shell", module+"/office/table", false),
		importing("office/table", excelize+"/v2", false),
		importing("shell", module+"/lab", true),
	})
	expect(t, ban{"serve", []string{"office"}, "it is small"}.check(graph), "serve > shell > office/table: remove one of these imports; serve must not reach office, because it is small")
	expect(t, ban{from: "serve", never: []string{excelize}}.check(graph), "office/table > "+excelize)
	expect(t, ban{from: "serve", never: []string{"lab", "off"}}.check(graph))
}

func TestImportsAreNoticed(t *testing.T) {
	for name, want := range map[string]string{
		"time":                     clockReason,
		"context":                  clockReason,
		"math/rand":                chanceReason,
		"math/rand/v2":             chanceReason,
		"crypto/rand":              chanceReason,
		"os":                       ioReason,
		"os/exec":                  ioReason,
		"net":                      ioReason,
		"net/http":                 ioReason,
		"io/fs":                    ioReason,
		"sync":                     orderReason,
		"sync/atomic":              orderReason,
		"log":                      logReason,
		"log/slog":                 logReason,
		"unsafe":                   memoryReason,
		"runtime":                  memoryReason,
		"runtime/debug":            memoryReason,
		"example.org/anything":     "not in the approved list",
		"golang.org/x/sync":        "not in the approved list",
		"io":                       "",
		"errors":                   "",
		"math/bits":                "",
		"networks":                 "",
		"lukechampine.com/uint128": "",
		module + "/oracle":         "",

		module + "/internal/loopback": impureReason,
		module + "/internal/testdisk": impureReason,
	} {
		t.Run(name, func(t *testing.T) {
			fset := token.NewFileSet()
			file := parse(t, fset, "a.go", "package a\nimport _ \""+name+"\"\n")
			found := checkImports(fset, source{pkg: "fsm", path: "fsm/a.go", file: file})
			if want == "" {
				expect(t, found)
				return
			}
			expect(t, found, want)
		})
	}
}

func TestSyntaxIsNoticed(t *testing.T) {
	packages, err := pureBuild()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, code string
		want       []string
	}{
		{"whole numbers", `func f(n uint64) uint64 { return n*670_000/1_000_000 }`, nil},
		{"a slice in order", `func f(s []int) { for range s {} }`, nil},
		{"reading a map", `func f(m map[string]int) int { m["a"]++; return len(m) }`, nil},
		{"sorted keys", `import ("maps"; "slices"); func f(m map[string]int) { for range slices.Sorted(maps.Keys(m)) {} }`, nil},
		{"a goroutine", `func f() { go f() }`, []string{"a.go:2:12: starts a goroutine"}},
		{"a select", `func f() { select {} }`, []string{"selects"}},
		{"a channel", `var c chan int`, []string{"uses a channel"}},
		{"a channel of a named type", `type t chan<- int; func f(c t) { c <- 1 }`, []string{"a.go:2:8: uses a channel", "a.go:3:15: uses a channel"}},
		{"a receive", `type t = <-chan int; func f(c t) { <-c }`, []string{"a.go:2:10: uses a channel", "a.go:3:15: uses a channel"}},
		{"a float's type", `type t struct { share float64 }`, []string{"uses a float"}},
		{"a float of a named type", `type share float32; func f(s share) bool { return s == 0 }`, []string{"a.go:2:6: uses a float", "a.go:3:8: uses a float"}},
		{"a float literal", `const n = 1e6`, []string{"uses a float"}},
		{"a float unseen", `import "math"; func f(n int) int { return int(math.Sqrt(4)) }`, []string{"uses a float"}},
		{"a complex number", `const n = 2i`, []string{"uses a float"}},
		{"a constant of package math", `import "math"; const n = math.MaxUint64`, nil},
		{"a range over a map", "func f(m map[string]int) {\n\tfor range m {}\n}", []string{"a.go:3:2: ranges over a map"}},
		{"a map of a named type", `type t map[string]int; func f(m t) { for k := range m { _ = k } }`, []string{"ranges over a map"}},
		{"unsorted keys", `import "maps"; func f(m map[string]int) { for range maps.Keys(m) {} }`, []string{"calls maps.Keys"}},
		{"keys as they come", `import ("maps"; "slices"); func f(m map[string]int) []string { return slices.Collect(maps.Keys(m)) }`, []string{"calls maps.Keys"}},
		{"all of a map", `import "maps"; func f(m map[string]int) { for range maps.All(m) {} }`, []string{"calls maps.All"}},
		{"a map by reflection", `import "reflect"; func f(v reflect.Value) { v.MapRange() }`, []string{"calls reflect.MapRange"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			fset := token.NewFileSet()
			file := parse(t, fset, "a.go", "package a\n"+strings.Replace(c.code, "; func", "\nfunc", 1))
			pkg, err := check(fset, packages, "fsm/a", []*ast.File{file})
			if err != nil {
				t.Fatal(err)
			}
			expect(t, checkSyntax(fset, pkg), c.want...)
		})
	}
}

func TestTextIsNoticed(t *testing.T) {
	short, long := strings.Repeat("//\n", maxLines), strings.Repeat("//\n", maxLines+1)
	note := "TO" + "DO"
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"a.go", short, nil},
		{"a.go", long, []string{"more than 450"}},
		{"a_test.go", long, nil},
		{"a.md", "mktemp -d demo." + strings.Repeat("X", 6) + "\n", nil},
		{"a.md", "ok\n// " + note + ": later\n", []string{"a.md:2: " + note}},
		{"a.go", "// FIX" + "ME\n", []string{"FIX" + "ME"}},
		{"Makefile", "cp a /tm" + "p/a\n", []string{"path of somebody's machine"}},
		{"a.md", "see `/ho" + "me/alice/x`\n", []string{"path of somebody's machine"}},
		{"a.md", "/Us" + "ers/alice/x\n", []string{"path of somebody's machine"}},
		{"a.go", "\"/wo" + "rk/x\"\n", []string{"path of somebody's machine"}},
		{"a.md", "https://example.org/wo" + "rk/x, $DIR/tm" + "p/x and deploy/tm" + "p/x\n", nil},
		{"a.md", "\xff\n", []string{"not UTF-8"}},
	} {
		t.Run(c.name, func(t *testing.T) { expect(t, checkText(c.name, []byte(c.text)), c.want...) })
	}
}

func TestTopLevelIsNoticed(t *testing.T) {
	expect(t, checkTopLevel("oracle"))
	expect(t, checkTopLevel("LICENSE"))
	expect(t, checkTopLevel("pkg"), "does not belong at the top")
	expect(t, checkTopLevel("notes.md"), "does not belong at the top")
}

func TestFileMapIsNoticed(t *testing.T) {
	const text = "// # Files, in reading order\n//\n//\tload*.go  rows\n//\ttable, row\n//\n// # Space\npackage a\n"
	all := []string{"a/doc.go", "a/loadrow.go", "a/row.go", "a/row_test.go", "a/space.go", "a/notes.md", "a/b/other.go"}
	expect(t, checkFileMap("a/doc.go", "\n"+text, all), "a/space.go: is missing")
	expect(t, checkFileMap("a/doc.go", "\n// # Files\n// on disk\npackage a\n", all))
}

func TestInitIsNoticed(t *testing.T) {
	fset := token.NewFileSet()
	file := parse(t, fset, "a.go", "package a\nfunc init() {}\ntype t int\nfunc (t) init() {}\n")
	expect(t, checkInits(fset, source{pkg: "fsm", path: "fsm/a.go", file: file}), "a.go:2:1: an init function")
}
