package treasury

import (
	"slices"
	"strings"
)

// DoubtWithdrawals marks all open withdrawals as unknown, after records of payments may
// have been lost.
func (b *Book) DoubtWithdrawals(c Clock, by string) []Effect {
	var open []*Withdrawal
	for _, w := range b.withdrawals.Scan {
		if w.State.Open() && w.State != Unknown {
			open = append(open, w)
		}
	}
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

// A LostPayout is a payment outside whose withdrawal was lost in a recovery, a debit, or a row of a correction.
// While its account lacks the money, the book keeps it as owed.
type LostPayout struct {
	ID        ID // of the withdrawal that it becomes
	Account   AccountID
	Amount    Amount
	Payee     string
	Reference string // on the bank statement; it counts once
	By        string
	Recorded  Moment

	Correction Correction // zero for a lost payout and a debit
}

// owedKey orders the owed payouts by account.
func owedKey(account AccountID, reference string) string {
	normal, _ := NormalizeReference(reference)
	return string(account) + "\x00" + normal
}

func (p *LostPayout) validate() *Refusal {
	switch {
	case !p.Account.isDestination() && p.Account != Treasury:
		return malformed("account", ReasonUnsupported)
	case p.Payee == "" || len(p.Payee) > MaxPayee:
		return malformed("payee", ReasonOutOfRange)
	case p.Amount.IsZero() || p.Amount.Cmp(maxMoney) > 0:
		return refuse(InvalidTarget, Field{"reason", ReasonAmount})
	case p.IsCorrection() && !p.fitsCorrection():
		return malformed("correction", ReasonOutOfRange)
	}
	return nil
}

func (p *LostPayout) legs() []Leg {
	if p.IsCorrection() {
		return []Leg{{p.Account, Payer(p.Correction.Payer), p.Amount}}
	}
	return []Leg{{p.Account, Leaving, p.Amount}, {Leaving, External(Asset), p.Amount}}
}

// RecordLostPayout debits an account for a lost payout, since its owner could otherwise withdraw
// the money a second time. There are no effects if the account lacks the money: the payout is then owed.
//
// A failed withdrawal of the same amount was repeated in the lost part, and is paid now. The owner may also have
// recalled others there, to get the money for this one. So her failed withdrawals are recalled if that covers it.
func (b *Book) RecordLostPayout(l *Ledger, c Clock, p LostPayout) ([]Effect, *Refusal) {
	if refused := b.checkLostPayout(l, &p, p.Account.isDestination()); refused != nil {
		return nil, refused
	}
	r := &operation{b: b, l: l, c: c}
	if w := b.failedLike(p); w != nil && l.Check(p.legs()[1:]) == nil {
		r.markPaid(w, p)
		return r.effects, nil
	}
	failed, returned := b.failedUntilCovered(l, p.Account, p.legs())
	if p.Account.IsPayee() || l.Check(slices.Concat(returned, p.legs())) != nil {
		return nil, r.owe(p)
	}
	for i, w := range failed {
		r.recall(w, p.By, returned[i:i+1])
	}
	r.debit(p)
	return r.effects, nil
}

// Debit books money that is gone from the account of the treasury, a payer or a provider. It is a lost payout that
// matches and recalls no withdrawal. There are no effects if it is owed.
//
// A debit of the treasury replaces an owed payout of another account with its reference and amount, and returns it.
// It cannot replace the row of a correction.
func (b *Book) Debit(l *Ledger, c Clock, p LostPayout) (effects []Effect, replaced *LostPayout, refused *Refusal) {
	trial := b
	if old, owed := b.OwedPayout(p.Reference); owed && p.replaces(old) {
		replaced, trial = &old, b.Copy()
		trial.deleteOwed(old)
	}
	if refused := trial.checkLostPayout(l, &p, p.Account.Spendable()); refused != nil {
		return nil, nil, refused
	}
	if replaced != nil {
		b.deleteOwed(*replaced)
	}
	r := &operation{b: b, l: l, c: c}
	if l.Check(p.legs()) != nil {
		return nil, replaced, r.owe(p) // there is room if a row was replaced
	}
	r.debit(p)
	return r.effects, replaced, nil
}

// replaces reports whether a debit takes the place of an owed payout with its reference.
func (p *LostPayout) replaces(old LostPayout) bool {
	return p.Account == Treasury && old.Account != Treasury && old.Amount == p.Amount && !old.IsCorrection()
}

// owe keeps a lost payout until its account has the money.
func (r *operation) owe(p LostPayout) *Refusal {
	if r.b.owed.Len() >= MaxOwedPayouts {
		return limitExceeded(LimitOwedPayouts, MaxOwedPayouts)
	}
	p.Recorded = r.moment()
	r.b.putOwed(p)
	return nil
}

// ofTreasury reports whether the treasury must pay for an owed payout.
func (p *LostPayout) ofTreasury() bool { return p.Account == Treasury || p.Account.IsPayee() }

func (b *Book) putOwed(p LostPayout) {
	if _, twice := b.owed.Set(owedKey(p.Account, p.Reference), p); !twice && p.ofTreasury() {
		b.setAside = b.setAside.Add(p.Amount)
	}
}

// deleteOwed deletes the row of a lost payout, if it has one, and offers what was set aside for it.
func (b *Book) deleteOwed(p LostPayout) {
	if old, owed := b.owed.Delete(owedKey(p.Account, p.Reference)); owed && old.ofTreasury() {
		if b.setAside = b.setAside.Sub(old.Amount); b.rules2 {
			b.startSweep()
		}
	}
}

// SetAside returns the sum of the treasury's owed debits and of the owed payouts to payees. It is zero under rules 1,
// which let disbursements spend that money.
func (b *Book) SetAside() Amount {
	if !b.rules2 {
		return Amount{}
	}
	return b.setAside
}

// checkLostPayout checks a lost payout or a debit. Supported tells whether its kind of account can have one.
func (b *Book) checkLostPayout(l *Ledger, p *LostPayout, supported bool) *Refusal {
	if _, refused := b.newReference(p.Reference); refused != nil {
		return refused
	}
	if _, known := b.Withdrawal(p.ID); known {
		return refuse(InvalidTransition, Field{"withdrawal", p.ID.String()}, Field{"current", "requested"}, Field{"allowed", "none"})
	}
	if !supported {
		return malformed("account", ReasonUnsupported)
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

// failedLike returns a failed withdrawal with the account and the amount of a lost payout, or nil. From rules 2 on it
// must have its address too.
func (b *Book) failedLike(p LostPayout) (found *Withdrawal) {
	b.withdrawals.Scan(func(_ string, w *Withdrawal) bool {
		if w.Account == p.Account && w.State == Failed && w.Amount == p.Amount && (!b.rules2 || SameAddress(w.Payee, p.Payee)) {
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
	if p.Account == Treasury {
		r.b.flow(r.c, func(f *Flow) {
			r.b.stats.debited = r.b.stats.debited.Add(p.Amount)
			f.Debited = f.Debited.Add(p.Amount)
		})
	}
	r.addWithdrawal(w, p.By, reserved)
	r.markPaid(w, p)
}

// markPaid records that a requested or failed withdrawal is the one that a lost payout has paid.
func (r *operation) markPaid(w *Withdrawal, p LostPayout) {
	r.b.deleteOwed(p)
	normal, _ := NormalizeReference(p.Reference)
	r.b.references.Set(normal, w.ID)
	sent := *w
	sent.State, sent.Reference, sent.Payouts = Sent, p.Reference, w.Payouts+1
	sent.Taken = Take{}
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

// OwedPayout returns the owed payout with a reference, in any spelling.
func (b *Book) OwedPayout(reference string) (found LostPayout, ok bool) {
	normal, _ := NormalizeReference(reference)
	b.owed.Scan(func(key string, p LostPayout) bool {
		if ok = key[len(p.Account)+1:] == normal; ok {
			found = p
		}
		return !ok
	})
	return found, ok
}

// owedLike returns an owed payout to the payee of a disbursement, with its amount.
func (b *Book) owedLike(body Body) (LostPayout, bool) {
	return b.findOwed(body.Destination, func(p LostPayout) bool { return p.Account.IsPayee() && p.Amount == body.Amount })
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

// Collectable returns an owed payout that the balance of the treasury, a payer or a provider covers now.
func (b *Book) Collectable(l *Ledger, account AccountID) (LostPayout, bool) {
	return b.findOwed(account, func(p LostPayout) bool {
		hasRoom := p.IsCorrection() || b.withdrawals.Len() < MaxWithdrawals // a correction makes no withdrawal
		return !account.IsPayee() && hasRoom && l.Check(p.legs()) == nil
	})
}

// Collect debits an account for one owed payout, if there is a collectable one.
func (b *Book) Collect(l *Ledger, c Clock, account AccountID) []Effect {
	r := &operation{b: b, l: l, c: c}
	switch p, ok := b.Collectable(l, account); {
	case !ok:
	case p.IsCorrection():
		r.payCorrection(p)
	default:
		r.debit(p)
	}
	return r.effects
}

// Owed returns the sum of the lost payouts, debits and corrections that an account owes. A payee owes nothing: the
// treasury pays for her.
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
	p, owed := b.owed.Get(owedKey(account, reference))
	if !owed || p.Amount != amount {
		return notFound(KindOwedPayout, reference)
	}
	b.deleteOwed(p)
	return nil
}
