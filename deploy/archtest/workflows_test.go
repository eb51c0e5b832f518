package archtest

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Releases are tested and built with the older of the two supported versions of Go, which moves on when
// the Go in go.mod leaves support. Only ci.yml keeps that one, for the commands of README.md. With
// go-version-file a job would get its first patch, and without check-latest any patch that the runner has.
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
		if len(steps) != strings.Count(text, "uses: actions/checkout@") {
			t.Errorf("%s has a job that checks out the source and does not install Go", name)
		}
		version := "oldstable"
		if name == "ci.yml" {
			version = "'" + minor + "'"
		}
		if moving := regexp.MustCompile(`runs-on: \S*latest`).FindString(text); moving != "" {
			t.Errorf("%s has %q, whose packages change without notice: name a version", name, moving)
		}
		for _, rest := range steps {
			step, _, _ := strings.Cut(rest, " - ")
			for _, want := range []string{"go-version: " + version, "check-latest: true"} {
				if !strings.Contains(step, want) {
					t.Errorf("%s: a step with setup-go lacks %q", name, want)
				}
			}
		}
	}
}

// With either line, the commands of README.md would download another Go on most machines.
func TestSourceNeedsNoToolchain(t *testing.T) {
	if line := regexp.MustCompile(`(?m)^(toolchain .*|go \d+\.\d+\.[1-9].*)$`).FindString(readFile(t, "go.mod")); line != "" {
		t.Errorf("go.mod has %q: the workflows choose the patch of a release", line)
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
