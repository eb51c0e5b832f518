//go:build system && !linux

package rig

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func ownsTerminal() *syscall.SysProcAttr { return nil }

func openTerminal(t testing.TB) (person, program *os.File) {
	t.Skip("the rig opens pseudo terminals only on Linux")
	return nil, nil
}

func echoes(*os.File) (bool, error) { return false, errors.ErrUnsupported }
