package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	migratecmd "github.com/tallyvault/tallyvault/cmd/internal/cli/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func genesisSignCommand() *cli.Command {
	return &cli.Command{
		Name:      "sign",
		Usage:     "review a genesis and sign it with your node's key",
		ArgsUsage: "FILE",
		Description: `Shows a summary of the genesis, asks for confirmation, and adds your node's signature to FILE.
Compare the short hash with the other operators before you sign.

   tallyvault genesis sign genesis.json --dir /var/lib/tallyvault

Operators can sign copies at the same time and combine them with genesis merge.`,
		Flags: []cli.Flag{
			serve.DirFlag(), &cli.StringFlag{Name: "key", Usage: "private key `FILE` of the node, instead of --dir"}, shell.YesFlag(), shell.PassphraseFlag(),
			shell.OutFlag("the signed genesis"), shell.TypedJSONFlag(),
		},
		Before: shell.NeedsAnd(checkDirOrKey),
		Action: genesisSign,
	}
}

func genesisSign(c *cli.Context) error {
	key, err := nodeSigningKey(c)
	if err != nil {
		return err
	}
	path := c.Args().First()
	s, err := shell.ReadGenesisFile(path)
	if err != nil {
		return err
	}
	if err := founding.CheckRules(s); err != nil {
		return err
	}
	signed, err := founding.Sign(s, key.Ed25519())
	if errors.Is(err, founding.ErrSigned) {
		shell.PrintMessage(c, "Nothing to do: %v.\n", err)
		return shell.PrintIfJSON(c, genesisFileOf(path, s))
	}
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "%s%s\n", s.Summary(), founding.Advice(s))
	if id := migrate.IDIn(s); id != "" {
		shell.PrintMessage(c, "This genesis takes over the balances of the migration %s. %s\n\n", id, migratecmd.CheckOwnOldNode)
	}
	if err := shell.Confirm(c, fmt.Sprintf("Do the others have the short hash %s too, and do you agree with everything above?", s.ShortHash())); err != nil {
		return err
	}
	err = saveSigned(c, path, signed)
	if err == nil {
		i, _ := s.NodeIndex(key.Public)
		shell.PrintMessage(c, "Signed by %s; still missing: %s.\n", s.Nodes[i].Name, listOrNone(signed.MissingSigners()))
		if len(signed.MissingSigners()) == 0 {
			shell.PrintMessage(c, "%s", founding.LastSteps(s))
		}
	}
	return err
}

// saveSigned writes a signed genesis to --out, or else over the file from which it was read.
func saveSigned(c *cli.Context, path string, signed *genesis.Signed) error {
	if c.IsSet("out") {
		return writeDocument(c, signed.Envelope.JSON(), genesisFileOf(c.String("out"), signed))
	}
	if err := smallfile.Replace(path, bytes.NewReader(append(signed.Envelope.JSON(), '\n')), 0o644); err != nil {
		return err
	}
	return shell.PrintIfJSON(c, genesisFileOf(path, signed))
}

func listOrNone(names []string) string { return cmp.Or(strings.Join(names, ", "), "nobody") }

func checkDirOrKey(c *cli.Context) error {
	if c.IsSet("dir") == c.IsSet("key") {
		return shell.Usage("pass --dir (the node's directory) or --key (its node key), but not both")
	}
	return nil
}

// nodeSigningKey returns the node key in --dir, or the one in --key.
func nodeSigningKey(c *cli.Context) (keyfile.Key, error) {
	if c.IsSet("key") {
		key, err := keyfile.Read(c.String("key"), shell.Passphrases(c).Ask)
		if err == nil && key.Kind != keyfile.Ed25519 {
			err = fmt.Errorf("%s holds a key of kind %s, which cannot sign", c.String("key"), key.Kind)
		}
		return key, err
	}
	return nodeKey(c)
}

// nodeKey returns the key of the node in --dir.
func nodeKey(c *cli.Context) (keyfile.Key, error) {
	dir, err := shell.OpenNode(c, c.String("dir"))
	if err != nil {
		return keyfile.Key{}, err
	}
	return dir.Node, nil
}

func genesisMergeCommand() *cli.Command {
	return &cli.Command{
		Name:      "merge",
		Usage:     "combine the signatures of several copies of a genesis",
		ArgsUsage: "FILE...",
		Description: `All files must contain the same genesis, and every signature must be valid.

   tallyvault genesis merge a.json b.json c.json --out genesis.json`,
		Flags:  []cli.Flag{shell.OutFlag("the merged genesis"), shell.TypedJSONFlag()},
		Action: genesisMerge,
	}
}

func genesisMerge(c *cli.Context) error {
	paths := c.Args().Slice()
	var copies []*genesis.Signed
	for _, path := range paths {
		s, err := shell.ReadGenesisFile(path)
		if err != nil {
			return err
		}
		copies = append(copies, s)
	}
	merged, part, err := founding.Merge(copies...)
	if err != nil {
		return fmt.Errorf("%s: %w", paths[part], err)
	}
	shell.PrintMessage(c, "Merged genesis %s; still missing: %s.\n", merged.ShortHash(), listOrNone(merged.MissingSigners()))
	if len(merged.MissingSigners()) == 0 {
		shell.PrintMessage(c, "%s", founding.LastSteps(merged))
	}
	return writeDocument(c, merged.Envelope.JSON(), genesisFileOf(c.String("out"), merged))
}
