package main

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	clicmd "github.com/tallyvault/tallyvault/cmd/internal/cli"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// Everything that documents and help texts show must exist: commands with their flags
// and values (and all that are required), tests, make targets, routes and files. TestTutorialRuns also runs the
// commands of the tutorial script.
func TestDocumentedCommandsExist(t *testing.T) {
	checked := map[string]int{}
	for _, e := range append(examples(t), helpExamples()...) {
		if e.JSON {
			continue
		}
		program := pages.FirstWord(e.Text)
		checked[program]++
		if e.Console != nil && !isPlainCall(e) {
			continue // only a run of its page can check it
		}
		if !slices.Contains(pages.Programs, program) {
			t.Errorf("%s\n\tcalls an unknown program. If the line is right, add the program to pages.Programs, and a case to checkExample if it can be checked", e)
		}
		if wrong := checkExample(e); wrong != "" {
			t.Errorf("%s\n\t%s. Correct the page or the program", e, wrong)
		}
	}
	for program, least := range map[string]int{"tallyvault": 80, "go": 30, "curl": 2, "make": 4} {
		if checked[program] < least {
			t.Errorf("found only %d examples of %s, want %d or more: the search misses some", checked[program], program, least)
		}
	}
}

// isPlainCall reports whether a command of a console block can be checked without the state of its shell.
func isPlainCall(e pages.Example) bool {
	return !e.Console.Fails() && slices.Contains([]string{"tallyvault", "go", "make"}, pages.FirstWord(e.Text))
}

// checkExample returns the fault of an example, or "".
func checkExample(e pages.Example) string {
	text := e.Command()
	for _, inner := range regexp.MustCompile(`\$\((tallyvault [^)]*)\)`).FindAllStringSubmatch(text, -1) {
		if wrong := checkProgram(inner[1]); wrong != "" {
			return wrong
		}
	}
	dir, created := filepath.Join(repository, filepath.Dir(e.Page)), ""
	for step := range strings.SplitSeq(text, " && ") {
		words := splitWords(step)
		for len(words) > 0 && regexp.MustCompile(`^[A-Z_]+=`).MatchString(words[0]) {
			words = words[1:]
		}
		if len(words) < 2 {
			continue
		}
		wrong := ""
		switch words[0] {
		case "tallyvault":
			if !e.Inline || !isName(words[1:]) { // within a sentence, a name only has to exist
				wrong = checkProgram(step)
			}
		case "go":
			wrong = checkGo(repository, words[1:])
			if wrong != "" && checkGo(dir, words[1:]) == "" {
				wrong = "" // the command is for the directory of the page
			}
		case "make":
			wrong = checkMake(words[1:])
		case "curl":
			wrong = checkCurl(words[1:])
		case "python3", "node":
			wrong = checkScript(dir, words[1:])
		case "mkdir":
			created = words[len(words)-1]
		case "cd":
			if _, err := os.Stat(filepath.Join(repository, words[1])); err != nil && words[1] != created {
				wrong = fmt.Sprintf("there is no directory %s", words[1])
			}
			return wrong // the rest of the line is for that directory
		}
		if wrong != "" {
			return wrong
		}
	}
	return ""
}

var (
	substitution = regexp.MustCompile(`\$\([^)]*\)`)
	// operator matches the first word that belongs to the shell: a redirection, a pipe or the end of the command.
	operator = regexp.MustCompile(`^(\d?>.*|<|<<.*|\|\|?|&|;)$`)
)

// checkProgram runs a command with the real command line and its checks, but without its action.
func checkProgram(line string) string {
	words := splitWords(substitution.ReplaceAllString(line, "1"))
	if end := slices.IndexFunc(words, operator.MatchString); end >= 0 {
		words = words[:end]
	}
	keys := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w != "--key" && !strings.HasPrefix(w, "--key=") })
	if len(keys) > 1 && (words[1] != "bench" || !slices.Contains(words, "--target")) {
		return "it has two keys on one machine: show --post, and link to approve.md"
	}
	app := clicmd.NewApp(words, strings.NewReader(""), io.Discard, io.Discard)
	reached := false
	idle(app.Commands, &reached)
	if err := app.Run(clicmd.FlagsFirst(app, words)); err != nil {
		return err.Error()
	}
	if !reached && !slices.Contains(words, "--help") {
		return "the command is incomplete"
	}
	return ""
}

