package settings

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallyvault/tallyvault/internal/statedir"
)

// stateVariable is set by systemd to the directories in which a service may write, separated by colons.
const stateVariable = "STATE_DIRECTORY"

// ChainFile returns the file in which the program remembers the changes of a cluster's committee, or "" if it has no
// place for one.
func ChainFile(genesisHash [32]byte) string {
	return StatePath(filepath.Join(statedir.Chains, hex.EncodeToString(genesisHash[:])+".chain"))
}

// StatePath returns the path of a file or folder that the program keeps between runs, or "" if it has no place for one.
// It lies in a service's state directory, and otherwise beside the saved values.
func StatePath(name string) string {
	if state, _, _ := strings.Cut(os.Getenv(stateVariable), ":"); state != "" && os.Getenv(DirVariable) == "" {
		return filepath.Join(state, name)
	}
	saved, err := SavedFile()
	if err != nil || checkHome(saved) != nil {
		return ""
	}
	return filepath.Join(filepath.Dir(saved), name)
}
