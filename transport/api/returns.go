package api

import (
	"fmt"

	"github.com/tallyvault/tallyvault/treasury"
)

// Return is the deposit that has brought a transfer back after it was recorded as paid.
type Return struct {
	Reference   string `json:"reference" doc:"of the deposit, in lower case"`
	Amount      string `json:"amount,omitempty" doc:"minor units; absent, like at and leaf, while the node lacks the receipt"`
	At          int64  `json:"at,omitempty" doc:"when it was recorded, unix ms"`
	Leaf        Uint64 `json:"leaf,omitempty" doc:"its receipt: /v1/receipts/{leaf}"`
	PaidAgainBy string `json:"paid_again_by,omitempty" doc:"the open or paid disbursement that repeats the payment; omitted in lists, except that of returned withdrawals"`
}

// Returned returns the deposit that has brought the disbursement's bank transfer back, or nil.
func (d Disbursement) Returned() *Return {
	if d.Transfer == nil {
		return nil
	}
	return d.Transfer.Returned
}

// LatestAt returns the time of the latest step of a withdrawal, which can be its return, in unix ms.
func (w Withdrawal) LatestAt() int64 {
	if w.Returned != nil {
		return max(w.Changed.At, w.Returned.At)
	}
	return w.Changed.At
}

// AwaitsRepeat reports whether a payment to a payee came back, and no disbursement is known to repeat it.
func (w Withdrawal) AwaitsRepeat() bool {
	return w.Returned != nil && w.Returned.PaidAgainBy == "" && treasury.AccountID(w.Account).IsPayee()
}

// MarkAddress sets NewAddress and CameBack of an open withdrawal, from the earlier transfers in a list.
func (w *Withdrawal) MarkAddress(history []Withdrawal) {
	w.NewAddress, w.CameBack = true, ""
	account, latest := treasury.AccountID(w.Account), int64(0)
	for _, old := range history {
		isOwn := old.Account == w.Account || old.Account == string(account.Holder()) // a recall gives it to the holder
		if !isOwn || old.Debit || !account.IsPaidTo(w.Payee, old.Payee) {
			continue
		}
		at, cameBack := old.Changed.At, old.Reference
		switch {
		case old.Returned != nil:
			at = max(at, old.Returned.At)
		case old.State == treasury.Paid.String():
			w.NewAddress, cameBack = false, ""
		case old.Reference == "", old.State == treasury.Sent.String(), old.State == treasury.Unknown.String():
			continue
		}
		if at >= latest {
			latest, w.CameBack = at, cameBack
		}
	}
}

// Clause describes the return after "the transfer". It writes amounts and times with the given functions.
func (r Return) Clause(amount func(minor string) string, time func(unixMs int64) string) string {
	text := "came back"
	if r.Amount != "" {
		text += " with " + amount(r.Amount) + " on " + time(r.At)
	}
	if r.PaidAgainBy != "" {
		text += fmt.Sprintf("; the disbursement %.12s pays it again", r.PaidAgainBy)
	}
	return text
}
