package archtest

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// notChecks are the functions that look like tests and that no run needs, each with the reason.
var notChecks = map[string]string{
	"cmd/systemtest/browser.TestOverviewPicture":      "it writes the picture of README.md",
	"cmd/systemtest/compat.TestReleasedFilesAreAdded": "it stores a release",
	"cluster/logstore.TestSystemLifeInChild":          "it is a child process of TestSystemFailingDisk",
	"transport.TestSystemAttacker":                    "it is a child process of TestSystemPaceBesideAttacker",
}

// A step that nothing runs finds nothing. The full run has every step, also those of each commit.
func TestEveryStepIsInTheFullRun(t *testing.T) {
	r := readRecipes(t)
	full := r.stepsOf(readFile(t, ".ci/full"))
	for name := range r.steps {
		if !slices.Contains(full, name) {
			t.Errorf(".ci/full lacks the step %s", name)
		}
	}
	commit := r.stepsOf(readFile(t, ".ci/run"))
	for _, name := range slices.Concat(commit, full) {
		if _, exists := r.steps[name]; !exists {
			t.Errorf("a run names the step %s, which .ci/steps lacks", name)
		}
	}
	if len(commit) == 0 || commit[0] != "tests" {
		t.Errorf(".ci/run must begin with the tests, as README.md does, but has %q", commit)
	}
}

// The table of steps says which runs have each one.
func TestStepsAreDocumented(t *testing.T) {
	r := readRecipes(t)
	commit, page := r.stepsOf(readFile(t, ".ci/run")), readFile(t, "docs/dev/testing.md")
	for name := range r.steps {
		var runs []string
		if slices.Contains(commit, name) {
			runs = append(runs, "`.ci/run`")
		}
		if slices.Contains(r.gate, name) {
			runs = append(runs, "gate")
		}
		row := regexp.MustCompile(`(?m)^\|[^|]*` + "`" + name + "`" + `[^|]*\|([^|]*)\|`).FindStringSubmatch(page)
		if want := strings.Join(runs, ", "); row == nil || strings.TrimSpace(row[1]) != want {
			t.Errorf("docs/dev/testing.md needs a row for the step %s, with %q in its second column", name, want)
		}
	}
}

// A test can be left out by its module, its build tags, a pattern of -run, or a flag or variable without which it skips.
func TestEveryTestIsInARun(t *testing.T) {
	r := readRecipes(t)
	calls := r.calls(r.stepsOf(readFile(t, ".ci/full")), "nightly")
	needless := maps.Clone(notChecks)
	for _, test := range leftOut(findTests(t, os.DirFS(root), files(t)), calls) {
		delete(needless, test.String())
		if notChecks[test.String()] == "" {
			t.Errorf("%s is in no run (build tags: %v; it skips without: %q): select it in a step of .ci/steps", test, test.tags, test.needs)
		}
	}
	for name := range needless {
		t.Errorf("%s is gone or in a run: remove it from notChecks", name)
	}
}

func leftOut(tests []foundTest, calls []testCall) []foundTest {
	return slices.DeleteFunc(tests, func(test foundTest) bool {
		return slices.ContainsFunc(calls, func(c testCall) bool { return c.runs(test) })
	})
}

func TestTestsInNoRunAreNoticed(t *testing.T) {
	r := parseRecipes(`
step_one() {
	.ci/gotest ./...
	faults 'Chosen|Long'
	# faults Forgotten
	make nested
}
step_unused() {
	faults Forgotten
}
`, `
NESTED = go -C used test
nested:
	PROOFS=1 $(NESTED) ./... -skip Skipped
unused:
	go -C unused test
`)
	tree := fstest.MapFS{"used/go.mod": {}, "unused/go.mod": {}}
	for name, text := range map[string]string{
		"a/a_test.go": `package a
			func TestPlain(t *testing.T) { if os.Getenv("DATA") == "" { t.Skip("SKIPPED: no data") } }
			func TestOff(t *testing.T) { t.Skip("later") }
			func TestVariable(t *testing.T) { value := os.Getenv("PROOFS"); if value == "" { t.Skip() } }`,
		"a/b_test.go": "//go:build other\n\npackage a; func TestTagged(t *testing.T) {}",
		"cmd/systemtest/faults/a_test.go": `package faults
			var full, long = flag.Bool("full", false, ""), flag.Bool("long", false, "")
			func requireFull(t *testing.T) { if !*full { t.Skip() } }
			func TestChosen(t *testing.T) { requireFull(t) }
			func TestForgotten(t *testing.T) { requireFull(t) }
			func TestLong(t *testing.T) { if !*long { t.Skip() } }`,
		"unused/a_test.go": "package a; func TestModule(t *testing.T) {}",
		"used/a_test.go": `package a
			func TestProofs(t *testing.T) { if os.Getenv("PROOFS") == "" { t.Skip() } }
			func TestSkipped(t *testing.T) {}`,
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	var got []string
	for _, test := range leftOut(findTests(t, tree, slices.Sorted(maps.Keys(tree))), r.calls([]string{"one"})) {
		got = append(got, test.name)
	}
	if want := "TestOff TestVariable TestTagged TestForgotten TestLong TestModule TestSkipped"; strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
