//go:build unix

package logstore

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// InUse reports whether a process has the log at a path open. It holds a shared lock for
// a moment, which only delays a process that opens the log.
func InUse(path string) bool {
	f, err := os.Open(path + markSuffix)
	if err != nil {
		return false
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
	_ = f.Close() // it was only read, and this releases the lock
	return errors.Is(err, syscall.EWOULDBLOCK)
}

// lock takes the exclusive lock. It waits for shared locks, which are those of InUse, but not for another writer.
func lock(f *os.File) error {
	const pause = 5 * time.Millisecond
	fd := int(f.Fd())
	for waited := time.Duration(0); ; waited += pause {
		err := syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) || waited >= lockTimeout {
			return err
		}
		if err := syscall.Flock(fd, syscall.LOCK_SH|syscall.LOCK_NB); err != nil {
			return err
		}
		if err := syscall.Flock(fd, syscall.LOCK_UN); err != nil {
			return err
		}
		<-time.After(pause)
	}
}
