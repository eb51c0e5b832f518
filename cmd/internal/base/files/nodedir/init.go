package nodedir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/internal/statedir"
)

// Names in a node's directory.
const (
	keysDir       = "keys"
	nodeKey       = "node.key"
	cosignerKey   = "cosigner.key"
	sealingKey    = "sealing.key"
	statementFile = "node.json"
	genesisFile   = "genesis.json"
	eraFile       = "era.json"
	joinFile      = "join.json"
	clusterFile   = "cluster.json"
	journalDir    = "journal"
	maxStatement  = 64 << 10
)

// NodeAddresses are the name and the addresses that an operator chooses for a node.
type NodeAddresses struct {
	Name        string
	DisplayName string // may be empty
	PeerAddress string // host:port at which the other nodes reach it
	APIAddress  string // https URL of its API
}

// Init creates the keys and the signed node file in dir, and dir itself if it does not exist.
// The passphrase encrypts the keys unless it is empty. Init also returns the recovery key, which
// no file contains: the caller gives it to the operator, for paper.
func Init(dir string, addresses NodeAddresses, passphrase string, random io.Reader) (genesis.Node, keyfile.Key, error) {
	return InitSaving(dir, addresses, passphrase, random, func(keyfile.Key) error { return nil })
}

// InitSaving is [Init] for a caller that saves the recovery key. It calls save before it writes
// any file, so that neither an error nor a crash leaves a node whose recovery key is lost.
func InitSaving(dir string, addresses NodeAddresses, passphrase string, random io.Reader, save func(recovery keyfile.Key) error) (n genesis.Node, recovery keyfile.Key, err error) {
	var keys [4]keyfile.Key
	for i, kind := range []keyfile.Kind{keyfile.Ed25519, keyfile.Ed25519, keyfile.X25519, keyfile.Ed25519} {
		if keys[i], err = keyfile.Generate(kind, random); err != nil {
			return n, recovery, err
		}
	}
	n = genesis.Node{
		Name: addresses.Name, DisplayName: addresses.DisplayName, PeerAddress: addresses.PeerAddress, APIAddress: addresses.APIAddress,
		NodeKey: keys[0].Public, CosignerKey: keys[1].Public, SealingKey: keys[2].Public, RecoveryKey: keys[3].Public,
	}
	// SignNode also checks the name and addresses. After an error there, no files remain.
	signed, err := genesis.SignNode(n, keys[0].Ed25519(), keys[1].Ed25519())
	if err != nil {
		return genesis.Node{}, recovery, err
	}
	if err := prepare(dir); err != nil {
		return genesis.Node{}, recovery, err
	}
	if err := save(keys[3]); err != nil {
		return genesis.Node{}, recovery, err
	}
	for i, name := range []string{nodeKey, cosignerKey, sealingKey} {
		if err := keyfile.Write(filepath.Join(dir, keysDir, name), keys[i], passphrase); err != nil {
			return genesis.Node{}, recovery, err
		}
	}
	if err := format.StampDir(dir, durable.Private); err != nil {
		return genesis.Node{}, recovery, err
	}
	// The node file comes last: if it exists, the keys are complete.
	path := filepath.Join(dir, statementFile)
	if err := smallfile.Replace(path, bytes.NewReader(append(signed.JSON(), '\n')), 0o644); err != nil {
		return genesis.Node{}, recovery, fmt.Errorf("writing the node file: %w", err)
	}
	return n, keys[3], nil
}

// Exists reports whether dir has the node file that [Init] writes last. It returns an error if
// the node file is missing beside other files: those of an interrupted Init, or of something else.
func Exists(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("checking the node's directory: %w", err)
	}
	other := ""
	for _, entry := range entries {
		if entry.Name() == statementFile {
			return true, nil
		}
		if other == "" && !inUnusedDir(dir, entry.Name()) {
			other = entry.Name()
		}
	}
	if other != "" {
		return false, fmt.Errorf("%s is neither empty nor a complete node: it has %s, but no %s "+
			"(if a genesis names this node, restore %[3]s from another operator's copy; otherwise use an empty directory)", dir, other, statementFile)
	}
	return false, nil
}

// inUnusedDir reports whether an entry of dir is incidental, or left by an Init that wrote no file.
func inUnusedDir(dir, name string) bool {
	if name == keysDir {
		keys, err := os.ReadDir(filepath.Join(dir, keysDir))
		return err == nil && len(keys) == 0
	}
	return statedir.IsIncidental(name)
}

// prepare creates the directories. It rejects a directory that already contains a node.
func prepare(dir string) error {
	if err := CheckVersions(dir); err != nil {
		return err
	}
	for _, name := range []string{statementFile, filepath.Join(keysDir, nodeKey), genesisFile, clusterFile} {
		_, err := os.Lstat(filepath.Join(dir, name))
		if err == nil {
			return fmt.Errorf("%s already holds a node (%s): choose another directory", dir, name)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("checking the node's directory: %w", err)
		}
	}
	for _, path := range []string{dir, filepath.Join(dir, keysDir)} {
		if err := private.MkdirAll(path); err != nil {
			return fmt.Errorf("creating the node's directory: %w", err)
		}
	}
	return nil
}
