package treasury

import (
	"slices"
	"strings"
)

// DoubtWithdrawals marks all open withdrawals as unknown, after records of payments may
// have been lost.
func (b *Book) DoubtWithdrawals(c Clock, by string) []Effect {
	var open []*Withdrawal
	b.withdrawals.Scan(func(_ string, w *Withdrawal) bool {
		if w.State.Open() && w.State != Unknown {
			open = append(open, w)
		}
		return true
	})
	r := &operation{b: b, c: c}
	for _, w := range open {
		next := *w
		next.State = Unknown
		r.recordWithdrawal(&next, ActUnknown, by, nil)
	}
	return r.effects
}

// MaxOwedPayouts bounds the lost payouts that wait for money.
const MaxOwedPayouts = 4_096

// A LostPayout is a payment outside whose withdrawal was lost in a recovery. While its account
// lacks the money, the book keeps it as owed.
type LostPayout struct {
	ID        ID // of the withdrawal that it becomes
	Account   AccountID
	Amount    Amount
	Payee     string
	Reference string // on the bank statement; it counts once
	By        string
	Recorded  Moment
}

// owedKey orders the owed payouts by account.
func owedKey(account AccountID, reference string) string {
	normal, _ := NormalizeReference(reference)
	return string(account) + "\x00" + normal
}

func (p *LostPayout) validate() *Refusal {
	switch {
	case !p.Account.isDestination():
		return malformed("account", ReasonUnsupported)
	case p.Payee == "" || len(p.Payee) > MaxPayee:
		return malformed("payee", ReasonOutOfRange)
	case p.Amount.IsZero() || p.Amount.Cmp(maxMoney) > 0:
		return refuse(InvalidTarget, Field{"reason", ReasonAmount})
	}
	return nil
}

func (p *LostPayout) legs() []Leg {
	return []Leg{{p.Account, Leaving, p.Amount}, {Leaving, External(Asset), p.Amount}}
}

// RecordLostPayout debits an account for a lost payout, since its owner could otherwise withdraw
// the money a second time. There are no effects if the account lacks the money: the payout is then owed.
//
// A failed withdrawal of the same amount was repeated in the lost part, and is paid now. The owner may also have
// recalled others there, to get the money for this one. So her failed withdrawals are recalled if that covers it.
func (b *Book) RecordLostPayout(l *Ledger, c Clock, p LostPayout) ([]Effect, *Refusal) {
	if refused := b.checkLostPayout(l, &p); refused != nil {
		return nil, refused
	}
	r := &operation{b: b, l: l, c: c}
	if w := b.failedLike(p); w != nil && l.Check(p.legs()[1:]) == nil {
		r.markPaid(w, p)
		return r.effects, nil
	}
	failed, returned := b.failedUntilCovered(l, p.Account, p.legs())
	covered := !p.Account.IsPayee() && l.Check(slices.Concat(returned, p.legs())) == nil
	if !covered && b.owed.Len() >= MaxOwedPayouts {
		return nil, limitExceeded(LimitOwedPayouts, MaxOwedPayouts)
	}

	if !covered {
		p.Recorded = r.moment()
		b.owed.Set(owedKey(p.Account, p.Reference), p)
		return nil, nil
	}
	for i, w := range failed {
		r.recall(w, p.By, returned[i:i+1])
	}
	r.debit(p)
	return r.effects, nil
}

func (b *Book) checkLostPayout(l *Ledger, p *LostPayout) *Refusal {
	if _, refused := b.newReference(p.Reference); refused != nil {
		return refused
	}
	if _, known := b.Withdrawal(p.ID); known {
		return refuse(InvalidTransition, Field{"withdrawal", p.ID.String()}, Field{"current", "requested"}, Field{"allowed", "none"})
	}
	if refused := p.validate(); refused != nil {
		return refused
	}
	_, open := l.Account(p.Account)
	if _, registered := b.payees.Get(strings.TrimPrefix(string(p.Account), payeePrefix)); !open && !registered {
		return refuse(InvalidTarget, Field{"reason", ReasonUnknownAccount}, Field{"account", string(p.Account)})
	}
	if b.withdrawals.Len() >= MaxWithdrawals {
		return limitExceeded(LimitWithdrawals, MaxWithdrawals)
	}
	return nil
}

// failedLike returns a failed withdrawal with the account and the amount of a lost payout, or nil.
func (b *Book) failedLike(p LostPayout) (found *Withdrawal) {
	b.withdrawals.Scan(func(_ string, w *Withdrawal) bool {
		if w.Account == p.Account && w.State == Failed && w.Amount == p.Amount {
			found = w
		}
		return found == nil
	})
	return found
}

