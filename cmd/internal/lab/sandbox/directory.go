package sandbox

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// recordFile marks a directory as a sandbox. No directory with other files is used without it.
const recordFile = "sandbox.json"

// record has the choices that last from one start to the next.
type record struct {
	ports
	Fund bool `json:"fund"`
	// Month is the month of a fund's sheets.
	Month string `json:"month"`
	// Complete is set when the first start has set everything up.
	Complete bool `json:"complete"`
}

// DefaultDir returns the directory of the sandbox if the person names none. In a terminal that is
// inside a sandbox or connected to one, it is that one.
func DefaultDir(fund bool) string {
	name := "tallyvault-dev"
	if fund {
		name += "-fund"
	}
	connected := filepath.Dir(os.Getenv(settings.DirVariable))
	for _, dir := range []string{".", connected} {
		r, err := readRecord(dir)
		if err != nil || !r.Complete {
			continue
		}
		if fund && !r.Fund {
			return filepath.Join(dir, "..", name)
		}
		return dir
	}
	return name
}

var errRunning = errors.New("this sandbox is running already")

// lock creates the directory if it is missing, and keeps other sandboxes out of it.
func lock(dir string) (*flock.Flock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w.\nChoose another directory with --dir", err)
	}
	held := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	locked, err := held.TryLock()
	if err != nil {
		return nil, fmt.Errorf("locking the sandbox: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("%w. To use it in this terminal:\n  %s", errRunning, connectCommand(dir))
	}
	return held, nil
}

// readRecord reads the record of a sandbox. That of an empty directory is zero.
func readRecord(dir string) (r record, err error) {
	path := filepath.Join(dir, recordFile)
	text, err := limited.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, checkEmpty(dir)
	}
	if err != nil {
		return r, err
	}
	if err := format.CheckJSON(path, text, format.First); err != nil {
		return r, err
	}
	if json.Unmarshal(text, &r) != nil || !IsLoopback(r.Host) || r.Port == 0 || r.Month == "" {
		return r, fmt.Errorf("%s is corrupt, or belongs to another program.\nChoose another directory with --dir", path)
	}
	return r, nil
}

func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		return fmt.Errorf("%s has files and is no sandbox, so nothing was changed.\nChoose an empty or new directory with --dir", phrase.Quote(dir))
	}
	return err
}

func (r record) write(dir string) error {
	text, err := format.MarshalJSON(format.First, r)
	if err != nil {
		return err
	}
	return smallfile.Replace(filepath.Join(dir, recordFile), bytes.NewReader(text), 0o600)
}

// setAside moves the files of an interrupted first start into a new folder, and returns its name, or "" if there
// are none. It deletes nothing, since the person may have added files.
func setAside(sh Shell) (folder string, err error) {
	entries, err := os.ReadDir(sh.Dir)
	if err != nil || len(entries) <= 1 {
		return "", err
	}
	folder = sh.unusedName("interrupted", "")
	if err := os.Mkdir(sh.path(folder), 0o700); err != nil {
		return "", err
	}
	for _, entry := range entries {
		if entry.Name() == recordFile {
			continue
		}
		if err := os.Rename(sh.path(entry.Name()), sh.path(folder, entry.Name())); err != nil {
			return "", err
		}
	}
	return folder, nil
}
