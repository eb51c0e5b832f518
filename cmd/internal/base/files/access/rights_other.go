//go:build unix && !linux

package access

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// hasRights returns an error if the current user lacks one of the rights.
func hasRights(path string, rights uint32) error { return unix.Access(path, rights) }

// asUser is possible on Linux only.
func asUser(u User, _ func()) error {
	return fmt.Errorf("run this command as user %s: on this system it cannot check the rights of others", u)
}
