// Package payouts plans the bank transfers of a committee: as a file for its bank, or as a list.
//
// The transfers of one file are recorded by one command. Each has a reference that begins with the ID of
// the file: TV-20261223-221530-3F9A-0001. The cluster accepts a reference once, and no second one while the
// first has no result. So nothing is paid twice, even if a step is repeated or interrupted. The ID has the
// time at which the references were made, and everything else in the file is in the cluster, so the same file
// can be written again. Four random digits keep two admins apart who pay in the same second.
package payouts

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Transfer is a withdrawal that the committee pays by bank transfer.
type Transfer struct {
	Withdrawal api.Withdrawal
	To         sepa.Recipient
	Cents      uint64
	Text       string // for the recipient
	Problem    string // why no file for the bank can contain it
}

// Bank is what a plan needs to know besides the withdrawals.
type Bank struct {
	Money phrase.Money
	Own   string // IBAN of the committee, or ""
	Retry bool   // also repeat transfers that failed, and make those that were not sent before a recovery
	// ByHand plans a list from which people make the transfers, in any currency and to any kind of account.
	ByHand    bool
	NoAddress bool // the postal address of the committee is not known
	// Overdrawn has the id of a debit that waits for the admins' delay, by each account that will owe it.
	Overdrawn map[string]string
}

// Plan returns the withdrawals that wait for a transfer, the oldest first, and apart from them those
// that need somebody. A bank accepts all that are ready, so one recipient never blocks the others.
func Plan(list []api.Withdrawal, bank Bank) (ready, apart []Transfer) {
	for _, w := range list {
		t := bank.NewTransfer(w)
		switch {
		case IsCorrection(w.Payee):
			t.Problem = `it corrects a deposit, so make no transfer: see "Correct a deposit" in runbooks/accounting.md`
		case w.AccountOwes != "":
			t.Problem = fmt.Sprintf("its account owes %s for a debit, or for a payout that a recovery has lost", bank.Money.Amount(w.AccountOwes))
		case bank.Overdrawn[w.Account] != "":
			t.Problem = fmt.Sprintf("its account cannot cover the debit %.12s, which waits for the admins' delay", bank.Overdrawn[w.Account])
		case w.Registered != "" && !treasury.AccountID(w.Account).IsPaidTo(w.Payee, w.Registered):
			t.Problem = fmt.Sprintf("the admins have registered another account, %+q", w.Registered)
		case t.Problem != "" || w.State != treasury.Failed.String() || bank.Retry:
		case NotSent(w):
			t.Problem = "not sent: it was open at a recovery, and may have been cancelled in the lost part. Recall it, or ask its owner and use --retry"
		default:
			t.Problem = fmt.Sprintf("the transfer %s failed: ask for another account, or repeat it with --retry", w.Reference)
		}
		if t.Problem == "" {
			ready = append(ready, t)
		} else {
			apart = append(apart, t)
		}
	}
	for _, l := range [][]Transfer{ready, apart} {
		slices.SortFunc(l, func(a, b Transfer) int {
			return cmp.Or(cmp.Compare(a.Withdrawal.Requested.At, b.Withdrawal.Requested.At), cmp.Compare(a.Withdrawal.ID, b.Withdrawal.ID))
		})
	}
	return ready, apart
}

// NotSent reports whether a withdrawal has failed in a recovery, without any transfer.
func NotSent(w api.Withdrawal) bool { return w.State == treasury.Failed.String() && w.Reference == "" }

// NewTransfer reads the recipient of a withdrawal.
func (b Bank) NewTransfer(w api.Withdrawal) Transfer {
	t := Transfer{Withdrawal: w}
	to, err := sepa.FindRecipient(w.Payee)
	if err != nil && (!b.ByHand || IsMistyped(w.Payee)) {
		t.Problem = err.Error()
		return t
	}
	if to.Name == "" { // a bank wants one, and compares it with the account
		to.Name = cmp.Or(w.DisplayName, w.Account[strings.IndexByte(w.Account, '/')+1:])
	}
	t.To = to
	if t.Cents, err = strconv.ParseUint(w.Amount, 10, 64); err != nil {
		t.Cents = sepa.MaxCents + 1
	}
	switch err := t.Order(Reference("", 0)).Check(); {
	case !b.ByHand && !Euros(b.Money):
		t.Problem = "SEPA transfers euros only"
	case !b.ByHand && err != nil:
		t.Problem = err.Error()
	case to.IBAN != "" && to.IBAN == b.Own:
		t.Problem = "it is the bank account of the committee itself"
	case !b.ByHand && b.NoAddress && sepa.NeedsAddress(b.Own, to.IBAN):
		t.Problem = sepa.ErrNoAddress.Error()
	}
	return t
}

// IsMistyped reports whether an address has an IBAN of SEPA that is wrong. Other numbers cannot be checked.
func IsMistyped(address string) bool {
	return slices.ContainsFunc(treasury.IBANs(address), func(n treasury.IBAN) bool {
		const shortest = 13 // of a part that is meant as an IBAN
		return strings.Contains(n.Problem, "typing error") && len(n.Number) >= shortest
	})
}

// Order returns the transfer as it is in a file for the bank.
func (t Transfer) Order(reference string) sepa.Transfer {
	return sepa.Transfer{Reference: reference, To: t.To, Cents: t.Cents, Text: t.Text}
}

// Euros reports whether amounts are cents.
func Euros(money phrase.Money) bool { return money.Symbol == "EUR" && money.Decimals == 2 }
