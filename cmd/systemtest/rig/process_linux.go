//go:build system

package rig

import "syscall"

// diesWithThread lets the kernel end a process even if the tests are killed.
func diesWithThread() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
