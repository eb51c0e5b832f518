//go:build unix

package main

import (
	"runtime/debug"
	"syscall"
)

// crashWithSignal makes a panic end the process with SIGABRT. By default the status of a panic
// is 2, like that of a wrong setting, after which systemd must not start a node again. No core
// file is written, because it would contain private keys.
func crashWithSignal() {
	debug.SetTraceback("crash")
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}) // lowering a limit needs no rights
}
