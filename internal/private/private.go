// Package private creates files and directories that only their owner can use, and finds out whether others can use a file.
//
// On Unix the mode decides. Windows ignores modes, so there a private file gets a protected access list (DACL) at its
// creation: it names the user and the system, and inherits nothing. Administrators count as root does on Unix.
//
// # Secret files
//
// [Reader.Secret] is the one rule for files with a key, a passphrase or a password. On Unix it refuses every right of the
// world and of the group, with two exceptions for the group's right to read:
//
//   - The file belongs to root, and its group or ACL names nobody but the reader and the reader's groups. Container
//     platforms provide secrets in this way.
//   - The file is inside $CREDENTIALS_DIRECTORY after all symbolic links are resolved. systemd provides secrets there.
package private

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Access is the rights of other users to a file or directory.
type Access struct {
	Use     bool   // they can read or change it
	Change  bool   // they can change it
	Own     bool   // one of them owns it; only Unix reports that
	Unknown bool   // the drive stores no rights, as FAT on Windows
	Reason  string // for people: the mode, or the names of those users
	Remedy  string // a command that makes the file private, or advice if it is ReadOnly

	// Only [Reader.Secret] sets these, on Unix.
	ReadOnly  bool // the file is on a read-only mount
	Removable bool // the reader owns the file, and only the group has further rights
}

// WriteFile writes a new private file. If the path exists, it returns [fs.ErrExist]. It does not wait for the disk.
func WriteFile(path string, content []byte) error {
	file, err := OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// TempPath returns a path for a temporary file or directory, which nobody can guess. Random text replaces the * of the pattern.
func TempPath(pattern string) string {
	return filepath.Join(os.TempDir(), strings.Replace(pattern, "*", rand.Text(), 1))
}

// OthersAt is [Others] for a path.
func OthersAt(path string) (Access, error) {
	file, err := os.Open(path)
	if err != nil {
		return Access{}, err
	}
	defer file.Close() //nolint:errcheck // nothing is written
	return Others(file)
}
