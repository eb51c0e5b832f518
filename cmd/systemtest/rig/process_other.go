//go:build system && !linux

package rig

import "syscall"

// diesWithThread has no portable settings.
func diesWithThread() *syscall.SysProcAttr { return nil }
