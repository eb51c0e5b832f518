package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/urfave/cli/v2"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
)

func recoverSignCommand() *cli.Command {
	return &cli.Command{
		Name:      "sign",
		Usage:     "review a new era and sign it",
		ArgsUsage: "FILE",
		Description: `Replays the journal in --start, shows a summary of the era, asks for confirmation, and adds
your signature to FILE. Compare the short hash with the other signers by telephone. After
"recover check", it needs no replay.

As the operator of a new node:

   tallyvault recover sign era.json --start start --dir /var/lib/tallyvault

As the holder of an old node's recovery sheet, type the sheet into a file first. You vouch that
the old node never runs again: either the command disables its directory permanently, or you
declare that the disk is gone.

   tallyvault recover sign era.json --start start --sheet sheet.txt \
      --old-node /old/tallyvault
   tallyvault recover sign era.json --start start --sheet sheet.txt \
      --disk-is-gone

The command refuses while the old committee is working. Sign only one era: the old directory
records which one you signed.`,
		Flags: []cli.Flag{
			startFlag(), shell.GenesisFlag(ownGenesis), serve.DirFlag(),
			&cli.StringFlag{Name: "sheet", Usage: "`FILE` with the recovery sheet of an old node"},
			&cli.StringFlag{Name: "old-node", Usage: "directory `DIR` of that node, which never starts again"},
			&cli.BoolFlag{Name: "disk-is-gone", Usage: "the directory of the old node is destroyed or lost"},
			&cli.StringFlag{Name: "instead-of", Usage: "`ID` of an era that you signed before, and whose nodes never start"},
			&cli.BoolFlag{Name: discardFlag, Usage: "discard what the old node accepted in the second of two histories (on the command line only)"},
			shell.YesFlag(), shell.PassphraseFlag(), shell.TypedJSONFlag(),
		},
		Before: shell.NeedsAnd(checkSigner, "start"),
		Action: recoverSign,
	}
}

func recoverSign(c *cli.Context) error {
	path := c.Args().First()
	e, err := serve.ReadEra(path)
	if err != nil {
		return err
	}
	key, node, err := eraKey(c)
	if err != nil {
		return err
	}
	start, err := openOwnStart(c)
	if err != nil {
		return err
	}
	start.node = node
	view, err := start.check(c, e)
	if errors.Is(err, errSecondHistory) {
		return cmp.Or(start.printEra(c, path, e), err)
	}
	if err != nil {
		return err
	}
	seat := seatOf(e, key.Public)
	if err := checkOldNodes(c, e, view, seat); err != nil {
		return err
	}
	shell.PrintMessage(c, "%s\n", start.summary(e))
	if err := shell.Confirm(c, fmt.Sprintf("Do the others have the short hash %s too, and do you agree with everything above?", e.ShortHash())); err != nil {
		return err
	}
	if err := signEra(c, path, e, key); err != nil {
		return err
	}
	return start.printEra(c, path, e)
}

// printEra prints the JSON result of recover sign.
func (s *startDir) printEra(c *cli.Context, path string, e *genesis.SignedEra) error {
	result := eraFileOf(path, e)
	result.SecondHistory = s.secondHistory
	return shell.PrintIfJSON(c, result)
}

// signEra adds a signature to the file of an era, and retires the node in --old-node.
func signEra(c *cli.Context, path string, e *genesis.SignedEra, key keyfile.Key) error {
	if err := e.Sign(key.Ed25519()); err != nil {
		return err
	}
	// The old node is stopped first: a signature must never be on its way while it can still run.
	if old := c.String("old-node"); old != "" {
		if err := cluster.Retire(old, e); err != nil {
			return err
		}
	}
	if err := smallfile.Replace(path, bytes.NewReader(append(e.Envelope.JSON(), '\n')), 0o644); err != nil {
		return err
	}
	shell.PrintMessage(c, "Signed; still missing: %s.\n", listOrNone(e.MissingSigners()))
	return nil
}

