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

// Only the number in the source can be published, and only from a clean clone.
func TestSystemTagIsTheVersion(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		".ci/tag":                    readFile(t, ".ci/tag"),
		".ci/version":                readFile(t, ".ci/version"),
		"internal/format/release.go": "const number = \"v2.3.4\"\n",
		".git/HEAD":                  "",
		"bin/git":                    "#!/bin/sh\ncase $3 in rev-parse) echo 0123456789abcdef ;; status) printf %s \"$CHANGES\" ;; esac\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ tag, changes, refusal string }{
		{"v2.3.4", "", ""},
		{"v2.3.5", "", "the tag is v2.3.5, but the source is v2.3.4"},
		{"v2.3", "", "but the source is v2.3.4"},
		{"2.3.4", "", "but the source is v2.3.4"},
		{"v2.3.4-rc1", "", "but the source is v2.3.4"},
		{"v2.3.4+0123456789ab", "", "but the source is v2.3.4"},
		{"v*", "", "but the source is v2.3.4"},
		{"", "", "usage"},
		{"v2.3.4", " M Makefile", "uncommitted changes"},
	} {
		cmd := exec.Command(filepath.Join(dir, ".ci/tag"), c.tag)
		cmd.Env = append(cmd.Environ(), "PATH="+filepath.Join(dir, "bin")+":"+os.Getenv("PATH"), "CHANGES="+c.changes)
		out, err := cmd.CombinedOutput()
		if (err != nil) != (c.refusal != "") || !strings.Contains(string(out), c.refusal) {
			t.Errorf("tag %q with changes %q: got %v and %q, want the refusal %q", c.tag, c.changes, err, out, c.refusal)
		}
	}
}
