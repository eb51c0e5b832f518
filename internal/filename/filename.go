// Package filename has the names that Windows forbids for files. On other systems it accepts every name.
package filename

import (
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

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
