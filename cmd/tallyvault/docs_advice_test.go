package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/advice"
)

// Each command in a text of the program or of the web UI passes the checks of the command line, for a person
// with a saved key. TestPrintedCommandsGetOwnFlags covers the other persons.
func TestPrintedCommandsRun(t *testing.T) {
	found := 0
	for file, texts := range printedTexts(t) {
		for _, text := range texts {
			found += strings.Count(text, "tallyvault ")
			for _, wrong := range checkAdvice(text) {
				t.Errorf("%s: %s", file, wrong)
			}
		}
	}
	if found < 400 {
		t.Errorf("found only %d commands: the search misses some", found)
	}
}

// notOffered are the beginnings of the commands that no page gets as a suggestion. Their flags stay unsafe.
var notOffered = []string{
	"tallyvault status --timeout", // a condition of the CLI
	// These are parts of explanations, which pages show as text.
	"tallyvault agreement set", "tallyvault command veto", "tallyvault deposit", "tallyvault treasury record-payout --lost",
}

func TestPagesAcceptTheCommandsOfNodes(t *testing.T) {
	ofNode := regexp.MustCompile(`transport/(conditions|internal)/`)
	found := 0
	for file, texts := range printedTexts(t) {
		if !ofNode.MatchString(filepath.ToSlash(file)) {
			continue
		}
		for _, text := range texts {
			begins := func(start string) bool { return strings.HasPrefix(text, start) }
			if !begins("tallyvault ") || slices.ContainsFunc(notOffered, begins) {
				continue
			}
			found++
			if !advice.IsSafe(strings.ReplaceAll(text, "%s", "'a b'")) {
				t.Errorf("%s: a page would show this as prose; see the flags in internal/advice: %s", file, text)
			}
		}
	}
	if found < 60 {
		t.Errorf("found only %d commands: the search misses some", found)
	}
}

func TestWrongAdviceIsNoticed(t *testing.T) {
	for text, want := range map[string]string{
		"Activate them: tallyvault rules raise.":        "lacks --post",
		"Activate them: tallyvault rules raise --post.": "",
		"Stop it: tallyvault command veto %s":           "--reason must be given",
		"See tallyvault status --al, then wait.":        "no flag --al",
		"Next: tallyvault treasury paws":                "exit status 2",
		"Only tallyvault treasury veto ends it.":        "",
	} {
		got := strings.Join(checkAdvice(text), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

var (
	programName = regexp.MustCompile(`(: +)?\btallyvault\b`)
	// blank matches a value that the program or the reader fills in.
	blank       = regexp.MustCompile(`%[\d.\[\]]*[sdv]|\b[A-Z][A-Z_]+\b`)
	quotedValue = regexp.MustCompile(`(--[a-z-]+) "[^"]*"`)
	// endOfCode matches the marks that enclose a command.
	endOfCode = regexp.MustCompile("[\"`<]")
)

// checkAdvice returns the faults of the commands in a text. A sentence may mention a command by its name. One that
// follows a colon, or has more than its name, must be complete.
func checkAdvice(text string) (faults []string) {
	for _, at := range programName.FindAllStringSubmatchIndex(text, -1) {
		rest := endOfCode.Split(quotedValue.ReplaceAllString(text[at[1]:], "$1 TEXT"), 2)[0]
		p := shell.ParsePrinted(fixedCommands(), rest)
		afterColon := at[2] >= 0
		if p.Text == "" || !afterColon && isName(strings.Fields(p.Text)) {
			continue
		}
		wrong := checkFilledIn("tallyvault" + p.Text)
		if wrong == "" && onlyWrites(p) {
			wrong = "it lacks --post, so it would only print JSON"
		}
		if wrong != "" {
			faults = append(faults, "tallyvault"+p.Text+": "+wrong)
		}
	}
	return faults
}

// checkFilledIn returns the fault of a command, unless it passes with one kind of value in its blanks.
func checkFilledIn(line string) (wrong string) {
	line = strings.NewReplacer(" NUMBER", " 1", "--part %s", "--part 2").Replace(line)
	for _, value := range []string{"0", "grant/sola", "grant/sola/2026-11", "2026-11"} {
		fault := checkProgram(blank.ReplaceAllString(line, value))
		if fault == "" {
			return ""
		}
		wrong = cmp.Or(wrong, fault)
	}
	return wrong
}

// onlyWrites reports whether a multisig command has no flag that says what to do with it.
func onlyWrites(p shell.Printed) bool {
	decides := func(flag string) bool {
		return slices.Contains([]string{"post", "submit", "out", "check", "help"}, flag)
	}
	lists := len(p.Flags) == 0 && (p.Text == " admin rules" || p.Text == " treasury payouts")
	return shell.HasFlag(p.Command, "post") && !lists && !slices.ContainsFunc(p.Flags, decides)
}

// printedTexts returns the strings and templates of the program, by file.
func printedTexts(t *testing.T) map[string][]string {
	texts := map[string][]string{}
	err := filepath.WalkDir(repository, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (skipped(d.Name()) || slices.Contains([]string{"deploy", "systemtest", "lab"}, d.Name())) {
			return filepath.SkipDir // tests of their own run the commands of the demo and the sandbox
		}
		switch {
		case strings.HasSuffix(file, ".html"):
			page, err := os.ReadFile(file)
			texts[file] = []string{strings.ReplaceAll(string(page), `\\\n     `, "")}
			return err
		case strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go"):
			texts[file], err = stringsIn(file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// stringsIn returns the strings of a Go file, without the help, which TestDocumentedCommandsExist checks.
func stringsIn(file string) (texts []string, err error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch x := node.(type) {
		case *ast.KeyValueExpr:
			key, isField := x.Key.(*ast.Ident)
			return !isField || key.Name != "Description"
		case *ast.CallExpr:
			if command := built(x); command != "" {
				texts = append(texts, command)
				return false
			}
		case *ast.BasicLit, *ast.BinaryExpr:
			text := joined(x)
			if !strings.Contains(text, "   tallyvault ") { // an example of the help
				texts = append(texts, text)
			}
			return !strings.Contains(text, "tallyvault ")
		}
		return true
	})
	return texts, nil
}

// built returns the command that a chain of calls on [advice.Command] makes, as a format, or else "".
func built(node ast.Expr) string {
	call, isCall := node.(*ast.CallExpr)
	if !isCall {
		return ""
	}
	var words []string
	for _, argument := range call.Args {
		words = append(words, joined(argument))
	}
	if types.ExprString(call.Fun) == "advice.Command" {
		return "tallyvault " + strings.Join(words, " ")
	}
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "With" {
		if start := built(method.X); start != "" {
			return start + " --" + strings.Join(words, " ")
		}
	}
	return ""
}

// joined returns a sum of strings as a format, with %s for each part that is no literal.
func joined(node ast.Node) string {
	switch x := node.(type) {
	case *ast.BinaryExpr:
		return joined(x.X) + joined(x.Y)
	case *ast.BasicLit:
		if text, err := strconv.Unquote(x.Value); err == nil {
			return text
		}
	}
	return "%s"
}
