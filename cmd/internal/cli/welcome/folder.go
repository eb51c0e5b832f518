package welcome

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/limited"
)

const (
	keyEnding  = ".key"
	jsonEnding = ".json"
)

// stemOf returns the name for the copy of a key, whose file does not state its owner.
func stemOf(key keyfile.Signer) string { return fmt.Sprintf("key-%.4x", key.ID()) }

// place returns a path in the folder of a cluster: that of a file with this content, or else a free one.
// A name is free if neither a key nor a public key file has it.
func place(g *genesis.Signed, stem, ending string, content []byte) (path string, stored bool, err error) {
	dir, err := settings.MakeClusterDir(g.Hash)
	if err != nil {
		return "", false, shell.OwnerAdvice("creating the folder for your key", err)
	}
	base := filepath.Join(dir, stem)
	for number := 2; exists(base+keyEnding) || exists(base+jsonEnding); number++ {
		there, err := limited.ReadFile(base+ending, genesis.MaxFile)
		if err == nil && content != nil && bytes.Equal(there, content) {
			return base + ending, true, nil
		}
		base = filepath.Join(dir, fmt.Sprintf("%s-%d", stem, number))
	}
	return base + ending, false, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// store writes a private file into the folder of a cluster, unless it is there already.
func store(g *genesis.Signed, stem, ending string, content []byte) (string, error) {
	path, stored, err := place(g, stem, ending, content)
	if err != nil || stored {
		return path, err
	}
	return path, keyfile.WriteSheet(path, string(content))
}

// storedFiles lists the files with an ending in the folder of a cluster.
func storedFiles(g *genesis.Signed, ending string) (paths []string) {
	dir, err := settings.ClusterDir(g.Hash)
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(dir) // a person who has only run "tallyvault use" has no folder
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ending {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths
}

// storedKeys lists the keys in the folder of a cluster, and its saved key, which may lie elsewhere.
func storedKeys(g *genesis.Signed) []string {
	paths := storedFiles(g, keyEnding)
	saved, err := settings.ReadSaved()
	if err != nil || saved.GenesisHash != hex.EncodeToString(g.Hash[:]) {
		return paths
	}
	if exists(saved.Key) && !slices.Contains(paths, saved.Key) {
		paths = append(paths, saved.Key)
	}
	return paths
}

// publicFile returns the file with which the admins of this cluster can register the open key, or nil.
func (s state) publicFile() *publickey.File {
	if s.step != stepRegister {
		return nil
	}
	fits := func(f publickey.File) bool { return f.PublicKey == s.key.Key.Key && f.For(s.genesis.Cluster) == nil }
	if beside, err := keys.PublicFileOf(s.keyPath); err == nil && fits(beside) {
		return &beside
	}
	for _, path := range storedFiles(s.genesis, jsonEnding) {
		if public, err := publickey.ReadFile(path); err == nil && fits(public) {
			return &public
		}
	}
	return nil
}
