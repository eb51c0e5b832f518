package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/verify"
	"github.com/tallyvault/tallyvault/cmd/internal/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/client"
)

func BackupCommand() *cli.Command {
	return &cli.Command{
		Name:        "backup",
		Usage:       "copy the journal, for the day on which the committee has lost its disks",
		Subcommands: []*cli.Command{backupSaveCommand(), backupVerifyCommand()},
	}
}

func backupSaveCommand() *cli.Command {
	return &cli.Command{
		Name:      "save",
		Usage:     "make a backup of the journal, or bring one up to date",
		ArgsUsage: "DIR",
		Description: `Copies everything that is final from the running nodes: all readings, payments, receipts
and signed commands of everybody. Balances, keys and the treasury can be computed from it.
Run it daily, on a machine that is not a node. A second run copies only what is new, and an
interrupted one continues.

The copy contains everybody's readings and payees. Keep it like the books of a bank, on an
encrypted disk. It takes the key of an auditor or an admin:

   tallyvault backup save /srv/tallyvault-backup --genesis genesis.json --key auditor.key

While no node runs, the journal of one that was shut down normally will do:

   tallyvault backup save /srv/tallyvault-backup --genesis genesis.json --journal /var/lib/tallyvault

A backup does not bring back a single node: that is replaced (runbooks/replace-node.md).`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "journal", Usage: "copy from the directory `DIR` of a stopped node"},
			shell.ReaderKeyFlag(), shell.JSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis"),
		Action: backupSave,
	}
}

// savedBackup is the JSON output of backup save.
type savedBackup struct {
	Dir        string   `json:"dir"`
	Added      uint64   `json:"added"`
	Leaves     uint64   `json:"leaves"`
	CosignedBy []string `json:"cosigned_by"`
}

func backupSave(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err == nil {
		err = g.CheckSigned()
	}
	if err != nil {
		return err
	}
	source, report, done, err := openBackupSource(c, g)
	if err != nil {
		return err
	}
	defer done()
	dir := c.Args().First()
	saved, err := saveBackup(c, g, dir, source)
	if err != nil {
		return err
	}
	if err := report(); err != nil {
		shell.PrintMessage(c, "The backup is complete, but no node could record it, and the condition backup_old may be raised: %s\n", words.Reason(err))
	}
	return shell.Print(c, savedBackup{dir, saved.Added, saved.Checkpoint.Size, saved.Cosigners}, fmt.Sprintf("Saved %s in %s, %d of them new. They are final, cosigned by %s.\n"+
		"The copy contains everybody's readings and payees. Keep it like the books of a bank.\n",
		phrase.Count(saved.Checkpoint.Size, "record"), dir, saved.Added, strings.Join(saved.Cosigners, ", ")))
}

