// Package shell has what all commands share: flags and their sources, key files and the genesis,
// connections to nodes, output, and the exit status. It defines no command.
package shell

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
	id      string        // the whole id of the first argument
	noted   map[any]bool
}

type invocationKey struct{}

// Begin gives a command its state.
func Begin(c *cli.Context) {
	c.Context = context.WithValue(c.Context, invocationKey{}, &invocation{
		genesis: map[string]*genesis.Signed{}, keys: map[string]keyfile.Key{}, noted: map[any]bool{},
	})
}

func stateOf(c *cli.Context) *invocation { return c.Context.Value(invocationKey{}).(*invocation) }

// Noted returns a set in which the steps of one command leave notes for later steps.
func Noted(c *cli.Context) map[any]bool { return stateOf(c).noted }
