package child

import "syscall"

// detachedProcess keeps a terminal's Ctrl-C from the children, which are stopped in order,
// and kills them if this process is killed.
func detachedProcess() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
