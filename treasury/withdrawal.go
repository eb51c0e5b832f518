package treasury

import (
	"cmp"
	"slices"
)

// WithdrawalState is the state of a withdrawal.
type WithdrawalState uint8

// The states of a withdrawal.
const (
	Requested WithdrawalState = iota + 1 // waits for the committee's payout
	Sent                                 // paid outside; the result is not reported yet
	Unknown                              // somebody checked the payment and could not find out the result
	Failed                               // the payment did not arrive; another payout is allowed
	Paid
	Recalled // cancelled by its owner or by the committee

	withdrawalStates = iota + 1
)

var withdrawalNames = [withdrawalStates]string{"", "requested", "sent", "unknown", "failed", "paid", "recalled"}

// String returns the state's name in JSON and on screens.
func (s WithdrawalState) String() string { return withdrawalNames[s] }

// Open reports whether the money is still in the account leaving.
func (s WithdrawalState) Open() bool { return s >= Requested && s <= Failed }

// MaxOpenWithdrawals bounds the open withdrawals of an account.
const MaxOpenWithdrawals = 64

// MaxReference bounds the length of a payment reference.
const MaxReference = 128

// Withdrawal is money on its way out of the ledger. A change replaces a stored
// value and never modifies it.
type Withdrawal struct {
	ID       ID // of the requesting command, or of the disbursement to a payee
	Sequence uint64
	Account  AccountID // the owner's account
	Amount   Amount
	Payee    string // payment address outside the ledger
	State    WithdrawalState
	// Reference names the latest payment outside; Payouts counts them.
	Reference          string
	Payouts            uint32
	Steps              uint64
	Requested, Changed Moment
	Taken              Take // of the latest payout, from rules 4 on
}

// Withdraw requests a payout of an account's money and moves it to the account
// leaving. The caller has checked that the account belongs to the principal.
func (b *Book) Withdraw(l *Ledger, c Clock, by string, id ID, account AccountID, amount Amount, payee string) ([]Effect, *Refusal) {
	if b.paused.all {
		return nil, b.refusePaused()
	}
	if _, known := b.withdrawals.Get(string(id[:])); known {
		return nil, refuse(InvalidTransition, Field{"withdrawal", id.String()}, Field{"current", "requested"}, Field{"allowed", "none"})
	}
	if payee == "" || len(payee) > MaxPayee {
		return nil, malformed("payee", ReasonOutOfRange)
	}
	if n, _ := b.openByOwner.Get(string(account)); n >= MaxOpenWithdrawals {
		return nil, limitExceeded(LimitOpenWithdrawals, MaxOpenWithdrawals)
	}
	if b.withdrawals.Len() >= MaxWithdrawals {
		return nil, limitExceeded(LimitWithdrawals, MaxWithdrawals)
	}
	if refused := cmp.Or(b.checkNotOwing(account), b.checkPayoutAddress(account, payee)); refused != nil {
		return nil, refused
	}
	legs := []Leg{{account, Leaving, amount}}
	if refused := l.Check(legs); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	l.Post(legs)
	r.addWithdrawal(&Withdrawal{ID: id, Account: account, Amount: amount, Payee: payee}, by, legs)
	return r.effects, nil
}

// addWithdrawal stores a new withdrawal after its money has moved.
func (r *operation) addWithdrawal(w *Withdrawal, by string, legs []Leg) {
	w.Sequence, w.State, w.Requested = r.b.withdrawn+1, Requested, r.moment()
	r.recordWithdrawal(w, ActWithdraw, by, legs)
}

// recordWithdrawal stores the new version of a withdrawal and adds the effect.
func (r *operation) recordWithdrawal(w *Withdrawal, action Action, by string, legs []Leg, facts ...Field) {
	w.Steps++
	w.Changed = r.moment()
	r.b.putWithdrawal(w)
	r.effects = append(r.effects, WithdrawalStep{Withdrawal: w, Number: w.Steps, Action: action, By: by, Legs: legs, Facts: facts})
}

// putWithdrawal stores a withdrawal and updates the indexes.
func (b *Book) putWithdrawal(w *Withdrawal) {
	old, known := b.withdrawals.Set(string(w.ID[:]), w)
	b.withdrawn = max(b.withdrawn, w.Sequence)
	owner := string(w.Account)
	if known {
		owner = string(old.Account) // a recall gives a payee's withdrawal to the treasury
	}
	switch wasOpen := known && old.State.Open(); {
	case w.State.Open() && !wasOpen:
		open, _ := b.openByOwner.Get(owner)
		b.openByOwner.Set(owner, open+1)
		b.leaving = b.leaving.Add(w.Amount)
	case !w.State.Open() && wasOpen:
		b.leaving = b.leaving.Sub(w.Amount)
		countDown(b.openByOwner, owner)
	}
}

