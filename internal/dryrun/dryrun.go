// Package dryrun lets code that opens files run without changing them. The doctor opens a node in this way.
package dryrun

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
)

// A Disk makes the changes of an opening. In a dry run it makes none.
type Disk struct{ Dry bool }

// Replace is [durable.Replace].
func (d Disk) Replace(path string, data []byte, mode fs.FileMode) error {
	if d.Dry {
		return nil
	}
	return durable.Replace(path, data, mode)
}

// MkdirAll creates a private directory with its parents. A dry run fails too if a file or a broken link is in the way.
func (d Disk) MkdirAll(path string) error {
	if !d.Dry {
		return private.MkdirAll(path)
	}
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return nil
	case err == nil:
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.ENOTDIR}
	}
	if parent := filepath.Dir(path); parent != path {
		if err := d.MkdirAll(parent); err != nil {
			return err
		}
	}
	if _, unnamed := os.Lstat(path); unnamed == nil {
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.EEXIST}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
