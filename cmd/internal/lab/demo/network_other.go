//go:build !linux

package demo

import "syscall"

// withoutNetwork does nothing on this system. The verifier opens no socket anyway.
func withoutNetwork() *syscall.SysProcAttr { return nil }

// endsWithParent lets a child end if this program is killed.
func endsWithParent() *syscall.SysProcAttr { return nil }
