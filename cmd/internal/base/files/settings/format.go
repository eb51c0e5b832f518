package settings

import (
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

// maxFormat limits the length of a saved format or mapping. A table may have a column for each of many meters.
const maxFormat = 32 << 20

// formats is a kind of saved format. Each has its own folder, so a list of one kind has none of another.
type formats struct {
	folder string
	prefix string // begins the first line, a comment with the version of the file
}

var (
	meterFormats = formats{"formats", "# tallyvault-import-format "}
	bankFormats  = formats{"bank-formats", "# tallyvault-bank-format "}
)

var formatName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,31}$`)

// path returns the path of a format that the user has saved.
func (f formats) path(name string) (string, error) {
	if !formatName.MatchString(name) {
		return "", fmt.Errorf("the name %q: want up to 32 lower-case letters, digits and hyphens, a letter first", name)
	}
	saved, err := SavedFile()
	return filepath.Join(filepath.Dir(saved), f.folder, name+".format"), err
}

func (f formats) read(name string) (string, error) {
	path, err := f.path(name)
	if err != nil {
		return "", fs.ErrNotExist
	}
	text, err := limited.ReadFile(path, maxFormat)
	if err != nil {
		return "", err
	}
	return string(text), format.CheckHeader(path, text, f.prefix, format.First)
}

func (f formats) write(name, text string) (string, error) {
	path, err := f.path(name)
	if err != nil {
		return "", err
	}
	return path, replace(path, format.Prefixed(f.prefix, format.First), []byte(format.Header(f.prefix, format.First)+text))
}

// ReadFormat returns the text of a saved format of meter files, or [fs.ErrNotExist].
func ReadFormat(name string) (string, error) { return meterFormats.read(name) }

// WriteFormat saves a format of meter files, and returns the path of its file. It replaces an older one.
func WriteFormat(name, text string) (string, error) { return meterFormats.write(name, text) }

// ReadBankFormat is [ReadFormat] for the tables of a bank.
func ReadBankFormat(name string) (string, error) { return bankFormats.read(name) }

// WriteBankFormat is [WriteFormat] for the tables of a bank.
func WriteBankFormat(name, text string) (string, error) { return bankFormats.write(name, text) }

// FormatNames returns the names of all saved formats of meter files.
func FormatNames() ([]string, error) {
	saved, err := SavedFile()
	if err != nil {
		return nil, nil //nolint:nilerr // Without a configuration directory, nothing is saved.
	}
	files, err := os.ReadDir(filepath.Join(filepath.Dir(saved), meterFormats.folder))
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