// Withdrawal returns a withdrawal, which the caller must not change.
func (b *Book) Withdrawal(id ID) (*Withdrawal, bool) { return b.withdrawals.Get(string(id[:])) }

// findWithdrawal returns a withdrawal if it is in one of the states.
func (b *Book) findWithdrawal(id ID, states ...WithdrawalState) (*Withdrawal, *Refusal) {
	w, ok := b.Withdrawal(id)
	if !ok {
		return nil, notFound(KindWithdrawal, id.String())
	}
	if !slices.Contains(states, w.State) {
		return nil, w.refuseState(withdrawalSteps[w.State])
	}
	return w, nil
}

func (w *Withdrawal) refuseState(steps string) *Refusal {
	return refuse(InvalidTransition, Field{"withdrawal", w.ID.String()}, Field{"current", w.State.String()}, Field{"allowed", steps})
}

// withdrawalSteps lists the commands that each state allows.
var withdrawalSteps = [withdrawalStates]string{
	Requested: "payout,cancel_withdrawal",
	Sent:      "record_payout",
	Unknown:   "record_payout",
	Failed:    "payout,cancel_withdrawal",
	Paid:      "none",
	Recalled:  "none",
}

// Recall returns the money of a withdrawal to its owner, unless a payment is under
// way. A withdrawal without any payout is deleted: owners can request and recall
// without anybody else, so that must leave nothing behind. The receipts stay.
func (b *Book) Recall(l *Ledger, c Clock, by string, id ID, account AccountID) ([]Effect, *Refusal) {
	// The answer for another owner's withdrawal is the one for an unknown id.
	if w, known := b.Withdrawal(id); known && w.Account != account {
		return nil, notFound(KindWithdrawal, id.String())
	}
	w, refused := b.findWithdrawal(id, Requested, Failed)
	if refused != nil {
		return nil, refused
	}
	// If the bank may have paid it, its owner must not get the money back and ask for another amount.
	legs := []Leg{{Leaving, w.Account, w.Amount}}
	if refused := cmp.Or(b.checkHeldBack(w.Account, w.Amount), l.Check(legs)); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	r.recall(w, by, legs)
	return r.effects, nil
}

// MaxRecalls bounds the withdrawals of one [Book.RecallAll].
const MaxRecalls = 64

// RecallAll does for the committee what [Book.Recall] does for an owner: for all withdrawals, or for none.
// The money of a payee's withdrawal returns to the treasury.
func (b *Book) RecallAll(l *Ledger, c Clock, by string, ids []ID) ([]Effect, *Refusal) {
	if refused := ValidateRecalls(ids); refused != nil {
		return nil, refused
	}
	list, legs := make([]Withdrawal, len(ids)), make([]Leg, len(ids))
	for i, id := range ids {
		w, refused := b.findWithdrawal(id, Requested, Failed)
		if refused != nil {
			return nil, refused
		}
		if list[i] = *w; w.Account.IsPayee() {
			list[i].Account = Treasury
		}
		legs[i] = Leg{Leaving, list[i].Account, w.Amount}
	}
	if refused := l.Check(legs); refused != nil {
		return nil, refused
	}
	r := &operation{b: b, l: l, c: c}
	for i := range list {
		if r.recall(&list[i], by, legs[i:i+1]); list[i].Account == Treasury {
			b.compensate(c, list[i].Amount)
		}
	}
	return r.effects, nil
}

// ValidateRecalls checks the list of a [Book.RecallAll] by itself.
func ValidateRecalls(ids []ID) *Refusal {
	if len(ids) == 0 || len(ids) > MaxRecalls {
		return limitExceeded(LimitRecalls, MaxRecalls)
	}
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			return malformed("withdrawals", ReasonTwice)
		}
	}
	return nil
}

// recall posts the checked legs that return the money of a withdrawal.
func (r *operation) recall(w *Withdrawal, by string, legs []Leg) {
	r.l.Post(legs)
	next := *w
	next.State = Recalled
	r.recordWithdrawal(&next, ActRecall, by, legs)
	if next.Payouts == 0 {
		r.b.withdrawals.Delete(string(w.ID[:]))
	}
}

