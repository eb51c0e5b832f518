package durable

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// overwrite replaces the content of a private file in place, and puts it on disk. It returns [errors.ErrUnsupported],
// and changes nothing, unless it is certain that nobody else sees the file.
func overwrite(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return errors.ErrUnsupported // a new file works, or fails with the cause
	}
	err = writeUnseen(f, data)
	if err == nil {
		err = syncData(f)
	}
	return errors.Join(err, f.Close())
}

// writeUnseen holds a lease while it writes. The kernel grants one only if the file is open nowhere else, and delays
// every further open until the lease ends. It then sends SIGIO, which Go ignores.
func writeUnseen(f *os.File, data []byte) error {
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return errors.ErrUnsupported
	}
	defer unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) //nolint:errcheck // closing the file ends the lease too
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Mode() != Private || info.Sys().(*syscall.Stat_t).Nlink != 1 {
		return errors.ErrUnsupported
	}
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	if size := int64(len(data)); size < info.Size() {
		return f.Truncate(size)
	}
	return nil
}

// syncData puts the content and the size of a file on disk. Its times would cost a commit of the file system's journal.
func syncData(f *os.File) error {
	if err := uninterrupted(func() error { return unix.Fdatasync(int(f.Fd())) }); err != nil {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}

// exchange swaps the names of two files in one step. [SyncDir] must follow. It returns [errors.ErrUnsupported], and
// changes nothing, if the second is no regular file or the system lacks the call.
func exchange(first, second string) error {
	if info, err := os.Lstat(second); err != nil || !info.Mode().IsRegular() {
		return errors.ErrUnsupported
	}
	err := uninterrupted(func() error {
		return unix.Renameat2(unix.AT_FDCWD, first, unix.AT_FDCWD, second, unix.RENAME_EXCHANGE)
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EPERM): // from the file system, and from a filter of system calls
		return errors.ErrUnsupported
	default: // ENOSYS and EOPNOTSUPP match ErrUnsupported by themselves
		return &os.LinkError{Op: "exchange", Old: first, New: second, Err: err}
	}
}

// uninterrupted repeats a system call that a signal has interrupted, as package os does.
func uninterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
