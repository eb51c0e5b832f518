package review

import (
	"context"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// madeTransfers holds back a new transfer for a withdrawal that the bank has paid already, according to a posted command.
func (r *reviewer) madeTransfers(ctx context.Context) {
	toMake := map[[32]byte]bool{}
	for _, one := range r.list {
		for _, row := range spendingOf(one) {
			toMake[row.Withdrawal] = !row.IsUnrequested() && !payouts.IsMade(row.Reference)
		}
	}
	level := Caution
	if r.Goal >= ToCheck {
		level = Hold
	}
	for p, other := range r.otherPosted(ctx, fsm.TypePayout) {
		for _, row := range spendingOf(other) {
			if toMake[row.Withdrawal] && payouts.IsMade(row.Reference) && !p.DeclinedBy(r.inbox.Reader) {
				r.add(level, "a posted command records that the bank HAS PAID %s to %+q already. Approve or decline that first: tallyvault command show %s",
					r.money().Amount(row.Amount.String()), row.Payee, phrase.Quote(ShortID(p.Command)))
			}
		}
	}
}
