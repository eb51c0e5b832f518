package nodedir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// Dir is an opened node directory with its private keys in memory.
type Dir struct {
	Path                    string
	Statement               genesis.Node
	Node, Cosigner, Sealing keyfile.Key
	// Unencrypted is set if a key file has no passphrase.
	Unencrypted bool
	// Restricted are the paths from which the opening has removed group rights.
	Restricted []string
	// Join is the command that admits a node which the genesis does not name.
	Join   *Join
	joinID fsm.Identity
	// DryRun keeps an adopted genesis, era or command in memory.
	DryRun  bool
	unsaved map[string][]byte // by path
}

// ErrNoGenesis is the cause of the error for a first start without a genesis.
var ErrNoGenesis = errors.New("the first start needs --genesis FILE")

// save stores a file that the directory has adopted.
func (d *Dir) save(path string, data []byte) error {
	if d.DryRun {
		d.unsaved[path] = data
		return nil
	}
	return smallfile.Replace(path, bytes.NewReader(data), 0o644)
}

// read reads a file that the directory may have adopted.
func (d *Dir) read(path string, limit int) ([]byte, error) {
	if data, unsaved := d.unsaved[path]; unsaved {
		return data, nil
	}
	return limited.ReadFile(path, limit)
}

// Open reads the node file and the keys and checks that they match. First it removes group rights from
// the keys that the node's user owns. ask returns the passphrase of encrypted keys, see keyfile.Read.
func Open(path string, ask func(prompt string) (string, error)) (*Dir, error) {
	return open(path, keyOpener{reader: readerOf(path), askFirst: ask, askLater: ask})
}

// OpenDry is [Open] for a dry run of the node of a user. It changes no file, and sets [Dir.DryRun].
func OpenDry(path string, user access.User, ask func(prompt string) (string, error)) (*Dir, error) {
	return open(path, keyOpener{reader: user.Reader(), dryRun: true, askFirst: ask, askLater: ask})
}

// Check returns the error that [Open] would return, and changes no file.
func Check(path string, ask func(prompt string) (string, error)) error {
	_, err := open(path, keyOpener{reader: readerOf(path), dryRun: true, askFirst: ask, askLater: ask})
	return err
}

func open(path string, keys keyOpener) (*Dir, error) {
	if err := CheckRelease(path); err != nil {
		return nil, err
	}
	d := &Dir{Path: path, DryRun: keys.dryRun, unsaved: map[string][]byte{}}
	var err error
	d.Statement, err = ReadNodeFile(filepath.Join(path, statementFile))
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("opening the node in %s: %w", path, err)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the node in %s (did \"tallyvault node init\" create this directory? if node.json is corrupt, restore it from another operator's copy): %w", path, err)
	}
	if err := d.readKeys(keys); err != nil {
		return nil, err
	}
	return d, nil
}

// ReadNodeFile reads and verifies a node file (node.json).
func ReadNodeFile(path string) (genesis.Node, error) {
	data, err := limited.ReadFile(path, maxStatement)
	if err != nil {
		return genesis.Node{}, err
	}
	n, err := genesis.ParseNode(data)
	if err != nil && e62c18a4.IsNodeFile(data) {
		return genesis.Node{}, &e62c18a4.DataError{Name: path}
	}
	if err != nil {
		return genesis.Node{}, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	return n, nil
}

// Genesis returns the genesis of this directory, or nil before the first start.
func (d *Dir) Genesis() (*genesis.Signed, error) {
	path := filepath.Join(d.Path, genesisFile)
	data, err := d.read(path, genesis.MaxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the directory's genesis: %w", err)
	}
	own, err := genesis.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s is corrupt (copy it from another node; all nodes have the same one): %w", path, err)
	}
	if own, err = d.inEra(own); err != nil {
		return nil, err
	}
	if err := d.member(own); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return own, nil
}

// inEra returns the founding that is in force for this node: the genesis, or the era in the directory.
func (d *Dir) inEra(g *genesis.Signed) (*genesis.Signed, error) {
	path := filepath.Join(d.Path, eraFile)
	data, err := d.read(path, envelope.MaxJSON)
	if errors.Is(err, fs.ErrNotExist) {
		return g, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the directory's era: %w", err)
	}
	e, err := genesis.ParseEra(data)
	if err != nil {
		return nil, fmt.Errorf("%s is corrupt (copy it from another node; all nodes have the same one): %w", path, err)
	}
	return g.InEra(e), nil
}

