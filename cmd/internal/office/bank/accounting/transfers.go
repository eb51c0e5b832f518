package accounting

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// note keeps the bank transfer of a receipt. Its last state counts.
func (b *Books) note(leaf string, at time.Time, receipt any) {
	t := matching.Record{Receipt: leaf, At: at}
	switch r := receipt.(type) {
	case *fsm.ThresholdReceipt:
		if r.Command != fsm.TypeDeposit.String() {
			return
		}
		t.State = matching.Deposited
		t.Amount = decimal.MustSum(r.Fact("amount")) // the ledger has booked it
	case *fsm.WithdrawalReceipt:
		if r.Reference == "" || r.State == treasury.Recalled.String() {
			return
		}
		t.State, t.Amount, t.Withdrawal, t.Payee = r.State, new(big.Int).Neg(r.Amount.Big()), r.Withdrawal.String(), r.Payee
	default:
		return
	}
	t.Account, t.Reference, t.Party = describe(receipt).party, describe(receipt).reference, b.describe(receipt).party
	b.keep(t)
}

// noteOwed keeps a debt that no receipt has booked yet. A payout or a debit has left the bank; a correction never will.
func (b *Books) noteOwed(w api.Withdrawal) error {
	t, err := matching.RecordOf(w)
	if err != nil {
		return err
	}
	t.Party, t.State, t.At = phrase.Called(w.DisplayName, ownerOf(w.Account)), api.StateOwed, t.At.UTC()
	text := fmt.Sprintf("not booked yet: %s owes %s ", w.Account, b.money.Amount(w.Amount))
	if c := w.Correction; c != nil {
		text += fmt.Sprintf("to %s for a correction of meter %s (%s)", treasury.Payer(c.Payer), c.Meter, w.Payee)
	} else {
		text += fmt.Sprintf("that have left the bank (%s)", w.Payee)
		b.keep(*t)
	}
	if !b.period.ended(timeOf(b.export.Now)) {
		b.notes = append(b.notes, transaction{at: t.At, about: description{t.Party, text, w.Reference}})
	}
	return nil
}

func (b *Books) keep(t matching.Record) {
	b.references[t.Withdrawal+" "+payouts.Normal(t.Reference)] = t
}

// Continue prepares the books of a migrated cluster for [Books.Reconcile]. The bank has never seen the deposits
// that carried the balances, whose references have the prefix. So the transfers of the old cluster replace them.
func (b *Books) Continue(old []*matching.Record, prefix string) {
	book := func(at time.Time, amount *big.Int) {
		if at.Before(b.period.From) {
			add(b.opening, posting{bank, amount})
		}
		if !b.period.ended(at) {
			add(b.closing, posting{bank, amount})
		}
	}
	for key, t := range b.references {
		if t.State == matching.Deposited && strings.HasPrefix(t.Reference, prefix) {
			book(t.At, new(big.Int).Neg(t.Amount))
			delete(b.references, key)
		}
	}
	for _, t := range old {
		book(t.At, t.Amount)
		b.references["archived "+t.Receipt] = *t
	}
}

// has reports whether the books of the period contain a transfer.
func (b *Books) has(r *matching.Record) bool {
	return r.Booked() && b.period.has(r.At)
}

// Records returns copies of all transfers for the matcher, in the order of their receipts.
func (b *Books) Records() (list []*matching.Record) {
	for _, t := range b.references {
		list = append(list, &t)
	}
	slices.SortFunc(list, func(s, t *matching.Record) int {
		first, _ := strconv.ParseUint(s.Receipt, 10, 64)
		second, _ := strconv.ParseUint(t.Receipt, 10, 64)
		return cmp.Or(s.At.Compare(t.At), cmp.Compare(first, second), strings.Compare(s.Reference, t.Reference))
	})
	return list
}
