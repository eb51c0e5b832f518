package archtest

import (
	"path/filepath"
	"regexp"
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
		steps := strings.Split(readFile(t, ".github/workflows/"+name), "uses: actions/setup-go@")[1:]
		if len(steps) == 0 {
			t.Errorf("%s does not install Go", name)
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
