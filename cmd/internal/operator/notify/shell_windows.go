package notify

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// inShell prepares a command line for cmd.exe. The end of the context kills all that the shell has started.
// Otherwise a slow child could deliver its event after later ones.
func inShell(ctx context.Context, line string) *exec.Cmd {
	program := exec.CommandContext(ctx, cmp.Or(os.Getenv("ComSpec"), "cmd.exe"))
	// With /s, cmd.exe removes the outer quotes and takes the rest as it is. It cannot read the quoting of package exec.
	program.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + line + `"`}
	program.Cancel = func() error {
		return exec.Command("taskkill.exe", "/t", "/f", "/pid", strconv.Itoa(program.Process.Pid)).Run()
	}
	return program
}
