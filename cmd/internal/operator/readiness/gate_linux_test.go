//go:build system

package readiness

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The steps of a gate that does nothing. The environment decides how one of them ends.
const idleSteps = `#!/usr/bin/env bash
case $1 in
replay) echo "cafe  tallyvault-linux-amd64" >"$SCRATCH/replay.programs" ;;
drills) [[ -z $STARTED ]] || read -r <"$STARTED"; exit "${DRILLS:-0}" ;;
fuzz) [[ -z $STARTED ]] || (echo >"$STARTED"; sleep 120); echo "$SAYS"; exit "${STATUS:-0}" ;;
compat) echo SKIPPED ;;
esac
[[ -z ${MAKEFLAGS:-} ]]
exit
step_compat() { :; }
`

// idleGate returns a clone whose gate has the real scripts and steps that do nothing.
func idleGate(t *testing.T) string {
	t.Helper()
	for _, program := range []string{"bash", "git", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: no %s on this machine; the gate's report was NOT tested", program)
		}
	}
	t.Setenv("TALLYVAULT_TEST_FULL", "") // the run around this test must not decide which one it tests
	t.Setenv("TEST_EVERY_PACKAGE", "")
	clone, steps := filepath.Join(t.TempDir(), "a clone"), idleSteps
	for _, name := range gateSteps {
		steps += fmt.Sprintf("step_%s() { :; }\n", name)
	}
	if err := os.CopyFS(filepath.Join(clone, ".ci"), os.DirFS("../../../../.ci")); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		".ci/steps": steps, "cmd/internal/operator/readiness/steps.txt": stepList, ".gitignore": "gate-report*.json\nbin",
		"internal/format/release.go": `const number = "v1.2.3"`,
	} {
		name = filepath.Join(clone, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	commit := exec.Command("bash", "-c", "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a")
	commit.Dir = clone
	if out, err := commit.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return clone
}

// The report that the gate writes is the one that readiness reads.
func TestSystemGateWritesItsReport(t *testing.T) {
	clone := idleGate(t)
	const whole, part = "gate-report.json", "gate-report-part.json"
	for _, c := range []struct {
		what, steps, environment string
		status                   int
		report                   string
		state                    State
		reason, last             string
	}{
		{"all steps", "", "MAKEFLAGS=FUZZ=./fsm", 0, whole, Green, "11 of 11 steps passed Commit", "PASSED in"},
		{"without public data", "", "TALLYVAULT_TESTDATA= SAYS=SKIPPED:TALLYVAULT_TESTDATA", 0, whole, Green, "11 of 11 steps passed, without public data", "Without public data"},
		{"a check without its tool", "", "SAYS=SKIPPED:gcc", 3, whole, Red, "fuzz (SKIPPED:gcc)", "No release can rest on it without: fuzz"},
		{"a failure", "", "STATUS=7", 1, whole, Red, "fuzz (it printed nothing), production (an earlier step failed) and race (an earlier step failed)", "make gate STEPS=fuzz"},
		{"a failure beside another step", "", "DRILLS=7", 1, whole, Red, "drills (it printed nothing), fuzz (an earlier step failed), production (an earlier step failed)", "make gate STEPS=drills"},
		{"one step", "lint", "", 0, part, Red, "names no tested program", "These steps passed: lint"},
		{"a selection", "fuzz=./fsm gate", "", 0, part, Red, "10 of 11 steps passed These did not pass: fuzz (only ./fsm).", "without: fuzz"},
		{"an unknown step", "lnt", "", 2, "", "", "", `There is no step "lnt"`},
	} {
		t.Run(c.what, func(t *testing.T) {
			gate := exec.Command(filepath.Join(clone, ".ci/gate"), strings.Fields(c.steps)...)
			gate.Env = append(os.Environ(), append([]string{"TALLYVAULT_TESTDATA=/data"}, strings.Fields(c.environment)...)...)
			out, _ := gate.CombinedOutput()
			if status := gate.ProcessState.ExitCode(); status != c.status || !strings.Contains(string(out), c.last) {
				t.Fatalf("status %d, want %d and %q:\n%s", status, c.status, c.last, out)
			}
			if c.report == "" {
				return
			}
			s, err := good(), error(nil)
			if s.Gate, err = ReadGate(filepath.Join(clone, c.report)); err != nil {
				t.Fatal(err)
			}
			if v := gatePassed(s); v.State != c.state || !strings.Contains(v.Figure+" "+v.Reason, c.reason) {
				t.Errorf("%+v, want %s with %q", v, c.state, c.reason)
			}
			if err := os.Remove(filepath.Join(clone, c.report)); err != nil {
				t.Error(err)
			}
		})
	}
}

// A step that runs beside a failed one must not go on to load the machine.
func TestSystemFailedGateLeavesNoProcess(t *testing.T) {
	clone, started := idleGate(t), filepath.Join(t.TempDir(), "started")
	if err := syscall.Mkfifo(started, 0o600); err != nil {
		t.Fatal(err)
	}
	// Every process of the gate inherits this pipe, so it ends with the last of them.
	alive, inherited, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	gate := exec.Command(filepath.Join(clone, ".ci/gate"), "drills", "fuzz")
	gate.Env, gate.ExtraFiles = append(os.Environ(), "DRILLS=7", "STARTED="+started), []*os.File{inherited}
	out, _ := gate.CombinedOutput()
	inherited.Close()
	if status := gate.ProcessState.ExitCode(); status != 1 {
		t.Fatalf("status %d, want 1:\n%s", status, out)
	}
	if err := alive.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(alive); err != nil {
		t.Errorf("a process of the step fuzz outlived the gate: %v", err)
	}
}

// Only the full run needs the checks outside the gate. Its report and its advice say which run it was.
func TestSystemFullRunNeedsEveryCheck(t *testing.T) {
	clone := idleGate(t)
	for _, c := range []struct {
		script, want string
		status       int
	}{
		{".ci/gate gate compat; cat gate-report.json", `"full": false`, 0},
		{".ci/full gate; cat gate-report.json", `"full": true`, 0},
		{".ci/full gate compat", "compat did not check everything", 3},
		{".ci/full gate compat", "Nothing failed in", 3},
		{"STATUS=1 .ci/full fuzz", "make full STEPS=fuzz", 1},
		{"STATUS=1 .ci/run fuzz=./fsm", "that step: .ci/run fuzz=./fsm", 1},
		{"touch full.log; .ci/full --resume fuzz", "remove them:\n?? full.log", 0},
	} {
		cmd := exec.Command("bash", "-ec", c.script)
		cmd.Dir = clone
		out, _ := cmd.CombinedOutput() // the status is checked below
		if cmd.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: %v, want status %d and %q:\n%s", c.script, cmd.ProcessState, c.status, c.want, out)
		}
	}
}

