package durable

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/windows"
)

// Move gives a file another name, and replaces a file that has it. [SyncDir] must follow.
//
// Windows refuses that while any program has one of the two open. Virus scanners open each new file for a moment, so
// Move tries again for two seconds.
func Move(from, to string) error {
	const attempts, pause = 100, 20 * time.Millisecond
	for attempt := 1; ; attempt++ {
		err := os.Rename(from, to)
		inUse := errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if !inUse || attempt == attempts {
			return err
		}
		<-time.After(pause)
	}
}

// SyncDir puts the new, changed and removed names in a directory on disk, if its drive offers that.
func SyncDir(dir string) error {
	d, err := os.OpenFile(dir, os.O_WRONLY|windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		_, err = os.Stat(dir) // a user may be allowed to add files, but not to flush their directory
		return err
	}
	_ = d.Sync() // drives in a network refuse it, each with another error
	return d.Close()
}
