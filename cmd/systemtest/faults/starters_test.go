//go:build system && linux

package faults

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The short example beside each client library delivers a reading, and reports a refused one.
func TestLibraryExamples(t *testing.T) {
	parallelIfShort(t)
	d := newDrill(t, 1)
	for _, c := range []struct {
		name, register, want string
		status               int
	}{
		{"a register with a point", "1200.5", "usage: ", 2},
		{"a register that is too large", "99999999999999999999999", "example.", 1},
		{"the first reading", "1200000", " 1200000 accepted", 0},
		{"a second one in the same interval", "1200001", " 1200001 refused", 1},
	} {
		d.each(c.name, func(p *program) error { return p.runExample(c.register, c.status, c.want) })
	}
	d.awaitAccepted(len(d.programs))
}

// runExample runs the example of the program's library, and checks its exit status and output.
func (p *program) runExample(register string, status int, want string) error {
	file, err := example(p.name + "/example" + filepath.Ext(p.line[1]))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), drillWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.line[0], file, p.testbed.committee.File, p.key, p.meters[0], register)
	cmd.Dir = filepath.Dir(p.outbox)
	cmd.Env = append(cmd.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	out, _ := cmd.CombinedOutput()                                                                                                                       // the status is checked below
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), want) || strings.Contains(string(out), "tallyvault"+filepath.Ext(file)) { // no stack trace
		return fmt.Errorf("%s: %v, want exit status %d and %q\n%s", file, cmd.ProcessState, status, want, out)
	}
	return nil
}
