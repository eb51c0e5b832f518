//go:build system && !linux

package rig

import (
	"os"
	"syscall"
	"testing"
)

func ownsTerminal() *syscall.SysProcAttr { return nil }

func openTerminal(t testing.TB) (person, program *os.File) {
	t.Skip("the rig opens pseudo terminals only on Linux")
	return nil, nil
}
