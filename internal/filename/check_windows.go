package filename

import (
	"errors"
	"io/fs"
	"path/filepath"
)

// ErrForbidden concerns a name under which Windows would write to a device, to another file, or to a hidden part of one.
var ErrForbidden = errors.New(`a file on Windows cannot have this name: choose one without < > : " | ? *, ` +
	`without a dot or space at its end, and not that of a device such as con, aux or nul`)

// Check returns [ErrForbidden] if a new file cannot have the last name of a path.
func Check(path string) error {
	if isForbidden(filepath.Base(path)) {
		return &fs.PathError{Op: "create", Path: path, Err: ErrForbidden}
	}
	return nil
}
