package shell

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
)

// OpenNode opens a node's directory for a command that a person runs, and warns of keys that its group could use.
func OpenNode(c *cli.Context, path string) (*nodedir.Dir, error) {
	dir, err := nodedir.Open(path, Passphrases(c).Ask)
	if err != nil {
		return nil, err
	}
	for _, file := range dir.Restricted {
		WarnOfInput(c, "the group had permissions for %s, which are now removed. If it has other members, they may know the node's keys", file)
	}
	return dir, nil
}
