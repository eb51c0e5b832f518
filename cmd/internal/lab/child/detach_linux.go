package child

import (
	"runtime"
	"syscall"
)

// detachedProcess keeps a terminal's Ctrl-C from the children, which are stopped in order,
// and kills them if this process is killed. The kernel does the latter when the starting
// thread ends. So the process must be started and awaited on one thread.
func detachedProcess() *syscall.SysProcAttr {
	runtime.LockOSThread()
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