// AdoptEra binds a new directory to an era, before Adopt. Later starts may give the same one again.
func (d *Dir) AdoptEra(g *genesis.Signed, e *genesis.SignedEra) error {
	if e.Cluster != g.Cluster {
		return fmt.Errorf("the era is of cluster %x, the genesis of cluster %s", e.Cluster, g.ClusterID())
	}
	own, err := d.Genesis()
	if err != nil {
		return err
	}
	if own != nil && own.Era() != e.ID() {
		return fmt.Errorf("%s belongs to era %s: a node of a new era needs a new name, new keys and a new directory", d.Path, own.Era())
	}
	if own == nil && !g.Trusts(e) && g.Era() != e.Previous {
		return fmt.Errorf("era %d does not follow era %s, with which the genesis file ends: copy that file from another node", e.Number, g.Era())
	}
	if err := d.member(g.InEra(e)); err != nil || own != nil {
		return err
	}
	if err := d.bare(); err != nil {
		return err
	}
	if err := d.save(filepath.Join(d.Path, eraFile), append(e.Envelope.JSON(), '\n')); err != nil {
		return fmt.Errorf("saving the era: %w", err)
	}
	return nil
}

// Adopt returns the genesis with which the node runs. The first start copies the given one into
// the directory; later starts may give the same one or nil.
func (d *Dir) Adopt(given *genesis.Signed) (*genesis.Signed, error) {
	own, err := d.Genesis()
	if err != nil {
		return nil, err
	}
	switch {
	case given == nil && own == nil:
		if err := d.bare(); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("%s has no genesis yet: %w", d.Path, ErrNoGenesis)
	case given == nil:
		return own, nil
	}
	if given, err = d.inEra(given); err != nil {
		return nil, err
	}
	if err := d.member(given); err != nil {
		return nil, err
	}
	if own != nil {
		if own.Hash != given.Hash {
			return nil, fmt.Errorf("%s belongs to cluster %s (%s), but the given genesis is of cluster %s (%s): "+
				"a directory stays with its cluster; use another directory for another cluster",
				d.Path, own.ClusterID(), own.ShortHash(), given.ClusterID(), given.ShortHash())
		}
		return own, nil
	}
	if err := d.bare(); err != nil {
		return nil, err
	}
	if err := d.save(filepath.Join(d.Path, genesisFile), given.File()); err != nil {
		return nil, fmt.Errorf("saving the genesis: %w", err)
	}
	return given, nil
}

// bare rejects a directory that has data of a cluster but no genesis.
func (d *Dir) bare() error {
	for _, name := range []string{clusterFile, journalDir} {
		_, err := os.Lstat(filepath.Join(d.Path, name))
		if err == nil {
			return fmt.Errorf("%s contains the data of a cluster (%s), but %s is missing: restore the genesis, or use a new directory",
				d.Path, name, genesisFile)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("checking the node's data: %w", err)
		}
	}
	return nil
}

// member checks that the genesis is fully signed and names this node with its keys.
func (d *Dir) member(g *genesis.Signed) error {
	i, ok := g.NodeIndex(d.Node.Public)
	switch {
	case !ok && d.Join != nil:
		if d.Join.Cluster != g.Cluster {
			return fmt.Errorf("the command in %s is for cluster %x, but the genesis is of cluster %s", d.Path, d.Join.Cluster, g.ClusterID())
		}
	case !ok:
		return fmt.Errorf("the genesis of cluster %s does not name the key of this node (%s, key id %s): it is for other nodes; "+
			"a node that joins later needs --join FILE, and one of a later era --recovery FILE, unless %s or %s is in its directory",
			g.ClusterID(), d.Statement.Name, d.Statement.KeyID(), joinFile, eraFile)
	case g.Nodes[i].CosignerKey != d.Cosigner.Public || g.Nodes[i].SealingKey != d.Sealing.Public:
		return fmt.Errorf("the genesis of cluster %s names other cosigner or sealing keys for node %s than those in this directory",
			g.ClusterID(), d.Statement.Name)
	}
	if err := g.CheckSigned(); err != nil {
		if len(g.Eras()) > 0 {
			return fmt.Errorf("%w (sign with: tallyvault recover sign FILE --start START --dir DIR, or with a recovery sheet)", err)
		}
		return fmt.Errorf("%w (sign with: tallyvault genesis sign FILE --dir DIR)", err)
	}
	return nil
}

// Files returns the paths of the files that this package reads at a start. Not every node has all of them.
func (d *Dir) Files() (paths []string) {
	paths = KeyPaths(d.Path)[1:]
	for _, name := range []string{statementFile, genesisFile, eraFile, joinFile} {
		paths = append(paths, filepath.Join(d.Path, name))
	}
	return paths
}
