package shell

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// ReadGenesis returns the genesis in the file named by --genesis.
func ReadGenesis(c *cli.Context) (*genesis.Signed, error) {
	return ReadGenesisOnce(c, c.String("genesis"))
}

func ReadGenesisFile(path string) (*genesis.Signed, error) {
	data, err := limited.ReadFile(path, genesis.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the genesis: %w", err)
	}
	return ParseGenesis(path, data)
}

// ParseGenesis parses the content of a genesis file. Errors name the path.
func ParseGenesis(path string, data []byte) (*genesis.Signed, error) {
	g, err := genesis.Parse(data)
	if err != nil && e62c18a4.IsGenesis(data) {
		return nil, &OlderGenesisError{path, data}
	}
	if err != nil {
		return nil, fmt.Errorf("genesis %s: %w", path, smallfile.NameKind(err, data))
	}
	return g, nil
}

// OptionalGenesis returns nil when no genesis is named.
func OptionalGenesis(c *cli.Context) (*genesis.Signed, error) {
	if !c.IsSet("genesis") {
		return nil, nil
	}
	return ReadGenesis(c)
}

// NeededGenesis is for commands that need --genesis only to convert a duration.
func NeededGenesis(c *cli.Context) (*genesis.Genesis, error) {
	if err := RequireFlags(c, "genesis"); err != nil {
		return nil, err
	}
	g, err := ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	return &g.Genesis, nil
}

// OlderGenesisError reports a genesis of release e62c18a4. The commands that verify go on with its text.
type OlderGenesisError struct {
	path string
	File []byte
}

func (e *OlderGenesisError) Error() string { return e.Unwrap().Error() }
func (e *OlderGenesisError) Unwrap() error { return &e62c18a4.DataError{Name: e.path} }

// ReadGenesisOnce returns the genesis in a file. A command reads and parses each file once,
// so it cannot check one genesis and use another.
func ReadGenesisOnce(c *cli.Context, path string) (*genesis.Signed, error) {
	state := stateOf(c)
	state.genesisLock.Lock()
	defer state.genesisLock.Unlock()
	known := state.genesis
	if known[path] == nil {
		g, err := ReadGenesisFile(path)
		if err != nil {
			return nil, err
		}
		known[path] = g
	}
	return known[path], nil
}

// sameGenesis reports whether two files have the genesis of one cluster.
func sameGenesis(c *cli.Context, path, otherPath string) bool {
	one, err := ReadGenesisOnce(c, path)
	if err != nil {
		return false
	}
	other, err := ReadGenesisOnce(c, otherPath)
	return err == nil && one.Hash == other.Hash
}
