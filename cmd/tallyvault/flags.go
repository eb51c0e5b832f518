package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/client"
)

// These flags are shared, so that each has the same meaning in every command.

func jsonFlag() cli.Flag {
	return &cli.BoolFlag{Name: "json", Usage: "print JSON instead of text"}
}

func yesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Usage: "sign without asking (on the command line only)"}
}

func outFlag(content string) cli.Flag {
	return &cli.StringFlag{Name: "out", Usage: "write " + content + " to `FILE`"}
}

func genesisFlag(purpose string) cli.Flag {
	return &cli.StringFlag{Name: "genesis", Usage: "genesis `FILE` of the cluster" + purpose}
}

func keyFlag(owner string) cli.Flag {
	return &cli.StringFlag{Name: "key", Usage: "private key `FILE` of " + owner}
}

// readerKeyFlag is the key flag of commands that only read from the cluster.
func readerKeyFlag() cli.Flag {
	return &cli.StringFlag{Name: "key", Usage: "your private key `FILE` (not needed if the genesis makes all records public)"}
}

func passphraseFlag() cli.Flag {
	return &cli.StringFlag{Name: "passphrase-file", Usage: "`FILE` with the passphrase of your encrypted keys in its first line (default: $" + keyfile.PassphraseEnv + ", else you are asked)"}
}

// clusterFlags select the cluster and its nodes.
func clusterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "api", Usage: "`URL` of a node's API, repeatable (default: all nodes in the genesis)"},
		genesisFlag(", to verify the nodes' certificates (default: the certificate authorities of this system)"),
		&cli.DurationFlag{Name: "timeout", Value: time.Minute, Usage: "give up after this time"},
		passphraseFlag(),
	}
}

// dial returns a client for the cluster that clusterFlags select. key may be nil.
func dial(c *cli.Context, key *keyfile.Key) (*client.Client, error) {
	return dialURLs(c, c.StringSlice("api"), key)
}

// dialURLs returns a client for these nodes of the cluster. Without URLs it uses all nodes.
func dialURLs(c *cli.Context, urls []string, key *keyfile.Key) (*client.Client, error) {
	return dialWith(c, client.Config{URLs: urls}, key)
}

func dialWith(c *cli.Context, config client.Config, key *keyfile.Key) (*client.Client, error) {
	urls := config.URLs
	if c.IsSet("genesis") {
		g, err := readGenesis(c)
		if err != nil {
			return nil, err
		}
		if err := g.CheckSigned(); err != nil {
			return nil, err
		}
		config.Genesis = g
		if len(urls) == 0 {
			config.URLs = apiAddresses(g)
		}
	}
	if len(config.URLs) == 0 {
		return nil, errNoNode()
	}
	if key != nil {
		if config.Genesis == nil {
			return nil, usage("--genesis must be given with --key: a request is signed for one cluster")
		}
		config.Key = key.Ed25519()
	}
	api, err := client.Dial(config)
	if err != nil {
		return nil, usage("%v", err)
	}
	return api, nil
}

// trustsOneNode reports whether --api names a single node, so that no other node confirms its answers.
func trustsOneNode(c *cli.Context) bool { return c.IsSet("api") && len(c.StringSlice("api")) == 1 }

func errNoNode() error {
	return usage(`no node to talk to: give --genesis FILE or --api URL, or save them once with "tallyvault use"`)
}

// apiAddresses returns the API URLs of all nodes in a genesis.
func apiAddresses(g *genesis.Signed) []string {
	var urls []string
	for _, n := range g.Nodes {
		urls = append(urls, n.APIAddress)
	}
	return urls
}

// firstKey returns the first file named by --key, or "".
func firstKey(c *cli.Context) string {
	if !c.IsSet("key") {
		return ""
	}
	if list := c.StringSlice("key"); len(list) > 0 {
		return list[0]
	}
	return c.String("key")
}

// connect returns a client that signs its requests with the first --key, if there is one, and a
// context that ends after --timeout. The caller must call done.
func connect(c *cli.Context) (ctx context.Context, api *client.Client, done func(), err error) {
	return connectTo(c, c.StringSlice("api"))
}

func connectTo(c *cli.Context, urls []string) (ctx context.Context, api *client.Client, done func(), err error) {
	if api, err = dialReader(c, client.Config{URLs: urls, Stuck: whenStuck(c, urls)}); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	return ctx, api, func() { cancel(); api.Close() }, nil
}

// dialReader returns a client with the key in --key, or the saved one.
func dialReader(c *cli.Context, config client.Config) (*client.Client, error) {
	path := readingKey(c)
	if path == "" {
		return dialWith(c, config, nil)
	}
	key, err := readKey(c, path)
	if err != nil {
		return nil, err
	}
	return dialWith(c, config, &key)
}

// readGenesis returns the genesis in the file named by --genesis.
func readGenesis(c *cli.Context) (*genesis.Signed, error) {
	return readGenesisOnce(c, c.String("genesis"))
}

func readGenesisFile(path string) (*genesis.Signed, error) {
	data, err := smallfile.Read(path, genesis.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the genesis: %w", err)
	}
	g, err := genesis.Parse(data)
	if err != nil && e62c18a4.IsGenesis(data) {
		return nil, &olderGenesisError{path, data}
	}
	if err != nil {
		return nil, fmt.Errorf("genesis %s: %w", path, smallfile.NameKind(err, data))
	}
	return g, nil
}

// optionalGenesis returns nil when no genesis is named.
func optionalGenesis(c *cli.Context) (*genesis.Signed, error) {
	if !c.IsSet("genesis") {
		return nil, nil
	}
	return readGenesis(c)
}

func passphrases(c *cli.Context) keyfile.Passphrases {
	return keyfile.Passphrases{File: c.String("passphrase-file")}
}

// signingKey opens the key named by --key for a command that signs with it. It names the
// file when the person did not.
func signingKey(c *cli.Context) (keyfile.Key, error) {
	path := firstKey(c)
	key, err := readKey(c, path)
	if err == nil && isSaved(c, "key") {
		printMessage(c, "Signing with %s (saved by \"tallyvault use\").\n", path)
	}
	return key, err
}

func canSign(path string, key keyfile.Key) error {
	if key.Kind != keyfile.Ed25519 {
		return fmt.Errorf("%s holds a key of kind %s, which cannot sign", path, key.Kind)
	}
	return nil
}

var errDeclined = errors.New("not signed")

// confirm asks the person to type yes. If the command itself was read from standard input,
// it asks on the terminal.
func confirm(c *cli.Context, question string) error {
	if c.Bool("yes") {
		return nil
	}
	in := c.App.Reader
	if slices.Contains(c.Args().Slice(), "-") {
		terminal, err := os.Open("/dev/tty")
		if err != nil {
			return withAdvice(fmt.Errorf("there is no terminal to ask for confirmation: %w", err), "Read the command from a file, or check it and add --yes.")
		}
		defer terminal.Close() // nothing is written to it
		in = terminal
	}
	printMessage(c, "%s [yes/no] ", question)
	// A read from a terminal cannot be cancelled. After a signal, this goroutine stays
	// blocked until the process ends, which follows at once.
	answer := make(chan string, 1)
	go func() {
		line, err := bufio.NewReader(io.LimitReader(in, 100)).ReadString('\n')
		if err != nil && line == "" {
			line = "nothing"
		}
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-c.Context.Done():
		return c.Context.Err()
	case said := <-answer:
		if said == "yes" || said == "y" {
			return nil
		}
		return fmt.Errorf("%w: the answer was %q, not yes (--yes signs without asking)", errDeclined, said)
	}
}
