//go:build system

package rig

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestMain(m *testing.M) {
	os.Setenv("TALLYVAULT_GENESIS", "of the developer")
	Main(m)
}

func TestVariablesOfTheDeveloperAreGone(t *testing.T) {
	if value, set := os.LookupEnv("TALLYVAULT_GENESIS"); set {
		t.Errorf("the tests inherit the genesis %s", value)
	}
	if found, err := exec.LookPath("tallyvault"); found != Program() {
		t.Errorf("scripts run %s (%v), not %s", found, err, Program())
	}
}

func TestMissingProgramIsNamed(t *testing.T) {
	t.Setenv(programVariable, "bin/tallyvault")
	if _, err := Prepare(); err == nil || !strings.Contains(err.Error(), programVariable) {
		t.Errorf("got %v, want an error that names the variable", err)
	}
}

func TestBuiltProgramNeedsNoGo(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if settings, err := placesOfGo(); err != nil || len(settings) > 0 {
		t.Errorf("got %q, %v", settings, err)
	}
}

func TestWaitEndsAtItsBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, never := time.Now(), errors.New("never")
		err := poll(5*time.Second, func() error { return never })
		if !errors.Is(err, never) || time.Since(began) != 5*time.Second {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestEndedProcessIsNotAwaited(t *testing.T) {
	s := Shell{TB: t, Dir: t.TempDir()}
	s.InitNode("node-a", "a", "")
	_, err := s.Serve("a", "").Printed("never printed")
	if err := Lacks(fmt.Sprint(err), "has ended", "exit status [12]", "genesis"); err != nil {
		t.Error(err)
	}
}

// A failedTest records what the rig does for it.
type failedTest struct {
	testing.TB
	log      string
	cleanUps []func()
}

func (f *failedTest) Failed() bool                    { return true }
func (f *failedTest) Cleanup(cleanUp func())          { f.cleanUps = append(f.cleanUps, cleanUp) }
func (f *failedTest) Logf(format string, args ...any) { f.log += fmt.Sprintf(format, args...) }

func TestFailureEndsProcessesAndShowsLogs(t *testing.T) {
	failed := &failedTest{TB: t}
	p := Start(failed, exec.Command("sh", "-c", "echo $((6 * 7)) >&2; exec sleep 1000"))
	if _, err := p.Printed("42"); err != nil {
		t.Error(err)
	}
	for _, cleanUp := range slices.Backward(failed.cleanUps) {
		cleanUp()
	}
	if p.Running() || !strings.HasSuffix(failed.log, "\n42") {
		t.Errorf("running: %v; the test shows %q", p.Running(), failed.log)
	}
}
