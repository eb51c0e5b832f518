package node

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/agebackup"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "`FILE` with the age identity that opens an encrypted backup, repeatable"}
}

const giveIdentity = "Pass --identity FILE with the secret key of one of its recipients."

// A storedBackup is a plain or an encrypted backup that is read.
type storedBackup struct {
	dir       string
	encrypted *agebackup.Backup // nil for a plain one
}

// openBackup opens a backup, and compares it with the genesis that the person trusts, if there is one.
func openBackup(c *cli.Context, dir string, trusted *genesis.Signed) (b storedBackup, err error) {
	if b.dir = dir; agebackup.Is(dir) {
		if !c.IsSet("identity") {
			return b, shell.WithAdvice(fmt.Errorf("the backup in %s is encrypted", dir), giveIdentity)
		}
		identities, err := agebackup.Identities(c.StringSlice("identity"))
		if err != nil {
			return b, shell.Usage("--identity: %v", err)
		}
		shell.WarnOfExposedSecrets(c, c.StringSlice("identity")...)
		if b.encrypted, err = agebackup.Open(dir, identities); err != nil {
			return b, err
		}
	}
	if trusted == nil {
		return b, nil
	}
	content, err := b.content()
	if err != nil {
		return b, err
	}
	if err := content.CheckAgainst(trusted); err != nil {
		return b, fmt.Errorf("the backup in %s %w", dir, err)
	}
	return b, nil
}

// checkWithoutIdentity checks the files of an encrypted backup. It never returns nil, since that proves no content.
func checkWithoutIdentity(c *cli.Context, dir string) error {
	progress := shell.NewProgress(c)
	defer progress.End()
	if err := agebackup.CheckFiles(dir, progress.Show); err != nil {
		return err
	}
	return shell.WithAdvice(fmt.Errorf("the backup in %s is encrypted: its parts have their recorded hashes, but its content is not verified", dir), giveIdentity)
}

func (b storedBackup) content() (backup.Content, error) {
	if b.encrypted != nil {
		return b.encrypted.Content, nil
	}
	return backup.Load(b.dir)
}

func (b storedBackup) verify(progress func(done, total uint64)) (backup.Report, error) {
	if b.encrypted != nil {
		return b.encrypted.Verify(progress)
	}
	return backup.Verify(b.dir, progress)
}

// audit returns the configuration for an audit of the backup.
func (b storedBackup) audit(g *genesis.Signed, progress func(done, total uint64)) audit.Config {
	if b.encrypted != nil {
		return audit.Config{Genesis: g, Source: b.encrypted, Checkpoint: b.encrypted.Checkpoint(), Progress: progress}
	}
	return audit.Config{Genesis: g, Dir: backup.Journal(b.dir), Progress: progress}
}

// source returns the leaves for a copy of the backup. The caller must call done.
func (b storedBackup) source() (s backup.Source, done func(), err error) {
	if b.encrypted != nil {
		return b.encrypted, func() {}, b.encrypted.VerifyLeaves(func(_, _ uint64) {})
	}
	content, err := b.content()
	if err != nil {
		return nil, nil, err
	}
	j, err := journal.OpenReadOnly(backup.Journal(b.dir))
	if err != nil {
		return nil, nil, fmt.Errorf("reading the backup in %s: %w", b.dir, err)
	}
	return stoppedNode{j, content.Checkpoint, content.PolicyChain}, func() { _ = j.Close() }, nil
}
