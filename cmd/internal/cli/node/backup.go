package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"filippo.io/age"
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/agebackup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/verify"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client"
)

func BackupCommand() *cli.Command {
	return &cli.Command{
		Name:        "backup",
		Usage:       "back up the journal for disaster recovery",
		Subcommands: []*cli.Command{backupSaveCommand(), backupVerifyCommand()},
	}
}

func backupSaveCommand() *cli.Command {
	return &cli.Command{
		Name:      "save",
		Usage:     "create or update a backup of the journal",
		ArgsUsage: "DIR",
		Description: `Copies the cosigned journal from the running nodes: all readings, payments, receipts and
signed commands. Balances, keys and the treasury can be rebuilt from it. Run it daily, on a
machine that is not a node. Later runs are incremental, and an interrupted run resumes.

It needs the key of an auditor or an admin. The backup contains everybody's names, accounts
and readings, so encrypt it: --recipient takes an age public key, and every run needs the same
recipients. Otherwise, keep the backup on an encrypted disk, like any financial records.

   tallyvault backup save /srv/tallyvault-backup --recipient recipients.txt \
      --genesis genesis.json --key auditor.key

If no node is running, copy the journal of a node that was shut down cleanly:

   tallyvault backup save /srv/tallyvault-backup --genesis genesis.json \
      --journal /var/lib/tallyvault

A backup does not restore a single node. Replace that node instead (runbooks/replace-node.md).`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "journal", Usage: "copy from the directory `DIR` of a stopped node, or of another backup"},
			&cli.StringSliceFlag{Name: "recipient", Usage: "encrypt for this age `RECIPIENT` (age1...), or for those in a file; repeatable"},
			identityFlag(), shell.ReaderKeyFlag(), shell.JSONFlag(),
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
	Encrypted  bool     `json:"encrypted,omitempty"`
}

func backupSave(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err == nil {
		err = g.CheckSigned()
	}
	if err != nil {
		return err
	}
	dir := c.Args().First()
	recipients, err := recipientsOf(c, dir)
	if err != nil {
		return err
	}
	source, report, done, err := openBackupSource(c, g)
	if err != nil {
		return err
	}
	defer done()
	saved, err := saveBackup(c, g, dir, recipients, source)
	if err != nil {
		return err
	}
	if err := report(); err != nil {
		shell.PrintMessage(c, "The backup is complete, but no node could record it, and the condition backup_old may be raised: %s\n", words.Reason(err))
	}
	care := "The copy contains everybody's readings and payees. Keep it like the books of a bank."
	if recipients != nil {
		care = "The copy is encrypted, and lost without an identity of its recipients. Try each one with tallyvault backup verify."
	}
	return shell.PrintProse(c, savedBackup{dir, saved.Added, saved.Checkpoint.Size, saved.Cosigners, recipients != nil}, fmt.Sprintf("Saved %s in %s, %d of them new. They are final, cosigned by %s.\n%s\n",
		phrase.Count(saved.Checkpoint.Size, "record"), dir, saved.Added, strings.Join(saved.Cosigners, ", "), care))
}

// recipientsOf parses --recipient, and returns nil for a plain backup. It ignores the recipients stored in the
// backup, because anybody with write access to the directory could add a key there.
func recipientsOf(c *cli.Context, dir string) ([]age.Recipient, error) {
	switch {
	case c.IsSet("recipient"):
		list, err := agebackup.Recipients(c.StringSlice("recipient"))
		if err != nil {
			return nil, shell.Usage("--recipient: %v", err)
		}
		return list, nil
	case agebackup.Is(dir):
		return nil, shell.Usage("the backup in %s is encrypted: pass the same --recipient as in its first run", dir)
	}
	return nil, nil
}

