package payouts

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Transfer is a withdrawal that the committee pays by bank transfer.
type Transfer struct {
	Withdrawal api.Withdrawal
	To         sepa.Recipient
	Cents      uint64
	Text       string                // for the recipient; it begins with the reference
	Claims     []api.ClaimWithdrawal `json:",omitempty"` // the money that it takes from claims
	Problem    string                // why no file for the bank can contain it

	held Finding // the problem, if it is a fact of the books
}

// Bank is what a plan needs to know besides its candidates.
type Bank struct {
	Books
	Own   string // IBAN of the committee, or ""
	Retry bool   // also repeat transfers that failed, and make those that were not sent before a recovery
	// ByHand plans a list from which people make the transfers, in any currency and to any kind of account.
	ByHand    bool
	NoAddress bool // the postal address of the committee is not known
}

const correctsDeposit = `it corrects a deposit, so make no transfer: see "Correct a deposit" in runbooks/accounting.md`

// Plan returns the candidates that can be transferred, the oldest first, and apart from them those that need somebody.
// A bank accepts all that are ready, so one recipient never blocks the others. A candidate is an open withdrawal, or
// one from [Books.Unrequested].
func Plan(candidates []api.Withdrawal, bank Bank) (ready, apart []Transfer) {
	list := slices.SortedStableFunc(slices.Values(candidates), func(a, b api.Withdrawal) int { return cmp.Compare(a.Requested.At, b.Requested.At) })
	held := map[int]Finding{}
	for _, f := range bank.check(list) {
		if f.Holds {
			held[f.Row] = f
		}
	}
	for i, w := range list {
		t := bank.newTransfer(w)
		switch {
		case IsCorrection(w.Payee):
			t.Problem = correctsDeposit
		case held[i].Holds:
			t.Problem, t.held = held[i].inList, held[i]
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
	return ready, apart
}

// SetText sets the text of a recorded transfer for its recipient.
func (t *Transfer) SetText(text string) { t.Text = t.Withdrawal.Reference + " " + text }

// Held reports whether a fact of the books holds the transfer back, which may end.
func (t Transfer) Held() bool { return t.held.Holds }

// MayBePaid reports whether a debit of the bank holds the transfer back. Nobody may then recall it, or record it as failed.
func (t Transfer) MayBePaid() bool { return t.held.mayBePaid }

// Next returns the step that ends the hold of a transfer.
func (t Transfer) Next() string { return t.held.Next }

// Why returns the reason for which a transfer is apart, with the next step.
func (t Transfer) Why() string {
	if t.held.Holds {
		return t.held.String()
	}
	return t.Problem + "."
}

// NotSent reports whether a withdrawal has failed in a recovery, without any transfer.
func NotSent(w api.Withdrawal) bool { return w.State == treasury.Failed.String() && w.Reference == "" }

// newTransfer reads the recipient of a withdrawal.
func (b Bank) newTransfer(w api.Withdrawal) Transfer {
	t := Transfer{Withdrawal: w, Claims: b.Taken[w.ID]}
	to, err := sepa.FindRecipient(Address(w))
	if err != nil && (!b.ByHand || claim.IsMistyped(w.Payee)) {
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
	switch err := t.order(Reference("", 0)).Check(); {
	case !b.ByHand && !bankname.Euros(b.Money):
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

// SEPAProblem returns the reason why SEPA cannot make a transfer of euros, or "". It ignores local settings.
func SEPAProblem(w api.Withdrawal) string {
	w.Registered = "" // a corrected name must not move a recorded transfer from a list into a file
	return Bank{Books: Books{Money: phrase.Money{Symbol: "EUR", Decimals: 2}}}.newTransfer(w).Problem
}

// ProblemByHand returns the reason why not even a person should make a transfer to a withdrawal's address, or "".
func ProblemByHand(w api.Withdrawal) string {
	if IsCorrection(w.Payee) {
		return correctsDeposit
	}
	return Bank{ByHand: true}.newTransfer(w).Problem
}

// order returns the transfer as it is in a file for the bank.
func (t Transfer) order(reference string) sepa.Transfer {
	return sepa.Transfer{Reference: reference, To: t.To, Cents: t.Cents, Text: t.Text}
}
