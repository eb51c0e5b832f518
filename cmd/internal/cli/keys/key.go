// Package keys has the nouns key and token, and those of the parties that hold keys: provider, payer,
// admin and auditor.
package keys

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/files/publickey"
	"github.com/tallyvault/tallyvault/fsm/envelope"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:        "key",
		Usage:       "create, replace, revoke and list signing keys",
		Description: "Every person or device that acts in a cluster is a principal: a provider, payer, oracle,\nadmin or auditor. It signs with an Ed25519 key. The private key file stays with its owner.\nThe public key file goes to the others; it contains a proof that its owner has the key.",
		Subcommands: []*cli.Command{keyNewCommand(), keyShowCommand(), keyListCommand(), keyRotateCommand(), keyRevokeCommand(), keyRegisterCommand(), keyProveCommand()},
	}
}

func clusterIDFlags() []cli.Flag {
	return []cli.Flag{
		shell.GenesisFlag(" that the key is for, if the cluster exists already"),
		&cli.StringFlag{Name: "cluster", Usage: "`ID` of the cluster, 32 hex digits; instead of --genesis"},
	}
}

func keyNewCommand() *cli.Command {
	return &cli.Command{
		Name:  "new",
		Usage: "create a key pair: a private and a public key file",
		Description: `Writes the private key to FILE, readable only by you, and the public key to the same
name with the ending .json. Existing files are not overwritten. Send the public key file
to the person who creates the genesis or registers you, and keep the private one.

For a cluster that has no genesis yet:

   tallyvault key new --principal alice --role admin --out alice.key

For an existing cluster, name its genesis:

   tallyvault key new --principal pv-1 --role provider --genesis genesis.json --out pv-1.key

With --paper it also prints a second key, which is saved nowhere. Copy it by hand or print
it, and keep it in another place. The public key file contains the public half of both, so
the genesis registers both. The second key replaces a lost one without any decision.`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "principal", Usage: "`NAME` of the person or device that owns the key"},
			shell.DisplayNameFlag("the principal"),
			&cli.StringFlag{Name: "role", Usage: "admin, oracle, provider, payer or auditor"},
			shell.OutFlag("the private key"),
			&cli.BoolFlag{Name: "paper", Usage: "print a second key to keep on paper (for a cluster that has no genesis yet)"},
			&cli.BoolFlag{Name: "encrypt", Aliases: []string{"passphrase"}, Usage: "encrypt the private key with a passphrase"},
			shell.PassphraseFlag(),
		}, clusterIDFlags()...),
		Before: shell.Needs("principal", "role", "out"),
		Action: keyNew,
	}
}

func keyNew(c *cli.Context) error {
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	return Create(c, cluster, c.String("principal"), c.String("role"), c.String("display-name"), c.String("out"), func() (string, error) {
		return shell.NewPassphrase(c, "Passphrase for "+c.String("out"))
	})
}

// Create writes a new private key to a file, and its public key file beside it.
func Create(c *cli.Context, cluster [16]byte, principal, role, displayName, private string, ask func() (passphrase string, err error)) error {
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return err
	}
	s, err := publickey.NewNamed(key.Ed25519(), cluster, principal, role, displayName)
	if err != nil {
		return shell.Usage("%v", err)
	}
	paper, err := paperKey(c, &s, key)
	if err != nil {
		return err
	}
	passphrase, err := ask()
	if err != nil {
		return err
	}
	public := strings.TrimSuffix(private, filepath.Ext(private)) + ".json"
	if public == private {
		return shell.Usage("--out %s is the name of the public key file: choose another one for the private key, such as %s", private, strings.TrimSuffix(private, ".json")+".key")
	}
	if _, err := os.Lstat(public); err == nil {
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", public), "Name another file with --out.")
	}
	if err := keyfile.Write(private, key, passphrase); err != nil {
		return err
	}
	if err := shell.CreateFile(public, s.Format()); err != nil {
		return err
	}
	shell.PrintMessage(c, "Created key %s of %s %s.\n  private  %s  keep it secret: anyone who has it can act as %s\n  public   %s  send it to the admins\n",
		s.KeyID(), s.Role, s.Principal, private, s.Principal, public)
	if paper == "" {
		return nil
	}
	shell.PrintMessage(c, "\nThe second key of %s is saved nowhere. Copy or print these five lines now, and keep the paper away from\nthis machine. If you lose %s, type them into a file and use that as your key.\n\n", s.Principal, private)
	return shell.Printf(c, "%s", paper)
}

// paperKey returns the text of a second key if --paper is set, and adds its public half to
// the public key file.
func paperKey(c *cli.Context, file *publickey.File, first keyfile.Key) (string, error) {
	if !c.Bool("paper") {
		return "", nil
	}
	second, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return "", err
	}
	if err := file.AddPaperKey(first.Ed25519(), second.Ed25519()); err != nil {
		return "", shell.Usage("--paper: %v", err)
	}
	return second.Text(file.Principal + ", on paper"), nil
}

// clusterOf returns the cluster id of --genesis or --cluster, else zeros.
func clusterOf(c *cli.Context) (cluster [16]byte, err error) {
	switch {
	case c.IsSet("genesis") && c.IsSet("cluster"):
		return cluster, shell.Usage("--genesis and --cluster both name the cluster: give one of them")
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
		Usage:     "show the owner and id of a key file, never the private key",
		ArgsUsage: "FILE",
		Description: `Checks a private or a public key file and shows its id.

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
		Flags:  append([]cli.Flag{shell.KeyFlag("the principal"), shell.OutFlag("the new public key file"), shell.PassphraseFlag()}, clusterIDFlags()...),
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
	if key.Public != old.PublicKey {
		return fmt.Errorf("%s is not the private key of %s, which has the id %s", c.String("key"), c.Args().First(), old.KeyID())
	}
	s, err := publickey.NewNamed(key.Ed25519(), cluster, old.Principal, old.Role, old.DisplayName)
	if err != nil {
		return err
	}
	return shell.WriteOutput(c, s.Format())
}
