package fsm

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/treasury"
)

// maxTreasuryItems is the number of due items that the treasury may process in one
// Apply before the other queue is processed. So neither queue can starve the other.
const maxTreasuryItems = MaxDueItems / 2

// finishOperation writes the receipts of a treasury operation and returns the new state
// of the object that it changed.
func (a *apply) finishOperation(effects []treasury.Effect, refused *treasury.Refusal) ([]Field, *Refusal) {
	if refused != nil {
		return nil, fromTreasury(refused)
	}
	a.recordTreasury(effects)
	switch last := effects[len(effects)-1].(type) {
	case treasury.DisbursementStep:
		return []Field{{"disbursement", last.ID.String()}, {"status", last.Status.String()}}, nil
	case treasury.WithdrawalStep:
		return []Field{{"withdrawal", last.ID.String()}, {"state", last.State.String()}}, nil
	}
	return nil, nil
}

// finishAttempt is finishOperation for an operation that may have nothing to do yet. In
// that case it returns the condition that the disbursement waits for.
func (a *apply) finishAttempt(id [32]byte, effects []treasury.Effect, refused *treasury.Refusal) ([]Field, *Refusal) {
	if refused != nil || len(effects) > 0 {
		return a.finishOperation(effects, refused)
	}
	d, _ := a.s.book.Get(id)
	return []Field{{"disbursement", d.ID.String()}, {"status", d.Status.String()}, {"waits_for", a.s.book.Waits(d).For}}, nil
}

// recordTreasury writes a receipt of every step that the treasury returned. Package
// treasury has already moved the money.
func (a *apply) recordTreasury(effects []treasury.Effect) {
	for _, effect := range effects {
		switch f := effect.(type) {
		case treasury.DisbursementStep:
			a.trackTransfers(f.Legs)
			a.receipt(KindDisbursement, a.stepReceipt(f))
		case treasury.WithdrawalStep:
			a.trackTransfers(f.Legs)
			a.receipt(KindWithdrawal, a.movedReceipt(f))
		case treasury.CorrectionPaid:
			a.upholdCorrection(f)
		default:
			panic(fmt.Sprintf("fsm: no rule for effect %T", effect))
		}
	}
}

// trackTransfers must be called for every transfer, whichever package posted it. The
// accounts are checked at the end of Apply, and a payer that received money continues
// to pay its receivables.
func (a *apply) trackTransfers(legs []treasury.Leg) {
	for _, l := range legs {
		a.touch(l.From)
		a.touch(l.To)
		a.s.resumePayer(l.To)
		a.s.resumeFines(l.To)
		a.s.resumeOwedPayouts(l.To)
	}
}

// touch remembers an account for the check at the end of the entry. Settlements in a row mostly have the same few.
func (a *apply) touch(id treasury.AccountID) {
	if newest := a.touched[max(len(a.touched)-4, 0):]; !slices.Contains(newest, id) {
		a.touched = append(a.touched, id)
	}
}

func (a *apply) stepReceipt(f treasury.DisbursementStep) *DisbursementReceipt {
	return &DisbursementReceipt{
		ReceiptHead: a.head(KindDisbursement), Disbursement: Identity(f.ID), Step: f.Number, Action: string(f.Action),
		From: f.From.String(), Status: f.Status.String(), By: f.By, Proposer: f.Proposer, Title: f.Body.Title, Content: f.Content,
		Destination: string(f.Body.Destination), Asset: treasury.Asset, Amount: f.Body.Amount,
		TreasuryHeight: a.s.book.Height(), Due: f.Due, Error: string(f.Failure.Code), Ending: f.Ending, Legs: receiptLegs(f.Legs),
		Facts: mapped(f.Facts, func(fact treasury.Field) Field { return Field(fact) }),
	}
}

func (a *apply) movedReceipt(f treasury.WithdrawalStep) *WithdrawalReceipt {
	return &WithdrawalReceipt{
		ReceiptHead: a.head(KindWithdrawal), Withdrawal: Identity(f.ID), Step: f.Number, Action: string(f.Action), State: f.State.String(),
		By: f.By, Account: string(f.Account), Asset: treasury.Asset, Amount: f.Amount, Payee: f.Payee, Reference: f.Reference,
		Legs: receiptLegs(f.Legs),
	}
}

func receiptLegs(legs []treasury.Leg) []ReceiptLeg {
	return mapped(legs, func(l treasury.Leg) ReceiptLeg { return ReceiptLeg{string(l.From), string(l.To), l.Amount} })
}

// checkTreasury checks after every Apply that the treasury's book agrees with the
// ledger.
func (a *apply) checkTreasury() {
	if a.s.book.CheckBalances(a.s.ledger) != nil {
		a.s.raiseAlarm(AlarmConservation)
	}
}