// fixedCommands are the commands that do not depend on the arguments.
var fixedCommands = sync.OnceValue(func() []*cli.Command { return clicmd.NewApp([]string{"tallyvault"}, nil, nil, nil).Commands })

// isName reports whether the words are the name of a command and nothing else.
func isName(words []string) bool {
	c := &cli.Command{Subcommands: fixedCommands()}
	if len(words) > 0 && c.Command(words[0]) == nil { // the id of a market
		c.Subcommands = clicmd.NewApp(append([]string{"tallyvault"}, words...), nil, nil, nil).Commands
	}
	for _, word := range words {
		if c = c.Command(word); c == nil {
			return false
		}
	}
	return true
}

// idle replaces the actions of all commands. Their checks stay, and find the values that "tallyvault use" can save.
func idle(commands []*cli.Command, reached *bool) {
	for _, c := range commands {
		if len(c.Subcommands) > 0 {
			idle(c.Subcommands, reached)
			continue
		}
		checks := c.Before
		c.Before = func(ctx *cli.Context) error {
			if shell.ConfigPath(ctx) != "" {
				return nil // the reader's file may have every flag
			}
			for _, name := range []string{"genesis", "key"} {
				if shell.TakesSaved(ctx, name) && !ctx.IsSet(name) {
					if err := ctx.Set(name, "saved"); err != nil {
						return err
					}
				}
			}
			return checks(ctx)
		}
		c.Action = func(*cli.Context) error { *reached = true; return nil }
	}
}

func TestWrongExamplesAreNoticed(t *testing.T) {
	const deposit = "tallyvault deposit --account treasury --amount 5 --reference r "
	for _, test := range []struct {
		text   string
		inline bool
		want   string
	}{
		{"tallyvault treasury pause", false, "--reason must be given"},
		{"tallyvault treasury pause", true, ""},
		{"tallyvault treasury", true, ""},
		{"tallyvault treasury paws", true, "has no command"},
		{"tallyvault treasury pause --scope all", true, "--reason must be given"},
		{"tallyvault treasury pause --reason audit > out.txt", false, ""},
		{"tallyvault treasury veto ID", true, "--reason must be given"},
		{"tallyvault treasury veto --reason why", false, "ID is missing"},
		{"tallyvault treasury veto ID --reasn why", false, "no flag --reasn"},
		{"tallyvault treasury vote ID", false, "--verdict must be"},
		{"tallyvault treasury example invoice", false, "no example"},
		{"tallyvault status now", false, "takes no arguments"},
		{"tallyvault command approve ID", false, ""},
		{"tallyvault serve --dir a --raft-timeout 1y", false, "want a number with its unit"},
		{"tallyvault deposit --account treasury --key ann.key --post", false, "--amount and --reference must be given"},
		{deposit + "--key ann.key --post", false, ""},
		{deposit + "--submit", false, "--submit needs --key"}, // admins do not sign it with the saved key
		{deposit + "--key ann.key --key=ben.key --submit", false, "two keys"},
		{"tallyvault bench --target https://example.org --genesis g.json --key ann.key --key ben.key", false, ""},
		{"tallyvault bench --target https://example.org --key ann.key", false, "--genesis must be given"},
		{"tallyvault bench --dir d --key ann.key --key ben.key", false, "two keys"},
	} {
		got := checkExample(pages.Example{Text: test.text, Inline: test.inline})
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s (in a sentence: %t): %q, want %q", test.text, test.inline, got, test.want)
		}
	}
}

// checkGo checks that the packages exist and that each pattern matches a test.
func checkGo(dir string, words []string) string {
	if words[0] != "test" && words[0] != "run" {
		return ""
	}
	var packages, patterns []string
	benchmarks := slices.Contains(words, "-bench") // -run then excludes all tests on purpose
	for i, word := range words[1:] {
		switch {
		case strings.HasPrefix(word, "./"), word == ".":
			packages = append(packages, word)
		case words[i] == "-bench", words[i] == "-run" && !benchmarks:
			patterns = strings.Split(word, "|")
		}
	}
	names := ""
	for _, p := range packages {
		files, err := filepath.Glob(filepath.Join(dir, strings.TrimSuffix(p, "..."), "*.go"))
		if err != nil || len(files) == 0 && !strings.HasSuffix(p, "...") {
			return fmt.Sprintf("there is no package %s", p)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return err.Error()
			}
			names += strings.Join(regexp.MustCompile(`\nfunc (Test|Fuzz|Benchmark|Example)\w*`).FindAllString(string(text), -1), "\n") + "\n"
		}
	}
	for _, pattern := range patterns {
		pattern, _, _ = strings.Cut(pattern, "/")
		if found, err := regexp.MatchString("(?m)"+pattern, names); err != nil || !found {
			return fmt.Sprintf("%s has no test called %s", strings.Join(packages, " "), pattern)
		}
	}
	return ""
}

