//go:build !linux

package testrun

import "testing"

// FastDir returns a temporary directory. Only Linux has one in memory.
func FastDir(t testing.TB) string { return t.TempDir() }
