package access

import (
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// hasRights returns an error if the current user lacks one of the rights.
func hasRights(path string, rights uint32) error {
	return unix.Faccessat(unix.AT_FDCWD, path, rights, unix.AT_EACCESS)
}

// asUser runs f on a thread of its own that has the user's rights to files. Only root can do
// this. The thread ends with its goroutine, because that never unlocks it.
func asUser(u User, f func()) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		err := errors.Join(unix.Setgroups(u.groups), unix.Setfsgid(u.groups[0]), unix.Setfsuid(u.UID))
		if now, _ := unix.SetfsuidRetUid(-1); err == nil && now != u.UID { // -1 only returns the user
			err = unix.EPERM
		}
		if err != nil {
			done <- fmt.Errorf("taking the rights of user %s: %w", u, err)
			return
		}
		f()
		done <- nil
	}()
	return <-done
}
