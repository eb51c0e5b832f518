// Package filename has the names that Windows forbids for files. On other systems it accepts every name.
package filename

import (
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// ErrForbidden concerns a name under which Windows would write to a device, to another file, or to a hidden part of one.
var ErrForbidden = errors.New(`a file on Windows cannot have this name: choose one without < > : " | ? *, ` +
	`without a dot or space at its end, and not that of a device such as con, aux or nul`)

// Check returns [ErrForbidden] if a new file cannot have the last name of a path.
func Check(path string) error {
	if runtime.GOOS == "windows" && isForbidden(filepath.Base(path)) {
		return &fs.PathError{Op: "create", Path: path, Err: ErrForbidden}
	}
	return nil
}

// OfID returns a name for a file or folder from an id, such as that of a provider. An id begins with a letter, so two ids
// never get the same name. For ids with slashes between them it returns a path.
func OfID(id string) string {
	parts := strings.Split(id, "/")
	for i, part := range parts {
		if runtime.GOOS == "windows" && isForbidden(part) {
			parts[i] = "_" + part + "_"
		}
	}
	return filepath.Join(parts...)
}

func isForbidden(name string) bool {
	if strings.ContainsAny(name, `<>:"|?*`) || strings.TrimRight(name, ". ") != name {
		return true
	}
	stem, _, _ := strings.Cut(strings.ToLower(name), ".")
	return isDevice(strings.TrimRight(stem, " "))
}

func isDevice(stem string) bool {
	if len(stem) == len("com1") && '1' <= stem[3] && stem[3] <= '9' {
		return stem[:3] == "com" || stem[:3] == "lpt"
	}
	return slices.Contains([]string{"con", "prn", "aux", "nul", "conin$", "conout$"}, stem)
}
