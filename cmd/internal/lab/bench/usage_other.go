//go:build !linux

package bench

import (
	"errors"
	"syscall"
)

// usageOf is not supported on this system; see child.life.
func usageOf(int) (usage, error) { return usage{}, errors.ErrUnsupported }

func loadAverage() float64 { return 0 }

// detachedProcess has no portable settings.
func detachedProcess() *syscall.SysProcAttr { return nil }
