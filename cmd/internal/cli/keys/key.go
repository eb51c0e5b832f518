// Package keys has the nouns key and token, and those of the parties that hold keys: provider, payer,
// admin and auditor.
package keys

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/envelope"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:        "key",
		Usage:       "create, replace, revoke and list signing keys",
		Description: "Every person or device that acts in a cluster is a principal: a provider, payer, oracle,\nadmin or auditor. It signs with an Ed25519 key. The private key file stays with its owner.\nThe public key file goes to the others; it contains a proof that its owner has the key.",
		Subcommands: []*cli.Command{keyNewCommand(), keyShowCommand(), keyListCommand(), keyRotateCommand(), keyRevokeCommand(), keyRegisterCommand(), keyProveCommand(), keySetPassphraseCommand()},
	}
}

func clusterIDFlags() []cli.Flag {
	return []cli.Flag{
		shell.GenesisFlag(" that the key is for, if the cluster exists already"),
		&cli.StringFlag{Name: "cluster", Usage: "`ID` of the cluster, 32 hex digits; instead of --genesis"},
	}
}

// clusterOf returns the cluster id of --genesis or --cluster, else zeros.
func clusterOf(c *cli.Context) (cluster [16]byte, err error) {
	switch {
	case c.IsSet("genesis") && c.IsSet("cluster"):
		return cluster, shell.Usage("--genesis and --cluster both name the cluster: pass only one")
	case c.IsSet("genesis"):
		g, err := shell.ReadGenesis(c)
		if err != nil {
			return cluster, err
		}
		return g.Cluster, nil
	case c.IsSet("cluster"):
		if err := envelope.ParseHex(cluster[:], c.String("cluster")); err != nil {
			return cluster, shell.Usage("--cluster: %v", err)
		}
	}
	return cluster, nil
}

func keyShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show the owner and ID of a key file, never the private key",
		ArgsUsage: "FILE",
		Description: `Checks a private or a public key file and shows its key ID.

   tallyvault key show alice.key
   tallyvault key show alice.json`,
		Flags:  []cli.Flag{shell.JSONFlag(), shell.PassphraseFlag()},
		Action: keyShow,
	}
}

func keyShow(c *cli.Context) error {
	k, err := shell.DescribeKey(c, c.Args().First())
	if err != nil {
		return err
	}
	text := fmt.Sprintf("key id      %s\npublic key  %s\nkind        %s\n", k.KeyID, k.PublicKey, k.Kind)
	if k.Principal != "" {
		text += fmt.Sprintf("principal   %s (%s)\nproof for   %s\n", k.Principal, k.Role, provenFor(k.Cluster))
	}
	return shell.Print(c, k, text)
}

func provenFor(cluster string) string {
	if strings.Trim(cluster, "0") == "" {
		return "a new genesis"
	}
	return "cluster " + cluster
}

func keyProveCommand() *cli.Command {
	return &cli.Command{
		Name:      "prove",
		Usage:     "create the public key file of a key for another cluster",
		ArgsUsage: "FILE",
		Description: `A public key file is valid for one cluster, or for a new genesis. This writes another
one with the same name, role and key for the cluster that you name.

   tallyvault key prove pv-1.json --key pv-1.key --genesis genesis.json --out pv-1-north.json`,
		Flags:  append([]cli.Flag{shell.KeyFlag("the principal"), shell.OutFlag("the new public key file"), shell.PassphraseFlag(), shell.TypedJSONFlag()}, clusterIDFlags()...),
		Before: shell.Needs("key"),
		Action: keyProve,
	}
}

func keyProve(c *cli.Context) error {
	old, err := publickey.ReadFile(c.Args().First())
	if err != nil {
		return err
	}
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	key, err := shell.ReadKey(c, c.String("key"))
	if err != nil {
		return err
	}
	if key.Key.Key != old.PublicKey {
		return fmt.Errorf("%s is not the private key of %s, which has the ID %s", c.String("key"), c.Args().First(), old.KeyID())
	}
	if err := probeForRole(c, key, old); err != nil {
		return err
	}
	s, err := publickey.NewNamed(key, cluster, old.Principal, old.Role, old.DisplayName)
	if err != nil {
		return err
	}
	if err := shell.WriteOutput(c, s.Format()); err != nil || !c.Bool("json") || !shell.WritesFile(c) {
		return err // without --out, the public key file is the JSON result
	}
	proven := newKeyOf(s, c.String("out"))
	proven.KeyFile = c.String("key")
	return shell.PrintJSON(c, proven)
}
