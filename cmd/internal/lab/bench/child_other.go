//go:build !linux

package bench

import "syscall"

// detachedProcess has no portable settings.
func detachedProcess() *syscall.SysProcAttr { return nil }
