package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// abbreviation matches a line of the legend, such as "full PATTERN   go test ...".
	abbreviation = regexp.MustCompile(`(?m)^(\w+) ([A-Z ]+?)  +(go test .*)$`)
	codeSpan     = regexp.MustCompile("`([^`]+)`")
)

// Tests are renamed and flags disappear. So each command in the tables of faults must
// exist, and each go test must select at least one test for every name between its
// bars.
func TestFaultTablesNameTests(t *testing.T) {
	faults := readFile(t, "docs/dev/faults.md")
	legend := abbreviation.FindAllStringSubmatch(faults, -1)
	rows := 0
	for line := range strings.Lines(faults) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| fault ") {
			continue
		}
		rows++
		cell := line[strings.LastIndex(line, " | "):]
		commands := codeSpan.FindAllStringSubmatch(strings.ReplaceAll(cell, `\|`, "|"), -1)
		if len(commands) == 0 {
			t.Errorf("a row without a command: %s", line)
		}
		for _, c := range commands {
			if wrong := checkRecorded(t, expandCommand(legend, c[1])); wrong != "" {
				t.Errorf("%s: %s", c[1], wrong)
			}
		}
	}
	if rows < 50 {
		t.Errorf("only %d rows: the tables have another form, or lost faults", rows)
	}
}

// expandCommand returns the whole command for an abbreviation of the legend, and other commands unchanged.
func expandCommand(legend [][]string, command string) string {
	words := strings.Fields(command)
	for _, line := range legend {
		names, whole := strings.Fields(line[2]), line[3]
		if words[0] != line[1] || len(words) != len(names)+1 {
			continue
		}
		for i, name := range names {
			whole = strings.Replace(whole, name, words[i+1], 1)
		}
		return whole
	}
	return command
}

// checkRecorded returns the error in a command of the tables, or nothing.
func checkRecorded(t *testing.T, command string) string {
	t.Helper()
	words := strings.Fields(strings.ReplaceAll(command, "'", ""))
	if words[0] == "make" {
		makefile, err := os.ReadFile("../../Makefile")
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(makefile), "\n"+words[1]+":") {
			return "no such target"
		}
		return ""
	}
	if words[0] == "tallyvault" || words[0] == "cd" {
		return ""
	}
	if words[0] != "go" {
		return "is neither a command nor in the legend"
	}
	var folder, selected string
	for i, w := range words {
		switch {
		case strings.HasPrefix(w, "./"):
			folder = w
		case (w == "-run" || w == "-fuzz" || w == "-bench") && i+1 < len(words):
			selected = words[i+1]
		}
	}
	if folder == "" || selected == "" {
		return "names no package or no test"
	}
	if script, is := strings.CutPrefix(selected, "Scripts/"); is {
		if _, err := os.Stat(filepath.Join(root, folder, "testdata", script+".txtar")); err != nil {
			return "no such script"
		}
	}
	names := declaredTests(t, folder, slices.Contains(words, "system"))
	for part := range strings.SplitSeq(selected, "|") {
		first, _, _ := strings.Cut(part, "/")
		pattern, err := regexp.Compile(first)
		if err != nil {
			return err.Error()
		}
		if !pattern.MatchString(names) {
			return "no test for " + part
		}
	}
	return ""
}

// declaredTests lists the tests, fuzz targets and benchmarks of a folder, one a
// line, from the source: building them all would take too long here. System tests
// count only for a command with their tag.
func declaredTests(t *testing.T, folder string, system bool) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`\nfunc ((Test|Fuzz|Benchmark)\w+)`)
	var names []string
	for _, path := range paths {
		text := readFile(t, filepath.Join(folder, filepath.Base(path)))
		if systemTag.MatchString(text) && !system {
			continue
		}
		for _, m := range declared.FindAllStringSubmatch(text, -1) {
			names = append(names, m[1])
		}
	}
	return strings.Join(names, "\n")
}