// saveBackup copies the missing leaves into a backup, which is encrypted if there are recipients.
func saveBackup(c *cli.Context, g *genesis.Signed, dir string, recipients []age.Recipient, source backup.Source) (saved backup.Saved, err error) {
	if err := nodedir.CheckRelease(dir); err != nil {
		return saved, err
	}
	progress := shell.NewProgress(c)
	defer progress.End()
	if recipients != nil {
		return agebackup.Save(c.Context, dir, g, recipients, source, progress.Show)
	}
	d, err := backup.Open(dir, g)
	if err != nil {
		return saved, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	return d.Save(c.Context, source, progress.Show)
}

// openBackupSource returns the journal to copy, and a function that reports the finished backup to the nodes.
func openBackupSource(c *cli.Context, g *genesis.Signed) (source backup.Source, report func() error, done func(), err error) {
	report = func() error { return nil }
	if from := c.String("journal"); c.IsSet("journal") && agebackup.Is(from) {
		stored, err := openBackup(c, from, g)
		if err == nil {
			source, done, err = stored.source()
		}
		return source, report, done, err
	} else if c.IsSet("journal") {
		s, done, err := openStoppedNode(from, g)
		return s, report, done, err
	}
	_, node, done, err := shell.Connect(c)
	if err != nil {
		return nil, nil, nil, err
	}
	// --timeout limits the silence of each request. A first backup takes hours.
	j, chain, err := node.NewestJournal(c.Context, c.Duration("timeout"))
	if err != nil {
		done()
		return nil, nil, nil, err
	}
	report = func() error {
		ctx, cancel := shell.TimeLimit(c.Context, c)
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
	if s.checkpoint, err = limited.ReadSmall(filepath.Join(dir, "checkpoint")); errors.Is(err, fs.ErrNotExist) {
		return s, nil, fmt.Errorf("%s is not a node directory, or nothing was cosigned there: it has no checkpoint", dir)
	} else if err != nil {
		return s, nil, fmt.Errorf("reading the checkpoint: %w", err)
	}
	if s.chain, err = limited.ReadFile(filepath.Join(dir, "policy-chain"), limited.MaxChain); errors.Is(err, fs.ErrNotExist) {
		s.chain = proof.FormatChain(nil) // never shut down normally; enough if the committee has not changed
	} else if err != nil {
		return s, nil, fmt.Errorf("reading the policy chain: %w", err)
	}
	if s.Journal, err = journal.OpenReadOnly(filepath.Join(dir, "journal")); err != nil {
		return s, nil, err
	}
	if err := s.checkChain(g); err != nil {
		return s, nil, errors.Join(fmt.Errorf("copying %s: %w", dir, err), s.Close())
	}
	return s, func() { _ = s.Close() }, nil
}

// checkChain refuses a policy chain that would make the backup useless. A node writes its chain only when it is shut
// down normally.
func (n stoppedNode) checkChain(g *genesis.Signed) error {
	content, err := backup.NewContent(g, n.chain, n.checkpoint)
	if err != nil {
		return fmt.Errorf("the checkpoint of the source: %w", err)
	}
	return content.CheckChain(n.Journal)
}

func backupVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check that a backup is complete and unchanged",
		ArgsUsage: "DIR",
		Description: `Reads the whole backup, recomputes its hashes, and compares them with the checkpoint that
the committee has cosigned. With --full it also replays all commands and compares every
receipt and balance, as "tallyvault audit" does.

   tallyvault backup verify /srv/tallyvault-backup
   tallyvault backup verify /srv/tallyvault-backup --full \
      --identity backup-identity.txt

Without --genesis, it trusts the genesis in the backup and prints its short hash. An encrypted
backup needs --identity, and is decrypted in memory only. Its file encrypted-backup.json, from
which the next run resumes, is checked too. Without --identity, the command compares only the
hashes of the files, and exits with status 1.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "full", Usage: "replay all commands and compare the results"},
			shell.GenesisFlag(" that the backup must belong to"), identityFlag(), shell.JSONFlag(),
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
	trusted, err := shell.OptionalGenesis(c)
	if err != nil {
		return err
	}
	if agebackup.Is(dir) && !c.IsSet("identity") {
		return checkWithoutIdentity(c, dir)
	}
	stored, err := openBackup(c, dir, trusted)
	if err != nil {
		return err
	}
	progress := shell.NewProgress(c)
	r, err := stored.verify(progress.Show)
	progress.End()
	if err != nil {
		return err
	}
	out := verifiedBackup{r.Genesis.ShortHash(), r.Leaves, r.Checkpoint.Size, r.SignedAt.UnixMilli(), r.Cosigners, nil}
	text := verifiedWords(r)
	clean := true
	if c.Bool("full") {
		progress := shell.NewProgress(c)
		report, err := audit.Run(c.Context, stored.audit(r.Genesis, progress.Show))
		progress.End()
		if err != nil {
			return err
		}
		summary := verify.AuditSummaryOf(report, false)
		out.Audit, clean = &summary, report.Clean()
		text += verify.AuditWords(words.Describer{Genesis: r.Genesis}, report, false, shell.OutputWidth(c))
	}
	if err := shell.PrintProse(c, out, text); err != nil || clean {
		return err
	}
	return shell.ExitStatus(shell.ExitRefused)
}

func verifiedWords(r backup.Report) string {
	text := fmt.Sprintf("The backup is complete and unchanged: %s, cosigned by %s on %s.\nIt belongs to the cluster %+q with the genesis %s.\n",
		phrase.Count(r.Checkpoint.Size, "record"), strings.Join(r.Cosigners, ", "), words.Time(r.SignedAt.UnixMilli()), r.Genesis.Name, r.Genesis.ShortHash())
	for _, e := range r.Genesis.Eras() {
		text += fmt.Sprintf("Its genesis file also has era %d with the short hash %s.\n", e.Number, e.ShortHash())
	}
	if r.Leaves > r.Checkpoint.Size {
		text += fmt.Sprintf("It has %s after its checkpoint, which a recovery from a backup does not use. "+
			"If a run was interrupted, or the checkpoint is an old copy, the next backup save covers them.\n", phrase.Count(r.Leaves-r.Checkpoint.Size, "record"))
	}
	return text
}
