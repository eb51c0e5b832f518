package treasury

import (
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
)

// withUsedReferences adds the deposits from before a migration to those that the cluster knows.
func withUsedReferences(c *cli.Context, known payouts.Deposits) (payouts.Deposits, error) {
	used, migrated, err := signing.UsedReferences(c)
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
	used, migrated, err := signing.UsedReferences(c)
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
