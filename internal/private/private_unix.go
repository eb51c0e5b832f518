//go:build unix

package private

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// OpenFile is [os.OpenFile]. A file that it creates is private if the mode gives others no right.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, flag, mode)
}

// CreateScratch creates a private file that the system removes when it is closed, or when the process dies.
func CreateScratch(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// MkdirAll creates a private directory and its missing parents. It does not change one that exists.
func MkdirAll(path string) error { return os.MkdirAll(path, 0o700) }

// RestrictDir makes an existing directory private.
func RestrictDir(path string) error { return os.Chmod(path, 0o700) } //nolint:gosec // a directory needs the right to enter

// Others returns the rights of other users to an open file.
func Others(file *os.File) (Access, error) {
	info, err := file.Stat()
	if err != nil {
		return Access{}, err
	}
	mode := info.Mode().Perm()
	owner, _ := ownerOf(info)
	return Access{
		Use:    mode&0o077 != 0,
		Change: mode&0o022 != 0,
		Own:    owner != os.Geteuid(),
		Reason: fmt.Sprintf("mode %04o", mode),
		Remedy: commandLine("chmod", privateMode(info), file.Name()),
	}, nil
}
