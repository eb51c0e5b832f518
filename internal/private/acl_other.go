//go:build unix && !linux

package private

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// grantees returns the owning group. The ACLs of macOS are independent of the mode, and are not examined.
func grantees(_ *os.File, owningGroup int) (users, groups []int, err error) {
	return nil, []int{owningGroup}, nil
}

func copyACL(_, _ *os.File) error { return nil }

// isReadOnly reports whether a file is on a read-only mount.
func isReadOnly(file *os.File) bool {
	return errors.Is(unix.Access(file.Name(), unix.W_OK), unix.EROFS)
}
