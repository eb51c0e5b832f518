package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// trackRecord is the page that lists the tested faults, with a command for each.
const trackRecord = "../../cmd/systemtest/faults/README.md"

// Tests are renamed and flags disappear. So each command of the track record must
// exist, and each go test must select at least one test for every name between its
// bars.
func TestTrackRecordNamesTests(t *testing.T) {
	page, err := os.ReadFile(trackRecord)
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	for line := range strings.Lines(string(page)) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| fault ") {
			continue
		}
		rows++
		line = strings.ReplaceAll(line, `\|`, "|") // an escaped bar inside a cell
		commands := regexp.MustCompile("`((go test|make|tallyvault|cd interop) [^`]*)`").FindAllStringSubmatch(line, -1)
		if len(commands) == 0 {
			t.Errorf("a row without a command: %s", line)
		}
		for _, c := range commands {
			if wrong := checkRecorded(t, c[1]); wrong != "" {
				t.Errorf("%s: %s", c[1], wrong)
			}
		}
	}
	if rows < 50 {
		t.Errorf("only %d rows: the tables have another form, or lost faults", rows)
	}
}

// checkRecorded returns the error in a command of the track record, or nothing.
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
	if words[0] != "go" {
		return ""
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
	names := declaredTests(t, folder)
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
// line, from the source: building them all would take too long here.
func declaredTests(t *testing.T, folder string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`(?m)^func ((Test|Fuzz|Benchmark)\w+)`)
	var names []string
	for _, path := range paths {
		for _, m := range declared.FindAllStringSubmatch(readFile(t, filepath.Join(folder, filepath.Base(path))), -1) {
			names = append(names, m[1])
		}
	}
	return strings.Join(names, "\n")
}
