// Package durable writes files so that they survive a power cut.
package durable

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/internal/private"
)

// TempSuffix ends the name of the file that [Replace] writes first. A crash can leave it behind, and the next
// call overwrites it. A [Rewriter] keeps such a file.
const TempSuffix = ".tmp"

// Private is the mode of a file that only its owner reads.
const Private fs.FileMode = 0o600

// Replace writes a file, which may exist. After a crash the file has the old content or the new one, and the new
// one once Replace has returned. Only one writer may replace a path at a time.
func Replace(path string, data []byte, mode fs.FileMode) error {
	temporary := path + TempSuffix
	err := writeSynced(temporary, data)
	if err == nil && mode != Private {
		err = os.Chmod(temporary, mode) // whatever the umask is
	}
	if err == nil {
		err = Rename(temporary, path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// writeSynced creates or empties a private file, and puts the data in it on disk.
func writeSynced(path string, data []byte) error {
	f, err := private.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, Private)
	if err != nil {
		return err
	}
	return Fill(f, bytes.NewReader(data))
}

// Fill writes content to an open file, and then calls [Close]. It closes the file also after an error.
func Fill(f *os.File, content io.Reader) error {
	if _, err := io.Copy(f, content); err != nil {
		_ = f.Close() // the first error is the cause
		return err
	}
	return Close(f)
}

// Close puts the content of a file on disk, and closes it.
func Close(f *os.File) error { return errors.Join(f.Sync(), f.Close()) }

// Rename gives a file that is on disk another name in its directory, and puts that name on disk.
func Rename(from, to string) error {
	if err := Move(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}
