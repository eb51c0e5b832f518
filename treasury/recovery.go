package treasury

import "slices"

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

// RecordLostPayout records a payment outside whose withdrawal was lost in a recovery. The money
// is in its owner's account again, so the owner could otherwise withdraw it a second time. The
// reference is the one on the bank statement, and counts once.
//
// The owner may have recalled another withdrawal in the lost part, to get the money for this one. So her
// failed withdrawals are recalled as far as the account lacks money.
func (b *Book) RecordLostPayout(l *Ledger, c Clock, by string, id ID, account AccountID, amount Amount, payee, reference string) ([]Effect, *Refusal) {
	normal, refused := b.newReference(reference)
	if refused != nil {
		return nil, refused
	}
	if _, known := b.Withdrawal(id); known {
		return nil, refuse(InvalidTransition, Field{"withdrawal", id.String()}, Field{"current", "requested"}, Field{"allowed", "none"})
	}
	if !account.isDestination() || account.IsPayee() {
		return nil, malformed("account", ReasonUnsupported)
	}
	if payee == "" || len(payee) > MaxPayee {
		return nil, malformed("payee", ReasonOutOfRange)
	}
	if b.withdrawals.Len() >= MaxWithdrawals {
		return nil, limitExceeded(LimitWithdrawals, MaxWithdrawals)
	}
	reserved, left := []Leg{{account, Leaving, amount}}, []Leg{{Leaving, External(Asset), amount}}
	failed, returned := b.failedUntilCovered(l, account, reserved)
	if refused := l.Check(slices.Concat(returned, reserved, left)); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	for i, w := range failed {
		r.recall(w, by, returned[i:i+1])
	}
	l.Post(reserved)
	w := &Withdrawal{ID: id, Account: account, Amount: amount, Payee: payee}
	r.addWithdrawal(w, by, reserved)
	sent := *w
	b.references.Set(normal, id)
	sent.State, sent.Reference, sent.Payouts = Sent, reference, 1
	r.recordWithdrawal(&sent, ActPayout, by, nil, Field{"reference", reference})
	paid := sent
	paid.State = Paid
	l.Post(left)
	r.recordWithdrawal(&paid, ActPaid, by, left, Field{"reference", reference})
	return r.effects, nil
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
