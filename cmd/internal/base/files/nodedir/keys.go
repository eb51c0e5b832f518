package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// lostKey is the next step for a key file that is missing or corrupt.
const lostKey = "restore the file from a copy; a node without its keys must be replaced, see runbooks/replace-node.md"

// KeyPaths returns the directory of a node's keys, and then their files.
func KeyPaths(dir string) []string {
	keys := filepath.Join(dir, keysDir)
	return []string{keys, filepath.Join(keys, nodeKey), filepath.Join(keys, cosignerKey), filepath.Join(keys, sealingKey)}
}

// APIKeyPath returns the file with the key of the self-signed certificate, which package transport creates.
func APIKeyPath(dir string) string { return filepath.Join(dir, "api.key") }

// readerOf returns the user who must be able to read a node's keys: the caller, or under sudo the node's user.
func readerOf(dir string) private.Reader {
	if os.Geteuid() == 0 {
		if user, err := access.OfNode(dir); err == nil {
			return user.Reader()
		}
	}
	return private.Process()
}

// A keyOpener opens the key files of one node, which normally share a passphrase.
type keyOpener struct {
	reader private.Reader
	dryRun bool
	// askFirst returns the passphrase of the node key, and askLater that of another key which the last one does not open.
	askFirst, askLater func(prompt string) (string, error)
	last               string
}

// readKeys reads the three keys, and checks that they match the node file.
func (d *Dir) readKeys(o keyOpener) error {
	// A container platform adds group rights to all files of a volume at each start, as Kubernetes does with fsGroup.
	for _, path := range append(KeyPaths(d.Path), APIKeyPath(d.Path)) {
		if !o.dryRun && o.reader.RemoveGroupRights(path) {
			d.Restricted = append(d.Restricted, path)
		}
	}
	keys := []nodeKeyFile{
		{name: nodeKey, kind: keyfile.Ed25519, public: d.Statement.NodeKey, into: &d.Node, ask: o.askFirst},
		{name: cosignerKey, kind: keyfile.Ed25519, public: d.Statement.CosignerKey, into: &d.Cosigner, ask: o.askLater},
		{name: sealingKey, kind: keyfile.X25519, public: d.Statement.SealingKey, into: &d.Sealing, ask: o.askLater},
	}
	// Encrypted keys are opened last, so that a caller without a passphrase still learns of a missing file,
	// or of a wrong one that is not encrypted.
	var encrypted []nodeKeyFile
	for _, k := range keys {
		var err error
		if k.content, err = o.read(filepath.Join(d.Path, keysDir, k.name)); err != nil {
			return fmt.Errorf("reading the key file: %w", err)
		}
		if keytext.Encrypted(k.content) {
			encrypted = append(encrypted, k)
		} else if err := d.openKey(&o, k); err != nil {
			return err
		}
	}
	d.Unencrypted = len(encrypted) < len(keys)
	for _, k := range encrypted {
		if err := d.openKey(&o, k); err != nil {
			return err
		}
	}
	return nil
}

// A nodeKeyFile is one of a node's key files, with what the node file says about its key.
type nodeKeyFile struct {
	name    string
	kind    keyfile.Kind
	public  [32]byte
	into    *keyfile.Key
	ask     func(prompt string) (string, error)
	content []byte
}

// openKey decodes a key, and stores it if it matches the node file.
func (d *Dir) openKey(o *keyOpener, k nodeKeyFile) error {
	file := filepath.Join(d.Path, keysDir, k.name)
	key, err := o.parse(file, k.content, k.ask)
	if err != nil {
		return err
	}
	if key.Kind != k.kind || key.Public != k.public {
		return fmt.Errorf("%s does not match %s: the files of two nodes are mixed, or one is corrupt (%s)", file, filepath.Join(d.Path, statementFile), lostKey)
	}
	*k.into = key
	return nil
}

// read returns the content of a key file that the rule for secret files accepts.
func (o *keyOpener) read(path string) ([]byte, error) {
	content, err := keytext.Read(path, false)
	if errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w (%s)", err, lostKey)
	}
	others, err := o.reader.SecretAt(path)
	if err != nil {
		return nil, err
	}
	if o.dryRun && others.Removable { // a real start would have removed the rights
		return content, nil
	}
	return content, others.Refusal(path, keytext.Encrypted(content))
}

// parse decodes a key file. It tries the last passphrase before it calls ask, so that a person types it only once.
func (o *keyOpener) parse(path string, content []byte, ask func(prompt string) (string, error)) (keyfile.Key, error) {
	if o.last != "" {
		if key, err := keyfile.Parse(path, content, func(string) (string, error) { return o.last, nil }); err == nil {
			return key, nil
		}
	}
	var unanswered error
	key, err := keyfile.Parse(path, content, func(prompt string) (string, error) {
		if unanswered = errors.New("there is none"); ask != nil {
			o.last, unanswered = ask(prompt)
		}
		return o.last, unanswered
	})
	switch {
	case err == nil, unanswered != nil, OtherRelease(err):
		return key, err
	case errors.Is(err, keyfile.ErrPassphrase):
		return key, fmt.Errorf("%w (if \"tallyvault key set-passphrase\" was interrupted, run it again)", err)
	}
	return key, fmt.Errorf("%w (%s)", err, lostKey)
}

// SetPassphrase encrypts the keys of a node with the passphrase from next. A running node is not affected, because it
// reads these files only at its start and never writes them.
//
// The node key is replaced last. So after a crash, old still opens that key, and each other key has the old or the new
// passphrase; the same call then completes the change.
func SetPassphrase(path string, old func(prompt string) (string, error), next func() (string, error)) error {
	next = sync.OnceValues(next)
	d, err := open(path, keyOpener{
		reader: readerOf(path), dryRun: true, // the files keep their permissions
		askFirst: old, askLater: func(string) (string, error) { return next() },
	})
	if err != nil {
		return err
	}
	keys := filepath.Join(path, keysDir)
	return keyfile.Rewrite(next,
		keyfile.Opened{Path: filepath.Join(keys, nodeKey), Key: d.Node},
		keyfile.Opened{Path: filepath.Join(keys, cosignerKey), Key: d.Cosigner},
		keyfile.Opened{Path: filepath.Join(keys, sealingKey), Key: d.Sealing})
}
