package archtest

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The workflows install the newest patch of the Go in go.mod. With go-version-file they would get
// exactly its version, and without check-latest any patch that the runner has.
func TestWorkflowsInstallNewestPatch(t *testing.T) {
	minor := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(readFile(t, "go.mod"))[1]
	files, err := filepath.Glob(filepath.Join(root, ".github/workflows/*.y*ml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no workflows: %v", err)
	}
	for _, file := range files {
		name := filepath.Base(file)
		text := readFile(t, ".github/workflows/"+name)
		steps := strings.Split(text, "uses: actions/setup-go@")[1:]
		if len(steps) != strings.Count(text, "runs-on:") {
			t.Errorf("%s has a job that does not install Go", name)
		}
		if moving := regexp.MustCompile(`runs-on: \S*latest`).FindString(text); moving != "" {
			t.Errorf("%s has %q, whose packages change without notice: name a version", name, moving)
		}
		for _, rest := range steps {
			step, _, _ := strings.Cut(rest, " - ")
			for _, want := range []string{"go-version: '" + minor + "'", "check-latest: true"} {
				if !strings.Contains(step, want) {
					t.Errorf("%s: a step with setup-go lacks %q", name, want)
				}
			}
		}
	}
}

// The workflows spread the steps of a run over parallel jobs, so each has its own list.
func TestWorkflowsHaveEveryStep(t *testing.T) {
	r := readRecipes(t)
	inTheLastJob := func(step string) bool { return step == "vulnerabilities" || step == "readiness" }
	for _, c := range []struct {
		file, matrix string
		want         []string
	}{
		{"ci.yml", "steps", r.stepsOf(readFile(t, ".ci/run"))},
		{"fast-mainnet.yml", "steps", r.gate},
		{"nightly.yml", "steps", slices.DeleteFunc(r.stepsOf(readFile(t, ".ci/full")), inTheLastJob)},
		{"nightly.yml", "target", strings.Fields(r.variables.Replace("$(NIGHTLY)"))},
	} {
		_, list, _ := strings.Cut(readFile(t, ".github/workflows/"+c.file), c.matrix+": [")
		list, _, _ = strings.Cut(list, "]")
		got := slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")))
		if want := slices.Compact(slices.Sorted(slices.Values(c.want))); !slices.Equal(got, want) {
			t.Errorf("%s runs %s, want %s", c.file, got, want)
		}
	}
}
