//go:build system

package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The reason of a failed step is the error in its log, wherever that is.
func TestSystemErrorsOfSteps(t *testing.T) {
	for name, c := range map[string]struct{ log, want string }{
		"a test": {
			"ok  \ta\t1s\n--- FAIL: TestA (0.01s)\n    a_test.go:5: too small\nFAIL\nFAIL\tb\t1s\nok  \tc\t1s\n",
			"--- FAIL: TestA (0.01s)\n    a_test.go:5: too small\n",
		},
		"a test with -v": {
			"=== RUN   TestA\n    a_test.go:5: too small\n    log_test.go:7: the end of the log:\n        started\n--- FAIL: TestA (0.01s)\nFAIL\n",
			"    a_test.go:5: too small\n--- FAIL: TestA (0.01s)\n",
		},
		"a test whose nodes log": {
			"=== RUN   TestA\n    a_test.go:5: too small\n" + strings.Repeat("    b_test.go:9: time=12:00 level=WARN msg=stopped\n", 9) + "--- FAIL: TestA (0.01s)\n",
			"    a_test.go:5: too small\n--- FAIL: TestA (0.01s)\n",
		},
		"a compiler": {"ok  \ta\t1s\nb.go:3:2: undefined: x\n", "b.go:3:2: undefined: x\n"},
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

// A test that fails once fails the gate, even if it would pass the next time.
func TestSystemFailedTestRunsOnce(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("SKIPPED: no jq on this machine; .ci/gotest was NOT tested")
	}
	dir := t.TempDir()
	const failsOnce = `#!/bin/sh
[ -e "$0.ran" ] && exit
: >"$0.ran"
echo '{"Action":"run","Package":"a","Test":"TestA"}
{"Action":"output","Package":"a","Test":"TestA","Output":"too slow"}
{"Action":"fail","Package":"a","Test":"TestA"}
{"Action":"fail","Package":"a"}'
exit 1
`
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(failsOnce), 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(root, ".ci/gotest"), "./a")
	cmd.Env = append(cmd.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err == nil || string(out) != "too slow" {
		t.Errorf("got %v and %q, want a failure with the test's message", err, out)
	}
}

// Only the full run needs the checks outside the gate. Its report and its advice say which run it was.
func TestSystemResultsOfRuns(t *testing.T) {
	if exec.Command("sh", "-c", "command -v jq && command -v git && bash -c 'declare -A a'").Run() != nil {
		t.Skip("SKIPPED: no jq, git or bash 4 on this machine; .ci/gate was NOT tested")
	}
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS(filepath.Join(root, ".ci"))); err != nil {
		t.Fatal(err)
	}
	const prepare = `
		git init -q
		git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q --allow-empty -m empty
		mkdir -p cmd/internal/operator/readiness
		echo passes >cmd/internal/operator/readiness/steps.txt
		printf '%s\n' '#!/bin/sh' 'echo v0.0.1' >.ci/version
		printf '%s\n' '#!/bin/sh' 'step_passes() { true; }' 'step_skips() { echo SKIPPED; }' 'step_fails() { false; }' 'step_$1' >.ci/steps`
	for _, c := range []struct {
		script, want string
		status       int
	}{
		{prepare, "", 0},
		{".ci/gate passes skips; cat gate-report.json", `"full": false`, 0},
		{".ci/full passes; cat gate-report.json", `"full": true`, 0},
		{".ci/full passes skips", "skips did not check everything", 3},
		{".ci/gate fails", "make gate STEPS=fails", 1},
		{".ci/full fails", "make full STEPS=fails", 1},
	} {
		cmd := exec.Command("sh", "-ec", c.script)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.want) {
			t.Fatalf("%s: %v, want status %d and %q:\n%s", c.script, cmd.ProcessState, c.status, c.want, out)
		}
	}
}