func checkMake(words []string) string {
	text, err := os.ReadFile(filepath.Join(repository, "Makefile"))
	if err != nil {
		return err.Error()
	}
	for _, word := range words {
		if !strings.Contains(word, "=") && !strings.Contains("\n"+string(text), "\n"+word+":") {
			return fmt.Sprintf("the Makefile has no target %s", word)
		}
	}
	return ""
}

// priceSources are the hosts of others from which a runbook fetches prices.
var priceSources = map[string]bool{"api.energy-charts.info": true, "www.smard.de": true}

// checkCurl checks that deploy/openapi.json has the route.
func checkCurl(words []string) string {
	for _, word := range words {
		u, err := url.Parse(word)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" {
			continue
		}
		if priceSources[u.Host] {
			return ""
		}
		for _, path := range routes() {
			if path.MatchString(u.Path) {
				return ""
			}
		}
		return fmt.Sprintf("deploy/openapi.json has no route %s", u.Path)
	}
	return "it has no URL"
}

// operators matches the routes of the ops listener, which openapi.json does not list.
const operators = `^/(livez|readyz|metrics|loglevel|step-down|debug/pprof/(profile|heap|allocs|goroutine))$`

var routes = sync.OnceValue(func() []*regexp.Regexp {
	found := []*regexp.Regexp{regexp.MustCompile(operators)}
	text, err := os.ReadFile(filepath.Join(repository, "deploy/openapi.json"))
	if err != nil {
		panic(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^    "(/[^"]*)": \{$`).FindAllStringSubmatch(string(text), -1) {
		path := regexp.MustCompile(`\\\{[a-z_]+\\\}`).ReplaceAllString(regexp.QuoteMeta(m[1]), `.+`)
		found = append(found, regexp.MustCompile("^"+path+"$"))
	}
	return found
})

// checkScript checks that the script of an interpreter exists.
func checkScript(dir string, words []string) string {
	if strings.HasPrefix(words[0], "-") {
		return ""
	}
	for _, place := range []string{dir, repository} {
		if _, err := os.Stat(filepath.Join(place, words[0])); err == nil {
			return ""
		}
	}
	return fmt.Sprintf("there is no file %s beside the page", words[0])
}

// splitWords splits a line like a shell; it understands quotes only.
func splitWords(line string) []string {
	var words []string
	var word strings.Builder
	quote, begun := rune(0), false
	for _, r := range line {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote, begun = r, true
		case quote == 0 && r == ' ':
			if begun {
				words = append(words, word.String())
				word.Reset()
				begun = false
			}
		default:
			word.WriteRune(r)
			begun = true
		}
	}
	if begun {
		words = append(words, word.String())
	}
	return words
}

// helpExamples returns the commands in the help texts.
func helpExamples() []pages.Example {
	var all []pages.Example
	var walk func(commands []*cli.Command)
	walk = func(commands []*cli.Command) {
		for _, c := range commands {
			lines := strings.Split(c.Description, "\n")
			for i := 0; i < len(lines); i++ {
				at := i + 1
				indented := strings.HasPrefix(lines[i], "  ")
				var text string
				text, i = pages.Joined(lines, i)
				if word := pages.FirstWord(text); indented && (word == "tallyvault" || word == "curl") {
					all = append(all, pages.Example{Page: "the help of " + cmp.Or(c.HelpName, c.Name), Line: at, Text: text})
				}
			}
			walk(c.Subcommands)
		}
	}
	walk(clicmd.NewApp([]string{"tallyvault", "energy"}, strings.NewReader(""), io.Discard, io.Discard).Commands)
	return all
}
