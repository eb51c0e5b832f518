package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

// fileSystem returns the name of a path's file system, and an error if it is in memory.
func fileSystem(path string) (string, error) {
	s, err := diskspace.Of(path)
	if err == nil && s.Memory {
		err = fmt.Errorf("it is on a %s, in memory, where an fsync costs nothing: choose a directory on a disk", s.FileSystem)
	}
	return s.FileSystem, err
}

// prepareDir makes the directory, or checks that it is empty, and returns the name of its
// file system.
func prepareDir(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	name, err := fileSystem(dir)
	if err != nil {
		return "", fmt.Errorf("directory %s: %w", dir, err)
	}
	return name, trial.CheckEmpty(dir)
}

// sizeOf adds up the files below a directory. A file that disappears meanwhile, as nodes
// delete some, does not count.
func sizeOf(dir string) (int64, error) {
	var total int64
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var info fs.FileInfo
			if info, err = entry.Info(); err == nil {
				total += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return total, err
}
