//go:build unix

package statements

import (
	"os"
	"syscall"
)

// unlock releases the lock of bbolt. Closing the file is not enough while it is mapped into memory.
func unlock(file *os.File) {
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // it fails if bbolt has closed the file
}
