//go:build system

package rig

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
)

// A Terminal is a process with a pseudo terminal of its own, so that it prints what a person would see.
type Terminal struct {
	*Process
	keyboard *os.File
	copied   chan struct{} // closed once the log has all output
}

// StartInTerminal is [Start] in a terminal of 80 columns. The children of the process end with the test too.
func StartInTerminal(t testing.TB, cmd *exec.Cmd) *Terminal {
	t.Helper()
	person, program := openTerminal(t)
	defer program.Close()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		defer log.Close()
		_, _ = io.Copy(log, person) // a closed terminal is always an error
	}()
	t.Cleanup(func() {
		person.Close()
		<-copied
	})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
	started, err := child.StartWith(cmd, ownsTerminal())
	p := &Process{child: started, cmd: cmd, log: log.Name()}
	if err != nil {
		t.Fatalf("starting %s: %v", p, err)
	}
	t.Cleanup(func() {
		if p.Running() {
			_ = syscall.Kill(-p.Pid(), syscall.SIGKILL) // it may just have ended
		}
		p.CleanUp(t)
	})
	return &Terminal{Process: p, keyboard: person, copied: copied}
}

// Wait is [Process.Wait], and also waits for the last output, which may still be in the terminal when the process ends.
func (term *Terminal) Wait(t testing.TB) error {
	t.Helper()
	result := term.Process.Wait(t)
	Await(t, "the end of the output", func() error {
		select {
		case <-term.copied:
			return nil
		default:
			return errors.New("the terminal is still open")
		}
	})
	return result
}

// Type presses keys.
func (term *Terminal) Type(t testing.TB, keys string) {
	t.Helper()
	if _, err := term.keyboard.WriteString(keys); err != nil {
		t.Fatalf("typing into %s: %v", term, err)
	}
}

// TypeSecret presses keys once the echo is off. A program turns it off just after its prompt, sooner than a person can type.
func (term *Terminal) TypeSecret(t testing.TB, keys string) {
	t.Helper()
	Await(t, "typing a secret", func() error {
		on, err := echoes(term.keyboard)
		if on {
			return errors.New("the terminal would show it")
		}
		return err
	})
	term.Type(t, keys)
}

// Interrupt presses Ctrl-C, waits for the end of the process, and returns its result.
func (term *Terminal) Interrupt(t testing.TB) error {
	t.Helper()
	term.Type(t, "\x03")
	return term.Wait(t)
}

var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

// Visible returns the output of a terminal without colours, and only the last state of a line that was redrawn.
func Visible(output string) string {
	lines := strings.Split(output, "\n")
	for i, line := range lines {
		line = strings.TrimRight(line, "\r")
		lines[i] = escapeSequence.ReplaceAllString(line[strings.LastIndex(line, "\r")+1:], "")
	}
	return strings.Join(lines, "\n")
}
