package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// invocation is the state of one command while it runs: the files that it has read, and
// the flags that it took from the saved values.
type invocation struct {
	genesis map[string]*genesis.Signed
	keys    map[string]keyfile.Key
	saved   []string
	money   *phrase.Money // as a node answered
}

type invocationKey struct{}

// begin gives a command its state.
func begin(c *cli.Context) {
	c.Context = context.WithValue(c.Context, invocationKey{}, &invocation{
		genesis: map[string]*genesis.Signed{}, keys: map[string]keyfile.Key{},
	})
}

func stateOf(c *cli.Context) *invocation { return c.Context.Value(invocationKey{}).(*invocation) }

// readGenesisOnce returns the genesis in a file. A command reads and parses each file once,
// so it cannot check one genesis and use another.
func readGenesisOnce(c *cli.Context, path string) (*genesis.Signed, error) {
	known := stateOf(c).genesis
	if known[path] == nil {
		g, err := readGenesisFile(path)
		if err != nil {
			return nil, err
		}
		known[path] = g
	}
	return known[path], nil
}

// readKey opens a signing key. A command reads each file once and therefore
// asks for each passphrase once.
func readKey(c *cli.Context, path string) (keyfile.Key, error) {
	known := stateOf(c).keys
	if key, ok := known[path]; ok {
		return key, nil
	}
	key, err := keyfile.Read(path, passphrases(c).Ask)
	if err != nil {
		return key, err
	}
	if err := canSign(path, key); err != nil {
		return key, err
	}
	known[path] = key
	return key, nil
}
