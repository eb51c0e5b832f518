package review

import (
	"context"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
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
				r.add(level, "a posted command records that the bank HAS PAID %s to %s already. Approve or decline that first: tallyvault command show %s",
					r.money().Amount(row.Amount.String()), quoted.Text(row.Payee), phrase.Quote(ShortID(p.Command)))
			}
		}
	}
}

// stoppedTransfers names the posted commands that would take one of the transfers back, or change its payee.
func (r *reviewer) stoppedTransfers(ctx context.Context) {
	own, sum := map[string]bool{}, new(big.Int)
	for _, one := range r.list {
		sum.Add(sum, sumOfTransfers(one))
		for _, row := range spendingOf(one) {
			own[row.Account] = true
			own[api.KindWithdrawal+"/"+fsm.Identity(row.Withdrawal).String()] = true
		}
	}
	for p, other := range r.otherPosted(ctx, fsm.TypeRecall, fsm.TypeSetPayee) {
		if slices.ContainsFunc(moneySubjects(other.Body()), func(m mention) bool { return own[m.kind+"/"+m.id] }) {
			r.add(Caution, "a posted %s (signed by %s) may STOP one of these transfers.%s Decide on that first: tallyvault command show %s",
				other.Name(), signersOf(p), words.AtStake(r.money(), sum), phrase.Quote(ShortID(p.Command)))
		}
	}
}