// Payout records the reference under which the committee pays a withdrawal outside.
// A reference can never be used again, in whatever spelling, so nothing is paid twice
// by mistake.
func (b *Book) Payout(c Clock, by string, id ID, reference string) ([]Effect, *Refusal) {
	w, refused := b.findWithdrawal(id, Requested, Failed)
	if refused != nil {
		return nil, refused
	}
	if b.paused.all {
		return nil, b.refusePaused()
	}
	if refused := cmp.Or(b.checkNotOwing(w.Account), b.checkPayoutAddress(w.Account, w.Payee), b.checkHeldBack(w.Account, w.Amount)); refused != nil {
		return nil, refused
	}
	normal, refused := b.newReference(reference)
	if refused != nil {
		return nil, refused
	}

	r := &operation{b: b, c: c}
	b.references.Set(normal, id)
	next := *w
	next.State, next.Reference, next.Payouts = Sent, reference, w.Payouts+1
	next.Taken = Take{}
	r.recordWithdrawal(&next, ActPayout, by, nil, Field{"reference", reference})
	return r.effects, nil
}

// PayOutAtOnce makes a withdrawal and its payout in one step, only to the registered address of a payer or a provider.
func (b *Book) PayOutAtOnce(l *Ledger, c Clock, by string, id ID, account AccountID, amount Amount, payee, reference string) ([]Effect, *Refusal) {
	if _, has := b.payoutAddresses.Get(account); !has {
		return nil, refuse(InvalidTarget, Field{"reason", ReasonNoAddress}, Field{"account", string(account)})
	}
	_, used := b.newReference(reference)
	if refused := cmp.Or(used, b.checkHeldBack(account, amount)); refused != nil {
		return nil, refused
	}
	requested, refused := b.Withdraw(l, c, by, id, account, amount, payee)
	if refused != nil {
		return nil, refused
	}
	sent, refused := b.Payout(c, by, id, reference)
	if refused != nil {
		panic("treasury: a payout was checked and is refused: " + refused.Error())
	}
	return append(requested, sent...), nil
}

// newReference returns the normal form of a reference that no payment has used.
func (b *Book) newReference(reference string) (string, *Refusal) {
	normal, valid := NormalizeReference(reference)
	if len(reference) > MaxReference {
		return "", malformed("reference", ReasonOutOfRange)
	}
	if !valid {
		return "", malformed("reference", ReasonCharacters)
	}
	if used, ok := b.references.Get(normal); ok {
		return "", refuse(InvalidTransition, Field{"reference", reference}, Field{"current", "used"}, Field{"allowed", "none"}, Field{"withdrawal", used.String()})
	}
	if _, owed := b.OwedPayout(reference); owed {
		return "", refuse(InvalidTransition, Field{"reference", reference}, Field{"current", "owed"}, Field{"allowed", "none"})
	}
	return normal, nil
}

// RecordPayout records the result of a payment outside. While the result is
// unknown, the withdrawal can be neither paid again nor recalled. The record of the payment
// itself may be lost, see [Book.DoubtWithdrawals]; the reference is then the one that the
// bank statement has.
func (b *Book) RecordPayout(l *Ledger, c Clock, by string, id ID, reference string, result WithdrawalState) ([]Effect, *Refusal) {
	w, refused := b.findWithdrawal(id, Sent, Unknown)
	if refused != nil {
		return nil, refused
	}
	stated, _ := NormalizeReference(reference)
	if recorded, _ := NormalizeReference(w.Reference); stated != recorded && w.Reference != "" {
		return nil, refuse(InvalidTransition, Field{"withdrawal", id.String()}, Field{"current", "other_reference"}, Field{"allowed", w.Reference})
	}
	action := map[WithdrawalState]Action{Paid: ActPaid, Failed: ActUnpaid, Unknown: ActUnknown}[result]
	if action == "" {
		return nil, malformed("result", ReasonUnsupported)
	}
	if result == w.State {
		return nil, w.refuseState("paid,failed")
	}
	var legs []Leg
	if result == Paid {
		if w.Reference == "" {
			if stated, refused = b.newReference(reference); refused != nil {
				return nil, refused
			}
		}
		legs = []Leg{{Leaving, External(Asset), w.Amount}}
		if refused := l.Check(legs); refused != nil {
			return nil, refused
		}
	}

	r := &operation{b: b, l: l, c: c}
	next := *w
	next.State = result
	if legs != nil {
		l.Post(legs)
		if w.Reference == "" {
			b.references.Set(stated, id)
			next.Reference, next.Payouts = reference, w.Payouts+1
		}
	}
	r.recordWithdrawal(&next, action, by, legs, Field{"reference", reference})
	return r.effects, nil
}
