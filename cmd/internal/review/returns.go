package review

import (
	"context"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// returnedTransfers compares each deposit that brings a transfer back with that transfer.
func (r *reviewer) returnedTransfers(ctx context.Context) error {
	readEach(ctx, bodies[fsm.Deposit](r), func(ctx context.Context, b *fsm.Deposit) (err error) {
		if reference, returns := claim.TakenBack(b.Reference); returns {
			_, _, err = r.payoutUnder(ctx, reference)
		}
		return err
	})
	for _, b := range bodies[fsm.Deposit](r) {
		reference, returns := claim.TakenBack(b.Reference)
		if !returns {
			continue
		}
		w, _, err := r.payoutUnder(ctx, reference)
		if err != nil {
			r.add(Note, "The deposit %s is NOT COMPARED with the transfer that it names. Check its account and amount yourself.", quoted.Text(b.Reference))
		} else if doubt := returnDoubt(b, w, r.money()); doubt != "" {
			r.add(Caution, "the deposit %s %s.%s", quoted.Text(b.Reference), doubt, words.AtStake(r.money(), b.Amount.Big()))
		}
	}
	return nil
}

// returnDoubt says how a deposit differs from the transfer that it names, or returns "". An unknown transfer is zero.
func returnDoubt(b *fsm.Deposit, w api.Withdrawal, money phrase.Money) string {
	switch {
	case w.State != treasury.Paid.String():
		return "names NO transfer that is recorded as paid, so it makes no claim payable again"
	case treasury.AccountID(w.Account).Holder() != treasury.AccountID(b.Account):
		return fmt.Sprintf("is for ANOTHER account than its transfer, which paid %s from %s", money.Amount(w.Amount), w.Account)
	case w.Amount != b.Amount.String():
		return fmt.Sprintf("has ANOTHER amount than its transfer, which paid %s. Sign only if the bank's statement has %s",
			money.Amount(w.Amount), money.Amount(b.Amount.String()))
	}
	return ""
}
