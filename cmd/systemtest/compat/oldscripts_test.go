//go:build system

package compat

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// longestScript ends a script that hangs.
const longestScript = 15 * time.Minute

// An oldScript is a command script of a release. It runs in the tests of that release, which have its
// commands, runbooks and example files.
type oldScript struct {
	commit, name, text string
	typed              string                 // the text, and the commands of the runbooks that it follows
	dir                string                 // the package of its test
	harness            func() (string, error) // returns the path of that package's test binary
}

// oldScripts returns the scripts of all releases by commit. Of equal scripts it keeps the newest, whose
// calls print the most members.
func oldScripts(t *testing.T, commits []string) map[string][]oldScript {
	t.Helper()
	all, seen := map[string][]oldScript{}, map[string]bool{}
	for _, commit := range slices.Backward(commits) {
		for _, s := range scriptsOf(t, commit) {
			if !seen[s.typed] {
				all[commit] = append(all[commit], s)
			}
			seen[s.typed] = true
		}
	}
	return all
}

// scriptsOf returns the scripts of a release, with those that testdata/COMMIT adds to its sources.
func scriptsOf(t *testing.T, commit string) (all []oldScript) {
	t.Helper()
	source := sources(t, commit)
	if more := filepath.Join("testdata", commit); exists(more) {
		must(t, os.CopyFS(source, os.DirFS(more)))
	}
	for _, pkg := range []string{"cmd/systemtest/scripts", "cmd/tallyvault"} {
		dir := filepath.Join(source, pkg)
		if !exists(dir) { // v1.0.0 has all scripts in one package
			continue
		}
		harness := harnessOf(t, dir)
		must(t, filepath.WalkDir(filepath.Join(dir, "testdata"), func(path string, _ fs.DirEntry, err error) error {
			if name, is := strings.CutSuffix(filepath.Base(path), ".txtar"); is {
				if slices.ContainsFunc(all, func(s oldScript) bool { return s.name == name }) {
					name += "_offline"
				}
				text := string(read(t, path))
				all = append(all, oldScript{commit, name, text, withRunbooks(t, source, text), dir, harness})
			}
			return err
		}))
	}
	if len(all) == 0 {
		t.Fatalf("found no script in %s", commit)
	}
	return all
}

var (
	followedPage = regexp.MustCompile(`\bfollow (\S+\.md)`)
	codeBlock    = regexp.MustCompile("(?m)^    .*\n|^ *```(?s:.*?)```\n") // an indented line, or a fenced block
)

// withRunbooks returns a script with the commands of the runbooks that it follows.
func withRunbooks(t *testing.T, source, script string) string {
	t.Helper()
	for _, page := range followedPage.FindAllStringSubmatch(script, -1) {
		script += strings.Join(codeBlock.FindAllString(string(read(t, source, "runbooks", page[1])), -1), "")
	}
	return script
}

func TestChangedRunbookMakesAnotherScript(t *testing.T) {
	typed := func(page string) string {
		source := t.TempDir()
		write(t, filepath.Join(source, "runbooks/pay.md"), []byte(page))
		return withRunbooks(t, source, "follow pay.md Pay\n")
	}
	first := typed("Pay:\n\n    tallyvault deposit\n")
	if first != typed("Now pay:\n\n    tallyvault deposit\n") || first == typed("Pay:\n\n    tallyvault deposit --post\n") {
		t.Error("want another script for other commands, and only for them")
	}
	if typed("```sh\ntallyvault deposit\n```\n") == typed("```sh\ntallyvault deposit --post\n```\n") {
		t.Error("want another script for other commands in a fenced block")
	}
}

// harnessOf adds the recorder to the tests in a directory. The returned function compiles them once.
func harnessOf(t *testing.T, dir string) func() (string, error) {
	t.Helper()
	changes := strings.NewReplacer(
		"testscript.Run(", "runRecorded(",
		// The tests of v1.0.0 get the pace of the later ones, which a busy machine can keep.
		`"--raft-timeout", "500ms"`, `"--raft-timeout", "3s"`,
		"const bound = 30 * time.Second", "const bound = 2 * time.Minute",
		"(100 * time.Millisecond)", "(250 * time.Millisecond)",
	)
	tests, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	must(t, err)
	for _, path := range tests {
		write(t, path, []byte(changes.Replace(string(read(t, path)))))
	}
	clause := regexp.MustCompile(`(?m)^package \w+$`)
	own := clause.Find(read(t, dir, "main_test.go"))
	write(t, filepath.Join(dir, "recordedcall_test.go"), clause.ReplaceAll(read(t, "recorder_test.go"), own))
	write(t, filepath.Join(dir, "callrecorder_test.go"), clause.ReplaceAll(read(t, "testdata/recorder.go"), own))

	return sync.OnceValues(func() (string, error) {
		path := filepath.Join(dir, "scripts.test")
		_, err := output(command(dir, "go", "test", "-c", "-trimpath", "-vet=off", "-tags", "system", "-o", path))
		return path, err
	})
}

// place names a line of the script, as the lists of members and of corrected results do.
func (s oldScript) place(line int) string { return fmt.Sprintf("%s:%d", s.name, line) }

// run runs the script with a program. If the script does not reach its end, it returns an error and the calls so far.
func (s oldScript) run(t *testing.T, program string) (calls []recordedCall, _ error) {
	t.Helper()
	harness, err := s.harness()
	must(t, err)
	dir := t.TempDir()
	script := filepath.Join(dir, s.name+".txtar")
	write(t, script, []byte(s.rewritten(t)))
	must(t, os.Symlink(program, filepath.Join(dir, "tallyvault")))

	cmd := command(s.dir, harness, "-test.v", "-test.run=^Test(System)?Scripts$", "-test.timeout="+longestScript.String())
	cmd.Env = append(cmd.Env, recordedScriptVariable+"="+script, "TALLYVAULT_TEST_PROGRAM="+program)
	p := rig.Start(t, cmd)
	failure := p.WaitWithin(t, longestScript+rig.Patience)
	if regexp.MustCompile(`--- SKIP: Test(System)?Scripts/`).MatchString(p.Output()) {
		t.Skipf("SKIPPED: this machine cannot run the script:\n%s", p.Tail(10))
	}
	for _, line := range lines(string(read(t, script+".calls"))) {
		var c recordedCall
		must(t, json.Unmarshal([]byte(line), &c))
		calls = append(calls, c)
	}
	if failure != nil {
		reasons := regexp.MustCompile(`(?m)^\s*FAIL: .*`).FindAllString(p.Output(), -1)
		return calls, fmt.Errorf("the script did not reach its end: %w\n%s", failure, strings.Join(reasons, "\n"))
	}
	return calls, nil
}
