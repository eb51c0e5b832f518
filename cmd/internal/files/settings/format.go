package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// maxFormat limits the length of a saved format.
const maxFormat = 64 << 10

// formatPrefix begins the first line of a saved format, a comment with the version of the file.
const formatPrefix = "# tallyvault-import-format "

var formatName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,31}$`)

// formatPath returns the path of a format of meter files that the user has saved.
func formatPath(name string) (string, error) {
	if !formatName.MatchString(name) {
		return "", fmt.Errorf("the name %q: want up to 32 lower-case letters, digits and hyphens, a letter first", name)
	}
	saved, err := SavedFile()
	return filepath.Join(filepath.Dir(saved), "formats", name+".format"), err
}

// ReadFormat returns the text of a saved format, or [fs.ErrNotExist].
func ReadFormat(name string) (string, error) {
	path, err := formatPath(name)
	if err != nil {
		return "", fs.ErrNotExist
	}
	text, err := limited.ReadFile(path, maxFormat)
	return string(text), cmp.Or(err, format.CheckHeader(path, text, formatPrefix, format.First))
}

// WriteFormat saves a format, and returns the path of its file. It replaces an older one.
func WriteFormat(name, text string) (string, error) {
	path, err := formatPath(name)
	if err != nil {
		return "", err
	}
	return path, replace(path, format.Prefixed(formatPrefix, format.First), []byte(format.Header(formatPrefix, format.First)+text))
}

// FormatNames returns the names of all saved formats.
func FormatNames() ([]string, error) {
	saved, err := SavedFile()
	if err != nil {
		return nil, nil //nolint:nilerr // Without a configuration directory, nothing is saved.
	}
	files, err := os.ReadDir(filepath.Join(filepath.Dir(saved), "formats"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, file := range files {
		if name, is := strings.CutSuffix(file.Name(), ".format"); is {
			names = append(names, name)
		}
	}
	return names, err
}
