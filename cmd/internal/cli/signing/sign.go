// Package signing is the only way from a verb to the cluster: it builds, reviews, asks, signs and sends. A verb
// describes its commands as a [Sequence] if each takes one signature, and as a [Multisig] if several admins sign.
// [RunSteps] joins several kinds in one batch (steps.go, batch.go).
// The package also has the verbs command, sign and submit, which take the same way with commands that exist already.
//
// A command that a verb has built is stored before it is sent, until its run is complete (stored.go). A later run with
// the same cluster, era, signers and body adopts it instead of signing another (adopt.go), unless it has expired or can
// no longer count (leftover.go). Only a verb that also writes a file for the bank keeps the commands beside that.
package signing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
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
		Description: `Signs a command file, for example on an offline machine. Other subcommands do their own signing,
with --key or with the key that "tallyvault use" has saved. If several admins must sign, they
need no files: see "tallyvault command pending".

FILE holds an unsigned command, or one that others have signed already; "-" reads standard input.
You confirm a description of the command, decoded from the exact bytes that you sign. The signed
command goes to standard output or --out. With --submit it is sent, so the last signer needs one
command:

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

func sign(c *cli.Context) error {
	j, err := jobOfFile(c)
	if err != nil {
		return err
	}
	return j.finish(j.run())
}

// jobOfFile returns the job for the command in the first argument.
func jobOfFile(c *cli.Context) (*job, error) {
	j, err := newJob(c)
	if err != nil {
		return nil, err
	}
	e, err := ReadCommand(c, c.Args().First())
	if err != nil {
		return nil, err
	}
	j.addFromFile(e, c.Args().First())
	return j, nil
}

// addFromFile adds a command that was read from a file, or from standard input.
func (j *job) addFromFile(e envelope.Envelope, path string) {
	j.list = append(j.list, e)
	if path != "-" {
		j.files[textOf(e)] = path
	}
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
