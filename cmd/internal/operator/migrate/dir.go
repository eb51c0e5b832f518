package migrate

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

// Names in the directory of a migration.
const (
	stateName      = "state.json"
	ReferencesName = "used-references.json"
	ArchiveName    = "archive"
	ProofsName     = "proofs"
	GenesisName    = "genesis.json"
)

// maxFile bounds the files of a migration. A million meters need a quarter of it.
const maxFile = 1 << 30

// Dir is the directory of a migration, after [Read].
type Dir struct {
	Path       string
	Old        *e62c18a4.Signed
	State      State
	References References
}

// Open reads the directory of a migration, and checks that its files belong together.
func Open(path string) (*Dir, error) {
	d := &Dir{Path: path}
	err := readFile(filepath.Join(path, stateName), &d.State)
	if err == nil {
		d.References, err = ReadReferences(filepath.Join(path, ReferencesName))
	}
	if err == nil {
		d.Old, err = ReadOldGenesis(filepath.Join(path, ArchiveName, GenesisName))
	}
	if err == nil && (d.References.State != hashOf(d.State) || d.State.Transfers != hashOf(References{Transfers: d.References.Transfers}) || d.State.Cluster != d.Old.Cluster) {
		err = fmt.Errorf("%s, %s and the archive do not belong together", stateName, ReferencesName)
	}
	if _, newer := errors.AsType[*format.NewerError](err); err != nil && !newer {
		err = fmt.Errorf("%s has no complete migration: %w. Run tallyvault migrate read, or copy the directory again from the admin who did", path, err)
	}
	return d, err
}

// ID returns the id of the migration, which people compare.
func (d *Dir) ID() string { return d.References.ID() }

// ReadOldGenesis reads a genesis of the old release.
func ReadOldGenesis(path string) (*e62c18a4.Signed, error) {
	data, err := limited.ReadFile(path, genesis.MaxFile)
	if err != nil {
		return nil, err
	}
	if _, err := genesis.Parse(data); err == nil {
		return nil, fmt.Errorf("%s is no genesis of release %s, and only clusters of that release need a migration", path, e62c18a4.Number)
	}
	g, err := e62c18a4.ParseGenesis(data)
	if err != nil {
		return nil, fmt.Errorf("%s is corrupt or the wrong file: %w. Each old node has a copy in its directory", path, smallfile.NameKind(err, data))
	}
	return g, nil
}

// checkPlace refuses a directory that has other files than those of a migration, or lies in a node's.
func checkPlace(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	begun := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == ArchiveName })
	if len(entries) > 0 && !begun {
		return fmt.Errorf("%s contains %+q and is no migration: name a new directory", path, entries[0].Name())
	}
	above, err := filepath.Abs(path)
	for ; err == nil && above != filepath.Dir(above); above = filepath.Dir(above) {
		if target, err := filepath.EvalSymlinks(above); err == nil {
			above = target
		}
		if _, err := os.Stat(filepath.Join(above, "keys", "node.key")); err == nil {
			return fmt.Errorf("%s is the directory of a node, which a migration never changes: name a new directory outside it", above)
		}
	}
	return err
}

// save writes the state, and then the references that name it. It keeps a state for which a genesis exists.
func (d *Dir) save() error {
	path := filepath.Join(d.Path, GenesisName)
	if g, err := readGenesis(path); err == nil && IDIn(g) != d.ID() {
		return fmt.Errorf("%s is for the migration %s, but the old cluster has changed, and its state is now %s. "+
			"If no new node has started, delete that file and run this again. Otherwise both clusters have been in use: see docs/releases/migrate.md", path, IDIn(g), d.ID())
	}
	if err := private.MkdirAll(filepath.Join(d.Path, ProofsName)); err != nil {
		return err
	}
	if err := writeFile(filepath.Join(d.Path, stateName), d.State); err != nil {
		return err
	}
	return writeFile(filepath.Join(d.Path, ReferencesName), d.References)
}

// file is the form of the state and of the references on disk.
type file struct {
	format.Stamp
	Content json.RawMessage `json:"content"`
}

func writeFile[T any](path string, content T) error {
	text, err := json.MarshalIndent(file{format.New(format.First), strict.Encode(content)}, "", " ")
	if err != nil {
		return err
	}
	return smallfile.Replace(path, bytes.NewReader(append(text, '\n')), 0o644)
}

func readFile[T any](path string, content *T) error {
	text, err := limited.ReadFile(path, maxFile)
	if err != nil {
		return err
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if err := format.CheckJSON(path, text, format.First); err != nil {
		return err
	}
	var f file
	if err = json.Unmarshal(text, &f); err == nil {
		err = strict.Decode(f.Content, content)
	}
	if err != nil {
		return fmt.Errorf("%s is corrupt or the wrong file: %w", path, err)
	}
	return nil
}

func hashOf[T any](content T) [32]byte { return sha256.Sum256(strict.Encode(content)) }
