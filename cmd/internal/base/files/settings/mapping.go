package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// Scope says whose files a mapping reads.
type Scope struct {
	Kind    string `json:"kind"`              // meters, claim or bank
	Cluster string `json:"cluster,omitempty"` // the short hash of its genesis
	Party   string `json:"party,omitempty"`
	Account string `json:"account,omitempty"` // at the bank
	Format  string `json:"with_format,omitempty"`
}

// Mapping is the confirmed meaning of the tables with some headers.
type Mapping struct {
	Scope
	// KeyFile is the path of the party's key. A dry run asks no node for the party, and finds the mapping by it.
	KeyFile string `json:"key_file,omitempty"`
	// SavedAs names the formats that were saved with these headers. If there are several, they differ, and none applies.
	SavedAs   []string `json:"saved_as,omitempty"`
	Confirmed string   `json:"confirmed"` // the day
	Headers   []string `json:"headers"`
	Lines     []string `json:"lines"` // each is a name, a space and a value
	// OnlyIfRequired marks a mapping that was saved with a format. It applies only to commands that require a mapping.
	OnlyIfRequired bool `json:"only_if_required,omitempty"`
	// Otherwise is the mapping that the other commands had before that format was saved, and keep.
	Otherwise *Mapping `json:"otherwise,omitempty"`
}

// ID names the mapping in commands. It begins with the [HeadersKey].
func (m Mapping) ID() string {
	return HeadersKey(m.Headers) + "-" + shortDigest(m.Kind, m.Cluster, m.Party, m.Account, m.Format)
}

// HeadersKey is equal for headers that differ only in case and spaces.
func HeadersKey(headers []string) string {
	folded := make([]string, len(headers))
	for i, title := range headers {
		folded[i] = strings.ToLower(strings.Join(strings.Fields(title), " "))
	}
	for len(folded) > 0 && folded[len(folded)-1] == "" {
		folded = folded[:len(folded)-1]
	}
	return shortDigest(folded...)
}

func shortDigest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\n")))
	return hex.EncodeToString(sum[:5])
}

func mappingsDir() (string, error) {
	saved, err := SavedFile()
	return filepath.Join(filepath.Dir(saved), "mappings"), err
}

// MappingIDs returns the IDs of the saved mappings that begin with a text.
func MappingIDs(prefix string) (ids []string, err error) {
	dir, err := mappingsDir()
	if err != nil {
		return nil, nil //nolint:nilerr // Without a configuration directory, nothing is saved.
	}
	if _, err := os.Stat(dir); err != nil {
		return nil, nil //nolint:nilerr // A service may have no access to its home, and saves nothing there.
	}
	files, err := os.ReadDir(dir)
	for _, file := range files {
		if id, is := strings.CutSuffix(file.Name(), ".json"); is && strings.HasPrefix(id, prefix) {
			ids = append(ids, id)
		}
	}
	return ids, err
}

func mappingPath(id string) (string, error) {
	dir, err := mappingsDir()
	return filepath.Join(dir, id+".json"), err
}

// ReadMapping reads the mapping with one of [MappingIDs].
func ReadMapping(id string) (m Mapping, err error) {
	path, err := mappingPath(id)
	if err != nil {
		return m, err
	}
	text, err := limited.ReadFile(path, maxFormat)
	if err != nil {
		return m, err
	}
	if err := format.CheckJSON(path, text, format.First); err != nil {
		return m, err
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return m, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	if m.ID() != id {
		return m, fmt.Errorf("%s is corrupt: its headers or its owner are not those of its name", path)
	}
	return m, nil
}

// WriteMapping saves a mapping. It replaces the one with the same headers and scope.
func WriteMapping(m Mapping) error {
	path, err := mappingPath(m.ID())
	if err != nil {
		return err
	}
	text, err := format.MarshalJSON(format.First, m)
	if err != nil {
		return err
	}
	return replace(path, format.JSON(format.First), text)
}

// RemoveMapping removes the mapping with one of [MappingIDs].
func RemoveMapping(id string) error {
	path, err := mappingPath(id)
	if err != nil {
		return err
	}
	if err := cmp.Or(checkHome(path), format.JSON(format.First)(path)); err != nil {
		return err
	}
	return os.Remove(path)
}

// inFormat begins the lines of a saved format that have its mappings. Earlier releases take them for comments.
const inFormat = "# mapping "

// FormatLine returns the mapping as a line of a saved format.
func (m Mapping) FormatLine() string {
	text, _ := json.Marshal(m) // it has only texts
	return inFormat + string(text) + "\n"
}

// MappingsIn returns the mappings in the text of a saved format.
func MappingsIn(text string) (list []Mapping, err error) {
	for line := range strings.Lines(text) {
		if object, is := strings.CutPrefix(line, inFormat+"{"); is {
			var m Mapping
			if err := json.Unmarshal([]byte("{"+object), &m); err != nil {
				return nil, fmt.Errorf("its mapping is corrupt, so save it again: %w", err)
			}
			list = append(list, m)
		}
	}
	return list, nil
}
