//go:build system

package rig

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

// A Shell types commands of the program in one directory. A line is split at spaces, and a "~" stands for a space
// within an argument.
type Shell struct {
	testing.TB
	Dir     string
	Program string   // empty for the program under test
	Env     []string // further variables
}

// Command prepares a process for a line, and for more arguments that are not split.
func (s Shell) Command(ctx context.Context, line string, more ...string) *exec.Cmd {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "~", " ")
	}
	cmd := exec.CommandContext(ctx, cmp.Or(s.Program, Program()), append(args, more...)...)
	cmd.Dir = s.Dir
	cmd.Env = slices.Concat(cmd.Environ(), []string{CalmRaft}, s.Env)
	return cmd
}

// Try runs a line, and returns its output with its messages, and its exit status.
func (s Shell) Try(line string) (output string, status int) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), Patience)
	defer cancel()
	cmd := s.Command(ctx, line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.Fatalf("%s: %v", line, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Expect runs a line, and checks its exit status and that its output matches all patterns.
func (s Shell) Expect(status int, line string, patterns ...string) string {
	s.Helper()
	out, got := s.Try(line)
	if err := Mismatch(out, got, status, patterns...); err != nil {
		s.Fatalf("%s: %v", line, err)
	}
	return out
}

// Await repeats a line until it succeeds with an output that matches, and returns that output.
func (s Shell) Await(line, pattern string) (out string) {
	s.Helper()
	Await(s, line, func() error {
		var status int
		out, status = s.Try(line)
		return Mismatch(out, status, 0, pattern)
	})
	return out
}

// Mismatch returns an error unless a command had the wanted exit status, and its output matches all patterns.
func Mismatch(out string, status, want int, patterns ...string) error {
	if status != want {
		return fmt.Errorf("exit status %d, want %d:\n%s", status, want, out)
	}
	return Lacks(out, patterns...)
}

// Lacks returns an error unless an output matches all patterns.
func Lacks(out string, patterns ...string) error {
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("the output lacks %s:\n%s", pattern, out)
		}
	}
	return nil
}

// Start runs a line in the background, until the test ends at the latest.
func (s Shell) Start(line string, more ...string) *Process {
	s.Helper()
	return Start(s, s.Command(context.Background(), line, more...))
}

// InitNode creates a node with free addresses, and with further flags of "node init".
func (s Shell) InitNode(name, dir, flags string) trial.NodeAddresses {
	s.Helper()
	free, err := trial.LoopbackAddresses(1)
	if err != nil {
		s.Fatal(err)
	}
	at := free[0]
	s.Expect(0, fmt.Sprintf("node init --name %s --dir %s --peer-address %s --api-address https://%s %s", name, dir, at.Peer, at.API, flags))
	return at
}

// Serve starts the node of a directory, with further flags of "serve".
func (s Shell) Serve(dir, flags string) *Process {
	s.Helper()
	return s.Start("serve --ops-addr 127.0.0.1:0 --dir " + dir + " " + flags)
}
