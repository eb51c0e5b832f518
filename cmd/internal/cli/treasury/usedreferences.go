package treasury

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/treasury"
)

// withOldRecords replaces the deposits that carried the balances of a migration by the transfers from before it.
func withOldRecords(c *cli.Context, list []*matching.Record) ([]*matching.Record, error) {
	used, migrated, err := signing.UsedReferences(c)
	if err != nil || !migrated {
		return list, err
	}
	opening := migrate.OpeningPrefix(used.ID())
	list = slices.DeleteFunc(list, func(r *matching.Record) bool {
		return r.State == matching.Deposited && strings.HasPrefix(r.Reference, opening)
	})
	for _, t := range used.Transfers {
		r := &matching.Record{
			Reference: t.Reference, Account: t.Account, Party: t.Account, Amount: t.Amount.Big(), State: matching.Deposited, At: time.UnixMilli(t.At),
			Receipt: strconv.FormatUint(t.Leaf, 10), Archived: true,
		}
		if t.Payout {
			r.Amount, r.State = r.Amount.Neg(r.Amount), treasury.Paid.String()
		}
		list = append(list, r)
	}
	return list, nil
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
