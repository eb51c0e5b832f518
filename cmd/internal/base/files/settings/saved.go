package settings

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

// Saved is the cluster that "tallyvault use" has saved, with the key of the person
// who uses it. All paths are absolute. The key and the URLs belong to this cluster and
// are of no use with another genesis.
type Saved struct {
	Genesis string `json:"genesis"`
	// GenesisHash is the hash of the genesis in hex. It identifies the cluster, even if
	// somebody replaces the file.
	GenesisHash string   `json:"genesis_hash"`
	Key         string   `json:"key,omitempty"`
	API         []string `json:"api,omitempty"`
	// The bank account of the committee, for files of transfers.
	Holder  string `json:"holder,omitempty"`
	IBAN    string `json:"iban,omitempty"`
	BIC     string `json:"bic,omitempty"`
	Address string `json:"holder_address,omitempty"`
}

// check rejects values that WriteSaved cannot have written.
func (s Saved) check() error {
	switch hash, err := hex.DecodeString(s.GenesisHash); {
	case s.Genesis == "":
		return errors.New("it names no genesis")
	case err != nil || len(hash) != sha256.Size:
		return errors.New("it has no valid hash of the genesis")
	case !filepath.IsAbs(s.Genesis) || s.Key != "" && !filepath.IsAbs(s.Key):
		return errors.New("it has a relative path")
	}
	return nil
}

// Values returns the saved values of a flag.
func (s Saved) Values(flag string) []string {
	if flag == "api" {
		return s.API
	}
	single := map[string]string{"genesis": s.Genesis, "key": s.Key, "holder": s.Holder, "iban": s.IBAN, "bic": s.BIC, "holder-address": s.Address}
	if value := single[flag]; value != "" {
		return []string{value}
	}
	return nil
}

// DirVariable names a directory that takes the place of the user's own, with the saved values and formats.
// A terminal of the sandbox has one, so that nothing that is saved there replaces a real cluster.
const DirVariable = "TALLYVAULT_SETTINGS_DIR"

const savedName = "context.json"

// SavedFile returns the path of the file with the saved values.
func SavedFile() (string, error) {
	if dir := os.Getenv(DirVariable); dir != "" {
		return filepath.Abs(filepath.Join(dir, savedName))
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("finding your configuration directory: %w", err)
	}
	return filepath.Join(dir, "tallyvault", savedName), nil
}

// ReadSaved reads the values that the user of the program has saved. The result is empty
// without any, and for a user without a configuration directory, such as a system service.
// With sudo, HOME may still be another user's: her file is ignored.
func ReadSaved() (Saved, error) {
	path, err := SavedFile()
	if err != nil {
		return Saved{}, nil //nolint:nilerr // Without a configuration directory, nothing is saved.
	}
	return ReadSavedIn(filepath.Dir(path))
}

// ReadSavedIn is [ReadSaved] for a directory that [DirVariable] names in another process.
func ReadSavedIn(dir string) (Saved, error) {
	path := filepath.Join(dir, savedName)
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return Saved{}, nil
	}
	if err != nil {
		return Saved{}, err
	}
	defer file.Close() //nolint:errcheck // opened for reading only
	others, err := private.Others(file)
	if err != nil {
		return Saved{}, err
	}
	if others.Own {
		return Saved{}, nil
	}
	if others.Change {
		return Saved{}, fmt.Errorf("other users can change %s (%s)", path, others.Reason)
	}
	text, err := limited.Read(file, path, maxSize)
	if err != nil {
		return Saved{}, err
	}
	if err := format.CheckJSON(path, text, format.First); err != nil {
		return Saved{}, err
	}
	var s Saved
	if err := json.Unmarshal(text, &s); err != nil {
		return Saved{}, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	if err := s.check(); err != nil {
		return Saved{}, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return s, nil
}

// ErrOthersHome means that root would write into the home of another user. With sudo, HOME
// may still be hers: she could not change or read a file that root leaves there.
var ErrOthersHome = errors.New("belongs to another user, and you are root")

// checkHome returns ErrOthersHome for root if any existing directory above the path has
// another owner. A directory that was named on purpose is not taken for a home.
func checkHome(path string) error {
	if os.Geteuid() != 0 || os.Getenv(DirVariable) != "" {
		return nil
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if owner, err := access.Owner(dir); err == nil && owner.UID != 0 {
			return fmt.Errorf("%s %w", dir, ErrOthersHome)
		}
		if dir == filepath.Dir(dir) {
			return nil
		}
	}
}

// WriteSaved replaces the saved values. After a crash the old or the new file is there.
func WriteSaved(s Saved) error {
	path, err := SavedFile()
	if err != nil {
		return err
	}
	text, err := format.MarshalJSON(format.First, s)
	if err != nil {
		return err
	}
	return replace(path, format.JSON(format.First), text)
}

// replace writes a file of the configuration directory, unless the check finds that a newer release wrote it.
func replace(path string, check format.Check, text []byte) error {
	if err := cmp.Or(checkHome(path), check(path)); err != nil {
		return err
	}
	if err := private.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	return smallfile.Replace(path, bytes.NewReader(text), 0o600)
}

// ClearSaved removes the saved values. Without any it does nothing.
func ClearSaved() error {
	if path, err := SavedFile(); err == nil {
		if err := cmp.Or(checkHome(path), format.JSON(format.First)(path)); err != nil {
			return err
		}
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
