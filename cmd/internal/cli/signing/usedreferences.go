package signing

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

const usedReferencesName = "used-references"

func UsedReferencesFlag() cli.Flag {
	return &cli.StringFlag{Name: usedReferencesName, Usage: "`FILE` with the bank transfers from before a migration (default: " + migrate.ReferencesName + " beside the genesis)"}
}

// UsedReferences returns the bank transfers from before the migration that founded the cluster, if one did.
func UsedReferences(c *cli.Context) (used migrate.References, migrated bool, err error) {
	g, err := shell.OptionalGenesis(c)
	path := cmp.Or(c.String(usedReferencesName), os.Getenv(shell.VariableOf(usedReferencesName))) // also for commands without the flag
	if err != nil || path == "" && (g == nil || migrate.IDIn(g) == "") {
		return used, false, err
	}
	path = cmp.Or(path, filepath.Join(filepath.Dir(c.String("genesis")), migrate.ReferencesName))
	used, err = migrate.ReadReferences(path)
	if err == nil && g != nil && used.ID() != migrate.IDIn(g) {
		err = fmt.Errorf("%s was changed, or belongs to another cluster than %+q", path, g.Name)
	}
	if err != nil {
		return used, true, shell.WithAdvice(fmt.Errorf("reading the bank transfers from before the migration: %w", err),
			"Copy %s from the directory of the migration, and put it beside the genesis or name it in $%s. Without it, money could be recorded twice.",
			migrate.ReferencesName, shell.VariableOf(usedReferencesName))
	}
	return used, true, nil
}

// CheckUnusedReferences refuses references of payouts or deposits that the cluster before a migration has recorded.
func CheckUnusedReferences(c *cli.Context, payout bool, references ...string) error {
	used, _, err := UsedReferences(c)
	for _, reference := range references {
		if t, found := used.Find(reference, payout); err == nil && found {
			return shell.WithAdvice(fmt.Errorf("the reference %q was recorded before the migration: %s minor units for %s, on %s", t.Reference, t.Amount, t.Account, words.Time(t.At)),
				"The balances that were carried include that transfer. If this is another one, use its own reference.")
		}
	}
	return err
}

// checkReferencesIn makes the same check for commands that somebody is about to sign or send.
func checkReferencesIn(c *cli.Context, list ...envelope.Envelope) error {
	var deposits, payouts []string
	for _, e := range list {
		parsed, err := command.Parse(e)
		if err != nil {
			continue // the cluster refuses it, with the reason
		}
		switch b := parsed.Body().(type) {
		case *fsm.Deposit:
			deposits = append(deposits, b.Reference)
		case *fsm.Debit:
			payouts = append(payouts, b.Reference)
		case *fsm.RecordStatement:
			for _, l := range b.Lines {
				for _, k := range l.Bookings {
					if kind := treasury.BookingKind(k.Kind); kind == treasury.BookDeposit {
						deposits = append(deposits, k.Reference)
					} else if kind == treasury.BookDebit || kind == treasury.BookPaid {
						payouts = append(payouts, k.Reference)
					}
				}
			}
		case *fsm.Payout:
			payouts = append(payouts, b.Reference)
			for _, p := range b.Payouts {
				payouts = append(payouts, p.Reference)
			}
		}
	}
	if len(deposits)+len(payouts) == 0 {
		return nil
	}
	return cmp.Or(CheckUnusedReferences(c, false, deposits...), CheckUnusedReferences(c, true, payouts...))
}

// migrationOf returns the deposits from before a migration for a review, or nil. A signer who lacks them is refused elsewhere.
func migrationOf(c *cli.Context) *review.Migration {
	used, migrated, err := UsedReferences(c)
	if err != nil || !migrated {
		return nil
	}
	m := &review.Migration{Opening: migrate.OpeningPrefix(used.ID())}
	for _, t := range used.Transfers {
		if !t.Payout {
			m.Deposits = append(m.Deposits, api.Deposit{At: t.At, Account: t.Account, Amount: t.Amount.String(), Reference: t.Reference})
		}
	}
	return m
}