// A step is taken from an earlier run only if it passed whole, in the same kind of run, on the same unchanged commit.
func TestSystemFullRunResumes(t *testing.T) {
	const all = "replay fuzz race"
	for _, c := range []struct{ what, before, runs string }{
		{"a failure", "STATUS=1 .ci/full " + all, "fuzz race"},
		{"single steps", ".ci/full race; .ci/full replay", "fuzz"},
		{"a success", ".ci/full " + all, ""},
		{"a later failure in the gate", ".ci/full " + all + "; STATUS=1 .ci/gate fuzz", "fuzz"},
		{"a check that did not run", "SAYS=SKIPPED .ci/full " + all, "fuzz"},
		{"a selection", ".ci/full fuzz=./fsm", all},
		{"small sizes", ".ci/gate fuzz", all},
		{"other test data", "TALLYVAULT_TESTDATA= .ci/full fuzz", all},
		{"another commit", ".ci/full fuzz; git -c user.name=a -c user.email=a@example.com commit -qm b --allow-empty", all},
		{"changes before", "touch new; .ci/full fuzz", all},
		{"changes since", ".ci/full fuzz; touch new", all},
	} {
		t.Run(c.what, func(t *testing.T) {
			cmd := exec.Command("bash", "-c", "{ "+c.before+"; } >&2; .ci/full --resume "+all)
			cmd.Dir = idleGate(t)
			cmd.Env = append(os.Environ(), "TALLYVAULT_TESTDATA=/data")
			out, err := cmd.Output()
			var ran []string
			for line := range strings.Lines(string(out)) {
				if step, begins := strings.CutPrefix(line, "=== "); begins {
					ran = append(ran, strings.TrimSpace(step))
				}
			}
			if err != nil || strings.Join(ran, " ") != c.runs {
				t.Fatalf("%v; %s ran, want %q:\n%s", err, ran, c.runs, out)
			}
			report, err := ReadGate(filepath.Join(cmd.Dir, "gate-report-part.json"))
			if err != nil {
				t.Fatal(err)
			}
			for step := range strings.FieldsSeq(all) {
				if report.step(step).Result != passed || report.Programs["tallyvault-linux-amd64"] != "cafe" {
					t.Errorf("the report lacks the step %s or the program: %+v", step, report)
				}
			}
		})
	}
}
