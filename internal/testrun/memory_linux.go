package testrun

import (
	"os"
	"syscall"
	"testing"
)

// FastDir returns a temporary directory for a test that syncs often and needs no real disk. It is in memory if there is
// room for all tests that run side by side. A container has only 64 MB there.
func FastDir(t testing.TB) string {
	t.Helper()
	const memory, ample = "/dev/shm", 1 << 30
	var stat syscall.Statfs_t
	if err := syscall.Statfs(memory, &stat); err != nil || stat.Bavail*uint64(stat.Bsize) < ample {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "tallyvault-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