func saveBackup(c *cli.Context, g *genesis.Signed, dir string, source backup.Source) (saved backup.Saved, err error) {
	if err := nodedir.CheckRelease(dir); err != nil {
		return saved, err
	}
	d, err := backup.Open(dir, g)
	if err != nil {
		return saved, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	progress := shell.NewProgress(c)
	defer progress.End()
	return d.Save(c.Context, source, progress.Show)
}

// openBackupSource returns the journal to copy, and a function that reports the finished backup to the nodes.
func openBackupSource(c *cli.Context, g *genesis.Signed) (source backup.Source, report func() error, done func(), err error) {
	if c.IsSet("journal") {
		s, done, err := openStoppedNode(c.String("journal"), g)
		return s, func() error { return nil }, done, err
	}
	_, node, done, err := shell.Connect(c)
	if err != nil {
		return nil, nil, nil, err
	}
	// --timeout limits each request. A first backup takes hours.
	j, chain, err := node.NewestJournal(c.Context, c.Duration("timeout"))
	if err != nil {
		done()
		return nil, nil, nil, err
	}
	report = func() error {
		ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
		defer cancel()
		return node.ReportBackup(ctx)
	}
	return runningNode{j, []byte(chain)}, report, done, nil
}

// A runningNode is a journal that is read over the API.
type runningNode struct {
	*client.Journal
	chain []byte
}

// PolicyChain implements backup.Source.
func (n runningNode) PolicyChain() []byte { return n.chain }

// A stoppedNode is the journal in a node's directory.
type stoppedNode struct {
	*journal.Journal
	checkpoint, chain []byte
}

// Checkpoint implements backup.Source.
func (n stoppedNode) Checkpoint() []byte { return n.checkpoint }

// PolicyChain implements backup.Source.
func (n stoppedNode) PolicyChain() []byte { return n.chain }

func openStoppedNode(dir string, g *genesis.Signed) (s stoppedNode, done func(), err error) {
	if err := cmp.Or(nodedir.CheckRelease(dir), verify.CheckStopped(dir)); err != nil {
		return s, nil, err
	}
	if s.checkpoint, err = os.ReadFile(filepath.Join(dir, "checkpoint")); errors.Is(err, fs.ErrNotExist) {
		return s, nil, fmt.Errorf("%s is no directory of a node, or nothing was final there: it has no checkpoint", dir)
	} else if err != nil {
		return s, nil, fmt.Errorf("reading the checkpoint: %w", err)
	}
	if s.chain, err = os.ReadFile(filepath.Join(dir, "policy-chain")); errors.Is(err, fs.ErrNotExist) {
		s.chain = proof.FormatChain(nil) // never shut down normally; enough if the committee has not changed
	} else if err != nil {
		return s, nil, fmt.Errorf("reading the policy chain: %w", err)
	}
	if s.Journal, err = journal.OpenReadOnly(filepath.Join(dir, "journal")); err != nil {
		return s, nil, err
	}
	return s, func() { _ = s.Close() }, nil
}

func backupVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check that a backup is complete and unchanged",
		ArgsUsage: "DIR",
		Description: `Reads the whole backup, computes its hashes again, and compares them with the checkpoint
that the committee has signed. With --full it also applies all commands again, and
compares every receipt and balance, as "tallyvault audit" does.

   tallyvault backup verify /srv/tallyvault-backup
   tallyvault backup verify /srv/tallyvault-backup --full

Without --genesis, it trusts the genesis in the backup and prints its short hash.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "full", Usage: "apply all commands again, and compare the results"},
			shell.GenesisFlag(" that the backup must belong to"), shell.JSONFlag(),
		},
		Action: backupVerify,
	}
}

// verifiedBackup is the JSON output of backup verify.
type verifiedBackup struct {
	Genesis    string               `json:"genesis_short_hash"`
	Leaves     uint64               `json:"leaves"`
	Checkpoint uint64               `json:"checkpoint"`
	SignedAt   int64                `json:"signed_at"`
	CosignedBy []string             `json:"cosigned_by"`
	Audit      *verify.AuditSummary `json:"audit,omitempty"`
}

func backupVerify(c *cli.Context) error {
	dir := c.Args().First()
	if err := nodedir.CheckRelease(dir); err != nil {
		return err
	}
	if err := checkOwner(c, dir); err != nil {
		return err
	}
	progress := shell.NewProgress(c)
	r, err := backup.Verify(dir, progress.Show)
	progress.End()
	if err != nil {
		return err
	}
	out := verifiedBackup{r.Genesis.ShortHash(), r.Leaves, r.Checkpoint.Size, r.SignedAt.UnixMilli(), r.Cosigners, nil}
	text := fmt.Sprintf("The backup is complete and unchanged: %s, cosigned by %s on %s.\nIt belongs to the cluster %+q with the genesis %s.\n",
		phrase.Count(r.Checkpoint.Size, "record"), strings.Join(r.Cosigners, ", "), words.Time(r.SignedAt.UnixMilli()), r.Genesis.Name, out.Genesis)
	for _, e := range r.Genesis.Eras() {
		text += fmt.Sprintf("Its genesis file also has era %d with the short hash %s.\n", e.Number, e.ShortHash())
	}
	clean := true
	if c.Bool("full") {
		progress := shell.NewProgress(c)
		report, err := audit.Run(c.Context, audit.Config{Genesis: r.Genesis, Dir: backup.Journal(dir), Progress: progress.Show})
		progress.End()
		if err != nil {
			return err
		}
		summary := verify.AuditSummaryOf(report, false)
		out.Audit, clean = &summary, report.Clean()
		text += verify.AuditWords(words.Describer{Genesis: r.Genesis}, report, false)
	}
	if err := shell.Print(c, out, text); err != nil || clean {
		return err
	}
	return shell.ExitStatus(shell.ExitRefused)
}

// checkOwner compares the genesis of a backup with the one that the person trusts.
func checkOwner(c *cli.Context, dir string) error {
	trusted, err := shell.OptionalGenesis(c)
	if err != nil || trusted == nil {
		return err
	}
	content, err := backup.Load(dir)
	if err != nil {
		return err
	}
	if err := content.CheckAgainst(trusted); err != nil {
		return fmt.Errorf("the backup in %s %w", dir, err)
	}
	return nil
}
