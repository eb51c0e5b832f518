//go:build !linux

package demo

import "syscall"

// withoutNetwork does nothing on this system. The verifier opens no socket anyway.
func withoutNetwork() *syscall.SysProcAttr { return nil }
