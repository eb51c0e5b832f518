package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const usedReferencesName = "used-references"

func usedReferencesFlag() cli.Flag {
	return &cli.StringFlag{Name: usedReferencesName, Usage: "`FILE` with the bank transfers from before a migration (default: " + migrate.ReferencesName + " beside the genesis)"}
}

// usedReferences returns the bank transfers from before the migration that founded the cluster, if one did.
func usedReferences(c *cli.Context) (used migrate.References, migrated bool, err error) {
	g, err := optionalGenesis(c)
	path := cmp.Or(c.String(usedReferencesName), os.Getenv(variableOf(usedReferencesName))) // also for commands without the flag
	if err != nil || path == "" && (g == nil || migrate.IDIn(g) == "") {
		return used, false, err
	}
	path = cmp.Or(path, filepath.Join(filepath.Dir(c.String("genesis")), migrate.ReferencesName))
	used, err = migrate.ReadReferences(path)
	if err == nil && g != nil && used.ID() != migrate.IDIn(g) {
		err = fmt.Errorf("%s was changed, or belongs to another cluster than %+q", path, g.Name)
	}
	if err != nil {
		return used, true, withAdvice(fmt.Errorf("reading the bank transfers from before the migration: %w", err),
			"Copy %s from the directory of the migration, and put it beside the genesis or name it in $%s. Without it, money could be recorded twice.",
			migrate.ReferencesName, variableOf(usedReferencesName))
	}
	return used, true, nil
}

// checkUnusedReferences refuses references of payouts or deposits that the cluster before a migration has recorded.
func checkUnusedReferences(c *cli.Context, payout bool, references ...string) error {
	used, _, err := usedReferences(c)
	for _, reference := range references {
		if t, found := used.Find(reference, payout); err == nil && found {
			return withAdvice(fmt.Errorf("the reference %q was recorded before the migration: %s minor units for %s, on %s", t.Reference, t.Amount, t.Account, words.Time(t.At)),
				"The balances that were carried include that transfer. If this is another one, give its own reference.")
		}
	}
	return err
}

// checkReferencesIn makes the same check for a command that somebody is about to sign or send.
func checkReferencesIn(c *cli.Context, e envelope.Envelope) error {
	parsed, err := command.Parse(e)
	if err != nil {
		return nil //nolint:nilerr // The cluster refuses it, with the reason.
	}
	switch b := parsed.Body().(type) {
	case *fsm.Deposit:
		if !c.IsSet("camt") { // the matcher of a bank's file has checked all its references
			return checkUnusedReferences(c, false, b.Reference)
		}
	case *fsm.Payout:
		references := []string{b.Reference}
		for _, p := range b.Payouts {
			references = append(references, p.Reference)
		}
		return checkUnusedReferences(c, true, references...)
	}
	return nil
}

// withUsedReferences adds the deposits from before a migration to those that the cluster knows.
func withUsedReferences(c *cli.Context, known payouts.Deposits) (payouts.Deposits, error) {
	used, migrated, err := usedReferences(c)
	if err != nil || !migrated {
		return known, err
	}
	deposit := func(t migrate.Transfer) *payouts.Deposit {
		return &payouts.Deposit{Account: t.Account, Amount: t.Amount.String(), Reference: t.Reference, At: time.UnixMilli(t.At)}
	}
	all, opening := known, migrate.OpeningPrefix(used.ID())
	all.Named = func(reference string) (*payouts.Deposit, error) {
		if t, found := used.Find(reference, false); found {
			return deposit(t), nil
		}
		return known.Named(reference)
	}
	all.Since = func(account string, day time.Time) (list []payouts.Deposit, err error) {
		for _, t := range used.Transfers {
			if !t.Payout && t.Account == account && t.At >= day.UnixMilli() {
				list = append(list, *deposit(t))
			}
		}
		recent, err := known.Since(account, day)
		for _, d := range recent {
			if !strings.HasPrefix(d.Reference, opening) {
				list = append(list, d)
			}
		}
		return list, err
	}
	return all, nil
}

// continueOldBooks lets a comparison with the bank reach back before a migration.
func continueOldBooks(c *cli.Context, books *accounting.Books) error {
	used, migrated, err := usedReferences(c)
	if err != nil || !migrated {
		return err
	}
	var old []accounting.Transfer
	for _, t := range used.Transfers {
		amount := t.Amount.String()
		if t.Payout {
			amount = "-" + amount
		}
		old = append(old, accounting.Transfer{Reference: t.Reference, Party: t.Account, Receipt: strconv.FormatUint(t.Leaf, 10), Amount: amount, At: time.UnixMilli(t.At).UTC()})
	}
	books.Continue(old, migrate.OpeningPrefix(used.ID()))
	return nil
}
