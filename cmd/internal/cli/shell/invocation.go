// Package shell has what all commands share: flags and their sources, key files and the genesis,
// connections to nodes, output, and the exit status. It defines no command.
package shell

import (
	"context"
	"flag"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/client"
)

// invocation is the state of one command while it runs: the files that it has read, and
// the flags that it took from the saved values.
type invocation struct {
	genesisLock sync.Mutex // reads side by side may need the genesis, a key or the money
	genesis     map[string]*genesis.Signed
	keysLock    sync.Mutex
	keys        map[string]keyfile.Signer
	passphrase  string                          // that has opened a key, or that a page has received
	forPages    bool                            // nobody watches the terminal
	tokens      map[[16]byte]*client.TokenCache // by key, so that all its clients need one signature
	saved       []string
	missing     error                        // see [MissingSaved]
	typed       []string                     // the flags on the command line
	money       atomic.Pointer[phrase.Money] // as a node answered
	id          string                       // the whole id of the first argument
	noted       map[any]bool
	preface     screen.Review
	closedPipe  atomic.Pointer[output]
	sent        string // the advice for a failure, once a command of this run counts
	// connections serve all clients of the command, and of the commands that it runs.
	connections  *client.Connections
	reads        readonce.Memory // of the checks before the next question or command
	connected    bool            // to all nodes
	proxyWarning sync.Once
	// scopes reads those of the first key with which the command has connected. It is nil before.
	scopes func() ([]string, error)
}

type invocationKey struct{}

// Begin gives a command its state. A [Nested] one gets the files, tokens and connections of the outer one.
func Begin(c *cli.Context) {
	own := &invocation{genesis: map[string]*genesis.Signed{}, keys: map[string]keyfile.Signer{}, tokens: map[[16]byte]*client.TokenCache{}, noted: map[any]bool{}}
	own.typed = typedFlags(c)
	own.connections = &client.Connections{}
	if outer, nested := c.Context.Value(invocationKey{}).(*invocation); nested {
		maps.Copy(own.genesis, outer.genesis)
		maps.Copy(own.keys, outer.keys)
		maps.Copy(own.tokens, outer.tokens)
		own.connections = outer.connections
		own.passphrase = outer.passphrase
	}
	c.Context = context.WithValue(c.Context, invocationKey{}, own)
}

// An Identity names the files with which a running command goes on.
type Identity struct {
	Genesis, Key string
	// Passphrase opens the key. If it is empty, that of the command's present key does.
	Passphrase string
}

// As returns a command like c with another --genesis and --key, which never prompts on the terminal. c does not
// change, so requests that still use it need no lock.
func As(c *cli.Context, who Identity) *cli.Context {
	flags := flag.NewFlagSet(c.Command.Name, flag.ContinueOnError)
	for name, value := range map[string]string{"genesis": who.Genesis, "key": who.Key} {
		flags.String(name, "", "")
		_ = flags.Set(name, value) // any text is valid
	}
	next := cli.NewContext(c.App, flags, c)
	next.Command = c.Command
	Begin(next)
	own := stateOf(next)
	own.typed, own.forPages = stateOf(c).typed, true
	if who.Passphrase != "" {
		own.passphrase = who.Passphrase
	}
	if IsSaved(c, "api") && !sameGenesis(next, c.String("genesis"), who.Genesis) {
		flags.Var(cli.NewStringSlice(), "api", "") // hides the nodes of the other cluster
	}
	return next
}

// Within returns a context in which a [Nested] command has c as its outer one.
func Within(ctx context.Context, c *cli.Context) context.Context {
	return context.WithValue(ctx, invocationKey{}, stateOf(c))
}

func stateOf(c *cli.Context) *invocation { return c.Context.Value(invocationKey{}).(*invocation) }

// Noted returns a set in which the steps of one command leave notes for later steps.
func Noted(c *cli.Context) map[any]bool { return stateOf(c).noted }

// ShareReads returns a context in which equal reads are made once, until [ForgetReads]. Nothing may poll in it.
func ShareReads(ctx context.Context, c *cli.Context) context.Context {
	return readonce.With(ctx, &stateOf(c).reads)
}

// ForgetReads makes later reads go to the nodes again. A question and a command that is sent both do so.
func ForgetReads(c *cli.Context) { stateOf(c).reads.Forget() }
