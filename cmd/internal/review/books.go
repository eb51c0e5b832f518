package review

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// ReadBooks is [payouts.ReadBooks] with the posted statements. Every plan and every check of transfers needs both.
func ReadBooks(ctx context.Context, node *client.Client, money phrase.Money, rows []fsm.PayoutRow) (payouts.Books, error) {
	// A statement that is approved meanwhile must be in one of the answers, so the posted ones come first.
	posted, err := PostedStatements(ctx, node)
	if err != nil {
		return payouts.Books{}, fmt.Errorf("requesting the posted statements: %w", err)
	}
	books, err := payouts.ReadBooks(ctx, node, money, rows)
	books.Posted = posted
	return books, err
}

// paidRecalls names the withdrawals of a recall that a debit of the bank may have paid.
func (r *reviewer) paidRecalls(ctx context.Context) error {
	books, err := ReadBooks(ctx, r.Node, r.money(), nil)
	if err != nil {
		return err
	}
	for _, b := range bodies[fsm.Recall](r) {
		for _, id := range b.Withdrawals {
			w, isOpen := books.Open[fsm.Identity(id).String()]
			if f, found := books.BankDebit(w); isOpen && found {
				r.add(Caution, "withdrawal %.12s: %s. After a recall, the same money can be PAID TWICE.%s %s", w.ID, f.Cause, r.atStakeIn([]api.Withdrawal{w}), f.Next)
			}
		}
	}
	return nil
}
