//go:build unix

package notify

import (
	"os/exec"
	"syscall"
)

// endWithChildren makes the end of a program's context kill all that the shell has started. Otherwise a slow
// child could deliver its event after later ones.
func endWithChildren(program *exec.Cmd) {
	program.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	program.Cancel = func() error { return syscall.Kill(-program.Process.Pid, syscall.SIGKILL) }
}