// checkSigner checks that the command line names one signer, and for an old seat the fate of its node.
func checkSigner(c *cli.Context) error {
	switch {
	case c.IsSet("dir") == c.IsSet("sheet"):
		return shell.Usage("pass --dir (the new node's directory) or --sheet (the recovery sheet of an old node), but not both")
	case c.IsSet("dir") && c.IsSet("old-node"):
		return shell.Usage("--old-node is for --sheet: sign once as the new node, and once with the sheet")
	case c.IsSet("sheet") && c.IsSet("old-node") == c.Bool("disk-is-gone"):
		return shell.Usage("pass --old-node (its directory) or --disk-is-gone with --sheet, but not both")
	}
	return nil
}

// eraKey returns the key of the new node in --dir with that node, or the key on the recovery sheet.
func eraKey(c *cli.Context) (keyfile.Key, *nodedir.Dir, error) {
	if !c.IsSet("dir") {
		shell.WarnOfExposedSecrets(c, c.String("sheet"))
		key, err := readSheet(c.String("sheet"))
		return key, nil, err
	}
	node, err := shell.OpenNode(c, c.String("dir"))
	if err != nil {
		return keyfile.Key{}, nil, err
	}
	return node.Node, node, nil
}

// check compares the end of the start with the era, and returns the state there.
func (s *startDir) check(c *cli.Context, e *genesis.SignedEra) (*fsm.View, error) {
	machine, err := s.machine(c, s.genesis)
	if err != nil {
		return nil, err
	}
	view := machine.View()
	if at := (genesis.Start{Size: view.TreeSize(), Root: view.Root(), Entry: view.Number()}); at != e.Start || e.Previous != view.Era() || e.Cluster != view.Cluster() {
		return nil, shell.WithAdvice(fmt.Errorf("the era does not continue the start in %s", c.String("start")), "Get both from the same person again.")
	}
	var seats []proof.PolicyNode
	for _, m := range activeMembers(view) {
		seats = append(seats, m.InPolicy(m.Seat))
	}
	if err := proof.CheckRecovery(seats, e.RecoverySigners); err != nil && len(e.RecoverySigners) > 0 {
		return nil, fmt.Errorf("the era does not name the seats at the end of the start: %w", err)
	}
	if old := c.String("old-node"); old != "" {
		return view, s.includesNode(c, old, view)
	}
	return view, nil
}

// includesNode checks that the start has everything that an old node knew to be final, except for a proven second history.
func (s *startDir) includesNode(c *cli.Context, old string, view *fsm.View) error {
	if err := nodedir.CheckRelease(old); err != nil {
		return err
	}
	note, err := limited.ReadSmall(filepath.Join(old, "checkpoint"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // nothing was final there
	}
	if err != nil {
		return fmt.Errorf("reading the checkpoint of the old node: %w", err)
	}
	known, err := proof.ReadCheckpoint(note)
	if err != nil {
		return err
	}
	j, err := journal.OpenReadOnly(s.Journal)
	if err != nil {
		return err
	}
	defer func() { _ = j.Close() }()
	forked, err := checkOriginal(old, view, j)
	switch {
	case err != nil:
		return err
	case includes(j, view, known):
		return nil
	case forked:
		return s.discardSecondHistory(c, old, view, j)
	}
	return shell.WithAdvice(fmt.Errorf("the start lacks records that were final: this node knows a checkpoint of %d records", known.Size),
		"Do not sign. Make the start again, with --journal and the directory of this node. "+
			"If a node ran from an old copy, see runbooks/recover-committee.md#two-histories.")
}

// includes reports whether the journal that led to a state begins with the tree of a checkpoint. The stored hashes came
// with the start, so they count only as a proof under the root of the state.
func includes(j *journal.Journal, view *fsm.View, cp proof.Checkpoint) bool {
	path, err := j.ProveTree(view.TreeSize(), cp.Size)
	return err == nil && tlog.CheckTree(path, int64(view.TreeSize()), view.Root(), int64(cp.Size), cp.Root) == nil
}
