package settings

import (
	"encoding/hex"
	"path/filepath"

	"github.com/tallyvault/tallyvault/internal/private"
)

// ClusterName returns the short hash of a genesis.
func ClusterName(genesisHash [32]byte) string { return hex.EncodeToString(genesisHash[:8]) }

// ClusterDir returns the directory for the genesis and the keys that a person has chosen in the browser. It lies
// beside the saved values, and has the short hash of the genesis as its name.
func ClusterDir(genesisHash [32]byte) (string, error) {
	saved, err := SavedFile()
	if err != nil {
		return "", err
	}
	return filepath.Join(filepath.Dir(saved), "clusters", ClusterName(genesisHash)), nil
}

// MakeClusterDir creates the [ClusterDir] for its owner only, unless it exists.
func MakeClusterDir(genesisHash [32]byte) (string, error) {
	dir, err := ClusterDir(genesisHash)
	if err != nil {
		return "", err
	}
	if err := checkHome(dir); err != nil {
		return "", err
	}
	return dir, private.MkdirAll(dir)
}
