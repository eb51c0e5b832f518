package payouts

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// BankDebit returns the hold of a transfer that a debit of the bank may have paid, be its line recorded or only posted.
func (b Books) BankDebit(w api.Withdrawal) (Finding, bool) {
	if f, found := b.PostedDebit(w); found {
		return f, true
	}
	const next = "Decide that line first: tallyvault treasury record-statement --post"
	if at := slices.IndexFunc(b.Undecided, func(n treasury.Line) bool { return holdsBack(n, w) }); at >= 0 {
		return debitHold(w, b.debitWords(b.Undecided[at])+" is undecided", next), true
	}
	if w.HeldBack {
		return debitHold(w, "a debit of the bank is undecided", next), true
	}
	return Finding{}, false
}

// PostedDebit is [Books.BankDebit] for the posted statements alone. The cluster's rules know nothing of those.
func (b Books) PostedDebit(w api.Withdrawal) (Finding, bool) {
	pays := func(k fsm.Booking) bool {
		return treasury.BookingKind(k.Kind) == treasury.BookPaid && fsm.Identity(k.Withdrawal).String() == w.ID
	}
	for _, p := range b.Posted {
		for _, l := range p.Lines {
			if n := l.Line(p.BankAccount); holdsBack(n, w) || slices.ContainsFunc(l.Bookings, pays) {
				id := phrase.Quote(p.ID)
				next := "Approve that statement first: tallyvault command approve " + id + ". If it is wrong: tallyvault command decline " + id + " --reason TEXT"
				return debitHold(w, b.debitWords(n)+" is in the posted statement "+p.ID, next), true
			}
		}
	}
	return Finding{}, false
}

func holdsBack(n treasury.Line, w api.Withdrawal) bool {
	amount, _ := decimal.Amount(w.Amount) // its reader has checked it
	return n.HoldsBack(treasury.AccountID(w.Account), amount)
}

func (b Books) debitWords(n treasury.Line) string {
	return "the bank's debit of " + b.Money.Amount(n.Amount.String()) + " on " + n.Day
}

func debitHold(w api.Withdrawal, debit, next string) Finding {
	f := hold(w, "may have been paid already: "+debit, next)
	f.mayBePaid = true
	return f
}
