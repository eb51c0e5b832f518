// Package signing builds, explains, signs and sends commands. It has the verbs command, sign and
// submit, and the two forms of every shortcut: [Single] for one signature, and [RunThreshold] for several admins.
package signing

import (
	"context"
	"crypto"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// maxCommandFile bounds a command file. A signed command has at most 96 KiB, and the
// indentation of a draft adds to that.
const maxCommandFile = 512 << 10

// SignCommand returns "tallyvault sign".
func SignCommand() *cli.Command {
	return &cli.Command{
		Name:      "sign",
		Usage:     "review a command and sign it",
		ArgsUsage: "FILE|-",
		Description: `You need this for a command in a file, for example on a machine without a network. Other
commands sign by themselves, with --key or with the key that "tallyvault use" has saved. If
several admins must sign, they need no files: see "tallyvault command pending".

FILE holds an unsigned command, or one that others have signed already; "-" reads
standard input. You see in plain words what the command does, taken from the exact
bytes that are signed, and you are asked for confirmation. The signed command goes to
standard output or --out. With --submit it is sent, so the last signer needs one command:

   tallyvault sign deposit.json --key alice.key --genesis genesis.json --out deposit-1.json
   tallyvault sign deposit-1.json --key bob.key --genesis genesis.json --submit`,
		Flags: append([]cli.Flag{
			KeysFlag("the signer"), shell.GenesisFlag(", to show names, verify earlier signatures and reject commands for another cluster"),
			shell.YesFlag(), shell.OutFlag("the signed command"), postFlag(), submitFlag(), shell.JSONFlag(), WaitFinalFlag(), UsedReferencesFlag(),
		}, slices.DeleteFunc(shell.ClusterFlags(), func(f cli.Flag) bool { return f.Names()[0] == "genesis" })...),
		Before: shell.Needs("key"),
		Action: sign,
	}
}

func KeysFlag(whose string) cli.Flag {
	return &cli.StringSliceFlag{Name: "key", Usage: "private key `FILE` of " + whose + ", or a .pub file for ssh-agent; repeatable"}
}

func sign(c *cli.Context) error {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	e, err := ReadCommand(c, c.Args().First())
	if err != nil {
		return err
	}
	if e, err = ReviewAndSign(c, e, g); err != nil {
		return unlessRecorded(c, e, g, err)
	}
	return writeOrSend(c, e)
}

func submitFlag() cli.Flag {
	return &cli.BoolFlag{Name: "submit", Usage: "send the command after signing"}
}

// writeOrSend writes a signed command, or sends it if --submit or --post is set. With --out it does
// both.
func writeOrSend(c *cli.Context, e envelope.Envelope) error {
	if !c.Bool("submit") && !c.Bool("post") {
		return writeUnsent(c, e)
	}
	if c.IsSet("out") {
		if err := shell.WriteOutput(c, append(e.JSON(), '\n')); err != nil {
			return err
		}
	}
	if c.Bool("post") {
		return postOne(c, e)
	}
	return shell.Anonymously(func(ctx context.Context, c *cli.Context, node *client.Client) error { // the command is signed itself
		outcome, err := node.Submit(ctx, e)
		return reportAndSave(ctx, c, node, e, outcome, err)
	})(c)
}

// writeUnsent writes a command instead of sending it. On a terminal, that is seldom what the person meant.
func writeUnsent(c *cli.Context, e envelope.Envelope) error {
	if err := shell.WriteOutput(c, append(e.JSON(), '\n')); err != nil {
		return err
	}
	if !c.IsSet("out") && !c.Bool("dry-run") && shell.OnTerminal(c.App.Writer) {
		shell.PrintMessage(c, "Nothing was sent. To send it, repeat this with --post, or with all keys and --submit.\n")
	}
	return nil
}

// ReadCommand reads a command, signed or not, from a file or from standard input.
func ReadCommand(c *cli.Context, path string) (envelope.Envelope, error) {
	data, err := shell.ReadFileOrInput(c, path, maxCommandFile)
	if err != nil {
		return envelope.Envelope{}, fmt.Errorf("reading a command: %w", err)
	}
	e, err := command.Read(data)
	if err != nil && strings.Contains(err.Error(), `"max_gap_ms" is missing`) { // the one payload that has gained a required member
		return e, shell.WithAdvice(fmt.Errorf("%s: %w", path, err), "Commands of release %s lack this member. Create the command again with tallyvault market set.", e62c18a4.Number)
	}
	if err != nil {
		return e, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	return e, nil
}

// ReviewAndSign explains a command, asks for confirmation, and signs it with every --key.
func ReviewAndSign(c *cli.Context, e envelope.Envelope, g *genesis.Signed) (envelope.Envelope, error) {
	keys, err := batch{e}.review(c, g)
	if err != nil {
		return e, err
	}
	return command.SignWith(e, keys...)
}

// signers returns every --key, and lines that say whose they are.
func signers(c *cli.Context, g *genesis.Signed) (keys []crypto.Signer, who string, err error) {
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return nil, "", err
		}
		keys = append(keys, key.Signer)
		who += fmt.Sprintf("  you sign as  %s\n", words.Describer{Genesis: g}.Signer(envelope.KeyID(key.ID())))
		if shell.IsSaved(c, "key") {
			who += fmt.Sprintf("  key file     %s (saved by \"tallyvault use\")\n", path)
		}
	}
	return keys, who, nil
}

// checkCluster rejects a command for another cluster than that of the genesis.
func checkCluster(e envelope.Envelope, g *genesis.Signed) error {
	if g == nil {
		return nil
	}
	parsed, err := command.Parse(e)
	if err != nil {
		return err
	}
	if cluster := command.ClusterOf(parsed); cluster != g.Cluster {
		return fmt.Errorf("the command is for cluster %x, but the genesis is of cluster %s", cluster, g.ClusterID())
	}
	return nil
}
