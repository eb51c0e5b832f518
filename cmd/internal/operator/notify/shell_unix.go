//go:build unix

package notify

import (
	"context"
	"os/exec"
	"syscall"
)

// inShell prepares a command line for sh. The end of the context kills all that the shell has started.
// Otherwise a slow child could deliver its event after later ones.
func inShell(ctx context.Context, line string) *exec.Cmd {
	program := exec.CommandContext(ctx, "/bin/sh", "-c", line)
	program.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	program.Cancel = func() error { return syscall.Kill(-program.Process.Pid, syscall.SIGKILL) }
	return program
}
