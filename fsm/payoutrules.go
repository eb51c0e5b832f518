package fsm

import (
	"cmp"
	"crypto/sha256"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// apply records the references of bank transfers, before anybody makes them.
func (b *Payout) apply(a *apply, signers []string) ([]Field, *Refusal) {
	one := func(row PayoutRow) ([]treasury.Effect, *Refusal) {
		if !genesis.PlainText(row.Reference, treasury.MaxReference) {
			return nil, outOfRange("reference")
		}
		if row.IsUnrequested() && a.s.rules.number >= rules2 {
			return a.payOutAtOnce(signers, row)
		}
		if refusal := a.s.checkTerms(row.Withdrawal, row.PaymentTerms); refusal != nil {
			return nil, refusal
		}
		effects, refused := a.s.book.Payout(treasuryClock(a.s), joinNames(signers), row.Withdrawal, row.Reference)
		return effects, fromTreasury(refused)
	}
	if len(b.Payouts) == 0 {
		return a.finishPayment(one(PayoutRow{b.Withdrawal, b.Reference, b.PaymentTerms}))
	}
	if refusal := checkList("payouts", len(b.Payouts), PayoutResult{b.Withdrawal, b.Reference, "", b.PaymentTerms}); refusal != nil {
		return nil, refusal
	}
	return a.eachPayment(len(b.Payouts), func(i int) ([]treasury.Effect, *Refusal) { return one(b.Payouts[i]) })
}

// IsUnrequested reports whether a payment makes its withdrawal itself: it has terms, but no id.
func (r PayoutRow) IsUnrequested() bool {
	return r.Withdrawal == [32]byte{} && r.PaymentTerms != PaymentTerms{}
}

// PayoutID returns the id of the withdrawal that a payout without a request makes.
func PayoutID(reference string) Identity { return Identity(derivedID("payout ", reference)) }

// LostPayoutID returns the id of the withdrawal for a payout that is recorded after a recovery has lost it.
func LostPayoutID(reference string) Identity {
	return Identity(derivedID("lost withdrawal ", reference))
}

// DebitID returns the id of the withdrawal that a debit makes.
func DebitID(reference string) Identity { return Identity(derivedID("debit ", reference)) }

func derivedID(kind, reference string) treasury.ID {
	normal, _ := treasury.NormalizeReference(reference) // the book refuses an invalid one
	return sha256.Sum256([]byte(kind + normal))
}

// payOutAtOnce pays a payer or a provider without her request. All checks of withdraw apply.
func (a *apply) payOutAtOnce(signers []string, row PayoutRow) ([]treasury.Effect, *Refusal) {
	account := treasury.AccountID(clip(row.Account))
	if refusal := cmp.Or(checkPayee(row.Payee), a.s.checkOwed(account, row.Amount)); refusal != nil {
		return nil, refusal
	}
	id := treasury.ID(PayoutID(row.Reference))
	effects, refused := a.s.book.PayOutAtOnce(a.s.ledger, treasuryClock(a.s), joinNames(signers), id, account, row.Amount, row.Payee, row.Reference)
	return effects, fromTreasury(refused)
}

// apply records the results of bank transfers.
func (b *RecordPayout) apply(a *apply, signers []string) ([]Field, *Refusal) {
	results := map[string]treasury.WithdrawalState{"paid": treasury.Paid, "failed": treasury.Failed, "unknown": treasury.Unknown}
	one := func(row PayoutResult) ([]treasury.Effect, *Refusal) {
		result, known := results[row.Result]
		if !known {
			return nil, malformedField("result", "unsupported")
		}
		if row.IsLost() {
			return a.recordLostPayout(signers, row)
		}
		if refusal := a.s.checkTerms(row.Withdrawal, row.PaymentTerms); refusal != nil {
			return nil, refusal
		}
		effects, refused := a.s.book.RecordPayout(a.s.ledger, treasuryClock(a.s), joinNames(signers), row.Withdrawal, clip(row.Reference), result)
		return effects, fromTreasury(refused)
	}
	if len(b.Results) == 0 {
		effects, refusal := one(PayoutResult{b.Withdrawal, b.Reference, b.Result, b.PaymentTerms})
		if refusal == nil && len(effects) == 0 { // a lost payout, which has no withdrawal yet
			return []Field{{"account", b.Account}, {"state", map[string]string{"paid": "owed", "failed": "dropped"}[b.Result]}}, nil
		}
		return a.finishPayment(effects, refusal)
	}
	if refusal := checkList("results", len(b.Results), PayoutResult{b.Withdrawal, b.Reference, b.Result, b.PaymentTerms}); refusal != nil {
		return nil, refusal
	}
	return a.eachPayment(len(b.Results), func(i int) ([]treasury.Effect, *Refusal) { return one(b.Results[i]) })
}

// IsLost reports whether a result is about a withdrawal that was lost in a recovery: it has terms, but no id.
func (r PayoutResult) IsLost() bool {
	return r.Withdrawal == [32]byte{} && r.PaymentTerms != PaymentTerms{}
}

// recordLostPayout debits an account without its owner's signature. So it is possible only during the pause that a
// recovery began. The result failed deletes a payout that is still owed, also after the pause.
func (a *apply) recordLostPayout(signers []string, row PayoutResult) ([]treasury.Effect, *Refusal) {
	account := treasury.AccountID(row.Account)
	switch {
	case a.s.checkHold() != nil:
		return nil, a.s.checkHold()
	case row.Result == treasury.Failed.String():
		owed, _ := a.s.book.OwedPayout(clip(row.Reference))
		if refused := a.s.book.DropOwedPayout(account, row.Amount, clip(row.Reference)); refused != nil {
			return nil, fromTreasury(refused)
		}
		a.recordDropped(owed, signers)
		a.dropDebit(owed.Reference)
		return nil, nil
	case a.s.heldUntil == 0:
		return nil, refuse(InvalidTransition, Field{"current", "no_recovery"}, Field{"allowed", "none"})
	case row.Result != treasury.Paid.String():
		return nil, malformedField("result", "unsupported")
	case checkPayee(row.Payee) != nil:
		return nil, checkPayee(row.Payee)
	}
	lost := treasury.LostPayout{
		ID: treasury.ID(LostPayoutID(row.Reference)), Account: account, Amount: row.Amount, Payee: row.Payee,
		Reference: clip(row.Reference), By: joinNames(signers),
	}
	effects, refused := a.s.book.RecordLostPayout(a.s.ledger, treasuryClock(a.s), lost)
	if refused == nil && len(effects) == 0 {
		a.owedNotice(NoticeOwed, lost)
	}
	return effects, fromTreasury(refused)
}

// recordDropped records that an account no longer owes a payout, so that it can pay its other debts.
func (a *apply) recordDropped(p treasury.LostPayout, signers []string) {
	p.By = joinNames(signers)
	a.owedNotice(NoticeDropped, p)
	if p.IsCorrection() {
		a.dismissCorrection(p)
	}
	a.s.resumePayer(p.Account)
}

func (a *apply) owedNotice(event string, p treasury.LostPayout) {
	if a.s.rules.number < rules2 {
		return
	}
	facts := []Field{
		{"account", string(p.Account)}, {"amount", p.Amount.String()}, {"reference", p.Reference}, {"payee", p.Payee}, {"by", p.By},
	}
	if p.IsCorrection() {
		facts = append(correctionFacts(p), facts...)
	}
	a.notice(event, facts...)
}

// resumeOwedPayouts schedules a debit if an account has the money for a lost payout that it owes.
func (s *state) resumeOwedPayouts(id treasury.AccountID) {
	if _, covered := s.book.Collectable(s.ledger, id); covered {
		s.schedule(s.clock.height, dueItem{kind: dueOwedPayout, id: string(id)})
	}
}

// collectOwedPayout debits an account for one lost payout, and schedules the next.
func (a *apply) collectOwedPayout(id treasury.AccountID) {
	a.recordTreasury(a.s.book.Collect(a.s.ledger, treasuryClock(a.s), id))
	a.s.resumeOwedPayouts(id)
}

// checkList refuses a list that is too long, or that comes with the members for one payment.
func checkList(field string, n int, one PayoutResult) *Refusal {
	if n > MaxPayouts {
		return limitExceeded(field, MaxPayouts)
	}
	if one != (PayoutResult{}) {
		return malformedField(field, "one_and_list")
	}
	return nil
}

// checkTerms refuses terms that are not those of the withdrawal. Commands of older releases have none.
func (s *state) checkTerms(id [32]byte, stated PaymentTerms) *Refusal {
	w, known := s.book.Withdrawal(id)
	if !known || stated == (PaymentTerms{}) { // the book refuses an unknown withdrawal
		return nil
	}
	if stated != (PaymentTerms{string(w.Account), w.Amount, w.Payee}) {
		return refuse(InvalidTarget, Field{"reason", reasonOtherTerms}, Field{"withdrawal", w.ID.String()})
	}
	return nil
}

// finishPayment is finishOperation for one payment.
func (a *apply) finishPayment(effects []treasury.Effect, refusal *Refusal) ([]Field, *Refusal) {
	if refusal != nil {
		return nil, refusal
	}
	return a.finishOperation(effects, nil)
}

// fieldRecorded is the first field of an accepted list of payments: how many of them were recorded.
const fieldRecorded = "recorded"

// eachPayment applies a list of payments. Each is recorded or refused by itself: the owner of one
// withdrawal can cancel it at any time, and must not stop the payments to all others. If none can be
// recorded, the command is refused for the reason of the first.
func (a *apply) eachPayment(n int, one func(i int) ([]treasury.Effect, *Refusal)) ([]Field, *Refusal) {
	var refused listResult
	var first *Refusal
	recorded := uint64(0)
	for i := range n {
		effects, refusal := one(i)
		if refusal != nil {
			first = cmp.Or(first, refusal)
			refused.add(i, refusal)
			a.refusedRows = append(a.refusedRows, RefusedRow{i, refusal})
			continue
		}
		a.recordTreasury(effects)
		recorded++
	}
	if recorded == 0 {
		return nil, first
	}
	return append([]Field{number(fieldRecorded, recorded)}, refused.fields()...), nil
}

// RefusedPayments returns the payments of a list that were refused although the command was accepted.
func (o *Outcome) RefusedPayments() []RefusedElements {
	if o.Type != TypePayout && o.Type != TypeRecordPayout || o.Refusal != nil || o.Result[0].Name != fieldRecorded {
		return nil
	}
	return parseRefused(o.Result[1:])
}