// maxRecalled bounds the withdrawals that one lost payout recalls.
const maxRecalled = 16

// failedUntilCovered returns failed withdrawals of an account, and the legs that recall them, until a debit is possible.
func (b *Book) failedUntilCovered(l *Ledger, account AccountID, debit []Leg) (failed []*Withdrawal, returned []Leg) {
	covered := l.Check(debit) == nil
	b.withdrawals.Scan(func(_ string, w *Withdrawal) bool {
		if !covered && w.Account == account && w.State == Failed {
			failed, returned = append(failed, w), append(returned, Leg{Leaving, account, w.Amount})
			covered = l.Check(slices.Concat(returned, debit)) == nil
		}
		return !covered && len(failed) < maxRecalled
	})
	return failed, returned
}

// debit records the withdrawal of a lost payout from request to paid. Its legs are checked.
func (r *operation) debit(p LostPayout) {
	w := &Withdrawal{ID: p.ID, Account: p.Account, Amount: p.Amount, Payee: p.Payee}
	reserved := p.legs()[:1]
	r.l.Post(reserved)
	r.addWithdrawal(w, p.By, reserved)
	r.markPaid(w, p)
}

// markPaid records that a requested or failed withdrawal is the one that a lost payout has paid.
func (r *operation) markPaid(w *Withdrawal, p LostPayout) {
	r.b.owed.Delete(owedKey(p.Account, p.Reference))
	normal, _ := NormalizeReference(p.Reference)
	r.b.references.Set(normal, w.ID)
	sent := *w
	sent.State, sent.Reference, sent.Payouts = Sent, p.Reference, w.Payouts+1
	r.recordWithdrawal(&sent, ActPayout, p.By, nil, Field{"reference", p.Reference})
	paid, left := sent, p.legs()[1:]
	paid.State = Paid
	r.l.Post(left)
	r.recordWithdrawal(&paid, ActPaid, p.By, left, Field{"reference", p.Reference})
}

// OwedPayouts yields the lost payouts that wait for money, by account.
func (b *Book) OwedPayouts(yield func(LostPayout) bool) {
	b.owed.Scan(func(_ string, p LostPayout) bool { return yield(p) })
}

// findOwed returns the first owed payout of an account that matches.
func (b *Book) findOwed(account AccountID, matches func(LostPayout) bool) (LostPayout, bool) {
	if b.owed.Len() == 0 {
		return LostPayout{}, false
	}
	key, p, ok := b.owed.Ceiling(owedKey(account, ""))
	for ; ok && p.Account == account; key, p, ok = b.owed.Ceiling(key + "\x00") {
		if matches(p) {
			return p, true
		}
	}
	return LostPayout{}, false
}

// Collectable returns an owed payout that a payer's or a provider's balance covers now.
func (b *Book) Collectable(l *Ledger, account AccountID) (LostPayout, bool) {
	return b.findOwed(account, func(p LostPayout) bool {
		return !account.IsPayee() && b.withdrawals.Len() < MaxWithdrawals && l.Check(p.legs()) == nil
	})
}

// Collect debits an account for one owed payout, if there is a collectable one.
func (b *Book) Collect(l *Ledger, c Clock, account AccountID) []Effect {
	r := &operation{b: b, l: l, c: c}
	if p, ok := b.Collectable(l, account); ok {
		r.debit(p)
	}
	return r.effects
}

// Owed returns the sum of the lost payouts that a payer or a provider owes. A payee owes nothing: the treasury pays for her.
func (b *Book) Owed(account AccountID) (sum Amount) {
	b.findOwed(account, func(p LostPayout) bool {
		if !account.IsPayee() {
			sum = sum.Add(p.Amount)
		}
		return false
	})
	return sum
}

// checkNotOwing refuses to let more money leave for an account that owes a lost payout.
func (b *Book) checkNotOwing(account AccountID) *Refusal {
	if owed := b.Owed(account); !owed.IsZero() {
		return refuse(InsufficientFunds, Field{"reason", ReasonLostPayout}, Field{"account", string(account)}, Field{"owed", owed.String()})
	}
	return nil
}

// DropOwedPayout deletes an owed payout that was a mistake, or that the committee gives up.
func (b *Book) DropOwedPayout(account AccountID, amount Amount, reference string) *Refusal {
	key := owedKey(account, reference)
	if p, owed := b.owed.Get(key); !owed || p.Amount != amount {
		return notFound(KindOwedPayout, reference)
	}
	b.owed.Delete(key)
	return nil
}
