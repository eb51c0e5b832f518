//go:build !linux

package child

import "syscall"

// detachedProcess has no portable settings.
func detachedProcess() *syscall.SysProcAttr { return nil }
