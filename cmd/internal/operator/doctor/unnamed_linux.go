package doctor

import (
	"os"

	"golang.org/x/sys/unix"
)

// createUnnamed creates a file on the disk of a directory. It has no name, so the directory does not change.
func createUnnamed(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
}
