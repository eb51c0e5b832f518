package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A step that nothing runs finds nothing.
func TestStepsOfTheGate(t *testing.T) {
	run := strings.Fields(readFile(t, "cmd/internal/operator/readiness/steps.txt") + readFile(t, ".ci/run"))
	for _, step := range regexp.MustCompile(`(?m)^step_([a-z-]+)\(`).FindAllStringSubmatch(readFile(t, ".ci/steps"), -1) {
		if !slices.Contains(run, step[1]) {
			t.Errorf("neither the gate nor .ci/run has the step %s", step[1])
		}
	}
}

// The reason of a failed step is the error in its log, wherever that is.
func TestErrorsOfSteps(t *testing.T) {
	for name, c := range map[string]struct{ log, want string }{
		"a test": {
			"ok  \ta\t1s\n--- FAIL: TestA (0.01s)\n    a_test.go:5: too small\nFAIL\nFAIL\tb\t1s\nok  \tc\t1s\n",
			"--- FAIL: TestA (0.01s)\n    a_test.go:5: too small\n",
		},
		"a test with -v": {
			"=== RUN   TestA\n    a_test.go:5: too small\n    log_test.go:7: the end of the log:\n        started\n--- FAIL: TestA (0.01s)\nFAIL\n",
			"    a_test.go:5: too small\n--- FAIL: TestA (0.01s)\n",
		},
		"after a second attempt that passed": {
			"--- FAIL: TestA (0.01s)\n    a_test.go:5: too slow\nSECOND ATTEMPT of TestA in a\nok  \ta\t1s\nb.go:3:2: undefined: x\n",
			"b.go:3:2: undefined: x\n",
		},
		"another program": {
			strings.Repeat("one more line\n", 20) + "not formatted: a.go\nmake: *** [Makefile:1: fmt] Error 1\n",
			strings.Repeat("one more line\n", 9) + "not formatted: a.go\n",
		},
	} {
		cmd := exec.Command("awk", "-f", filepath.Join(root, ".ci/errors"))
		cmd.Stdin = strings.NewReader(c.log)
		if got, err := cmd.CombinedOutput(); err != nil || string(got) != c.want {
			t.Errorf("%s: got %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}
