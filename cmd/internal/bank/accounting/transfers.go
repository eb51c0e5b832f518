package accounting

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Transfer is a bank transfer that the cluster knows by its reference.
type Transfer struct {
	Reference string    `json:"reference"`
	Party     string    `json:"party"`
	State     string    `json:"state"` // deposited, or the state of the payout
	Receipt   string    `json:"receipt"`
	Amount    string    `json:"amount"` // minor units, below zero for a payout
	At        time.Time `json:"at"`
	// Archived is set if the receipt is in the journal of the cluster before a migration.
	Archived bool `json:"archived,omitempty"`

	payout  string // id of the withdrawal
	payee   string
	account string // in the ledger
	minor   *big.Int
}

// note keeps the bank transfer of a receipt. Its last state counts.
func (b *Books) note(leaf string, at time.Time, receipt any) {
	t := &Transfer{Receipt: leaf, At: at}
	switch r := receipt.(type) {
	case *fsm.ThresholdReceipt:
		if r.Command != fsm.TypeDeposit.String() {
			return
		}
		t.State, t.Amount = matching.Deposited, r.Fact("amount")
	case *fsm.WithdrawalReceipt:
		if r.Reference == "" || r.State == treasury.Recalled.String() {
			return
		}
		t.State, t.Amount, t.payout, t.payee = r.State, "-"+r.Amount.String(), r.Withdrawal.String(), r.Payee
	default:
		return
	}
	t.account, t.Reference, t.Party = describe(receipt).party, describe(receipt).reference, b.describe(receipt).party
	b.keep(t)
}

// noteOwed keeps a payout or a debit that has left the bank, and that no receipt has booked yet.
func (b *Books) noteOwed(w api.Withdrawal) error {
	t := &Transfer{
		Reference: w.Reference, Party: phrase.Called(w.DisplayName, ownerOf(w.Account)), State: api.StateOwed, Amount: "-" + w.Amount, At: timeOf(w.Changed.At),
		payout: w.ID, payee: w.Payee, account: w.Account,
	}
	if b.keep(t); t.minor == nil {
		return fmt.Errorf("the owed payout %q: the amount %q is not a number", w.Reference, w.Amount)
	}
	if !b.period.ended(timeOf(b.export.Now)) {
		text := fmt.Sprintf("not booked yet: %s owes %s that have left the bank (%s)", w.Account, b.money.Amount(w.Amount), w.Payee)
		b.owed = append(b.owed, transaction{at: t.At, about: description{t.Party, text, w.Reference}})
	}
	return nil
}

func (b *Books) keep(t *Transfer) {
	t.minor, _ = new(big.Int).SetString(t.Amount, 10)
	b.references[t.payout+" "+payouts.Normal(t.Reference)] = t
}

// Continue prepares the books of a migrated cluster for [Books.Reconcile]. The bank has never seen the deposits
// that carried the balances, whose references have the prefix. So the transfers of the old cluster replace them.
func (b *Books) Continue(old []Transfer, prefix string) {
	book := func(t *Transfer, amount *big.Int) {
		if t.At.Before(b.period.From) {
			add(b.opening, posting{bank, amount})
		}
		if !b.period.ended(t.At) {
			add(b.closing, posting{bank, amount})
		}
	}
	for key, t := range b.references {
		if t.State == matching.Deposited && strings.HasPrefix(t.Reference, prefix) {
			book(t, new(big.Int).Neg(t.minor))
			delete(b.references, key)
		}
	}
	for _, t := range old {
		t.Archived, t.State, t.account = true, matching.Deposited, t.Party
		if t.minor, _ = new(big.Int).SetString(t.Amount, 10); t.minor.Sign() < 0 {
			t.State = treasury.Paid.String()
		}
		book(&t, t.minor)
		b.references["archived "+t.Receipt] = &t
	}
}

// has reports whether the books of the period contain a transfer.
func (b *Books) has(r *matching.Record) bool {
	return r.Booked() && !r.At.Before(b.period.From) && !b.period.ended(r.At)
}

// inOrder returns all transfers in the order of their receipts.
func (b *Books) inOrder() []*Transfer {
	return slices.SortedFunc(maps.Values(b.references), func(s, t *Transfer) int {
		first, _ := strconv.ParseUint(s.Receipt, 10, 64)
		second, _ := strconv.ParseUint(t.Receipt, 10, 64)
		return cmp.Or(s.At.Compare(t.At), cmp.Compare(first, second), strings.Compare(s.Reference, t.Reference))
	})
}

// Records returns all transfers for the matcher, in the order of their receipts.
func (b *Books) Records() (list []*matching.Record) {
	for _, t := range b.inOrder() {
		list = append(list, t.record())
	}
	return list
}

func (t *Transfer) record() *matching.Record {
	return &matching.Record{
		Reference: t.Reference, Account: t.account, Party: t.Party, Amount: t.minor, State: t.State, At: t.At,
		Receipt: t.Receipt, Archived: t.Archived, Withdrawal: t.payout, Payee: t.payee,
	}
}
