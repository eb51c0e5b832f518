//go:build system

package rig

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
)

// shownLines is how much of each log a failed test shows.
const shownLines = 25

// A Process runs in the background.
type Process struct {
	child *child.Process
	cmd   *exec.Cmd
	log   string
}

// Start runs a command until the test ends at the latest. If the test fails, it shows the end of the output.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return StartLogged(t, cmd, filepath.Join(t.TempDir(), "log"))
}

// StartLogged is [Start] with the output appended to this file.
func StartLogged(t testing.TB, cmd *exec.Cmd, log string) *Process {
	t.Helper()
	p, err := Launch(cmd, log)
	if err != nil {
		t.Fatalf("%v", err)
	}
	t.Cleanup(func() { p.CleanUp(t) })
	return p
}

// Launch is [StartLogged] for a caller who ends the process herself. If the command has its own standard output,
// only its messages are in the log.
func Launch(cmd *exec.Cmd, log string) (*Process, error) {
	started, err := child.StartLogged(cmd, log)
	p := &Process{child: started, cmd: cmd, log: log}
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", p, err)
	}
	return p, nil
}

// String returns the beginning of the command line.
func (p *Process) String() string {
	return fmt.Sprintf("%s %.200s", filepath.Base(p.cmd.Path), strings.Join(p.cmd.Args[1:], " "))
}

// Pid returns the id of the process. On Linux it is also that of its group.
func (p *Process) Pid() int { return p.child.Pid() }

// Running reports whether the process has not ended yet.
func (p *Process) Running() bool { return p.child.Running() }

// Signal sends a signal. The test fails if the process has ended.
func (p *Process) Signal(t testing.TB, signal os.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(signal); err != nil {
		t.Fatalf("signalling %s: %v", p, err)
	}
}

// Kill sends signal 9, and waits for the end.
func (p *Process) Kill() { _ = p.child.Kill() } // the signal cannot fail for a child of the tests

// CleanUp kills the process, and shows the end of its log if the test has failed.
func (p *Process) CleanUp(t testing.TB) {
	p.Kill()
	if t.Failed() {
		t.Logf("the end of the log of %s:\n%s", p, p.Tail(shownLines))
	}
}

// Wait waits until the process ends by itself, and returns its result.
func (p *Process) Wait(t testing.TB) error {
	t.Helper()
	return p.WaitWithin(t, Patience)
}

// WaitWithin is [Process.Wait] for a time that the product promises.
func (p *Process) WaitWithin(t testing.TB, bound time.Duration) error {
	t.Helper()
	select {
	case <-p.child.Ended():
	case <-time.After(bound):
		t.Fatalf("%s has not ended within %v", p, bound)
	}
	return p.child.Wait()
}

// Stop sends SIGTERM to processes, which must shut down in order.
func Stop(t testing.TB, all ...*Process) {
	t.Helper()
	for _, p := range all {
		p.Signal(t, syscall.SIGTERM)
	}
	for _, p := range all {
		if err := p.Wait(t); err != nil {
			t.Fatalf("%s did not stop in order: %v", p, err)
		}
	}
}

// MustRun fails the test if the process has ended. It cuts short a wait that cannot succeed any more.
func (p *Process) MustRun(t testing.TB) {
	t.Helper()
	if !p.Running() {
		t.Fatalf("%s has ended: %v", p, p.cmd.ProcessState)
	}
}

// Output returns the log so far.
func (p *Process) Output() string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Tail returns the last lines of the log.
func (p *Process) Tail(lines int) string {
	all := strings.Split(strings.TrimSpace(p.Output()), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Printed waits until the log matches a pattern, and returns the match. It gives up when the process ends.
func (p *Process) Printed(pattern string) (string, error) {
	wanted := regexp.MustCompile(pattern)
	var found string
	err := poll(Patience, func() error {
		running := p.Running() // before the log is read, so that the last words count
		found = wanted.FindString(p.Output())
		if found == "" && running {
			return errors.New("it still runs")
		}
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("%s does not print %q: %w\n%s", p, pattern, err, p.Tail(shownLines))
	}
	if found == "" {
		return "", fmt.Errorf("%s has ended without printing %q: %v\n%s", p, pattern, p.cmd.ProcessState, p.Tail(shownLines))
	}
	return found, nil
}
