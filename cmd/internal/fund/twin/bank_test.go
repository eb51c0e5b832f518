package twin

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
	"github.com/tallyvault/tallyvault/treasury"
)

func amountOf(cents int64) fsm.Amount { return fsm.Amount{Lo: uint64(cents)} }

func (h *history) accounts() map[string]api.Account {
	all := map[string]api.Account{}
	for _, a := range must(nodeless.Read(h.node, nodeless.Accounts, page(""))).Accounts {
		all[a.Account] = a
	}
	return all
}

// balance returns the company's available money.
func (h *history) balance() int64 { return centsIn(h.accounts()[account].Balance) }

// address returns its registered bank account.
func (h *history) address() string { return h.accounts()[account].PayoutAddress }

func (h *history) deposit(account string, cents int64, reference string) {
	h.decree(&fsm.Deposit{Account: account, Asset: h.view().Genesis().Markets[0].Asset, Amount: amountOf(cents), Reference: reference})
}

func (h *history) payableClaim() (api.Claim, bool) {
	return pick(h, slices.DeleteFunc(slices.Clone(h.claims().list.Claims), func(c api.Claim) bool { return c.Payable == "0" }))
}

// planPayment returns the payment of a claim, if it has one.
func (h *history) planPayment(c api.Claim, order fund.Order) []fsm.PayoutRow {
	plan := fund.Pay([]api.Claim{c}, h.accounts(), order, h.view().Money().Phrase())
	if len(plan.Due) == 0 {
		h.say("%+v pays nothing: %v %v", order, plan.Notes, plan.Left)
	}
	return plan.Due
}

// pay posts the payment of a claim. The admin may retain a share, or guess a part.
func (h *history) pay() {
	c, found := h.payableClaim()
	if !found {
		return
	}
	order := fund.Order{Part: c.NextPart}
	if h.oneIn(3) {
		order.Part = h.random.IntN(c.NextPart + 2)
	}
	if h.oneIn(5) {
		order.Share = 9_000
	}
	if rows := h.planPayment(c, order); len(rows) > 0 {
		h.post(&fsm.Payout{Payouts: rows})
	}
}

// payByHand posts a payment of a later part, or one that is too high. The second admin's review must find it.
func (h *history) payByHand() {
	c, found := h.payableClaim()
	if !found {
		return
	}
	part, amount := c.NextPart, centsIn(c.Payable)
	if h.oneIn(2) {
		part++
		amount = max(amount/2, 1)
	} else {
		amount++
	}
	terms := fsm.PaymentTerms{Account: account, Amount: amountOf(amount), Payee: h.address()}
	h.postUnchecked(&fsm.Payout{Payouts: []fsm.PayoutRow{{Reference: parse(c).Reference(part), PaymentTerms: terms}}})
}

// withdrawals returns those of the company that are in some states.
func (h *history) withdrawals(states ...treasury.WithdrawalState) (list []*treasury.Withdrawal) {
	h.view().Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if slices.Contains(states, w.State) {
			list = append(list, w)
		}
		return true
	})
	return list
}

// answerTransfer records the bank's result for a transfer.
func (h *history) answerTransfer() {
	if w, found := pick(h, h.withdrawals(treasury.Sent, treasury.Unknown)); found {
		h.answer(w)
	}
}

func (h *history) answer(w *treasury.Withdrawal) {
	result := "paid"
	if h.oneIn(5) || w.Reference == "" {
		result = "failed"
	}
	h.submit(signedBy(h.unsigned("", &fsm.RecordPayout{Withdrawal: w.ID, Reference: w.Reference, Result: result}), "ann", "ben"))
}

// mendFailedTransfer makes a failed or requested transfer, or takes it back.
func (h *history) mendFailedTransfer() {
	w, found := pick(h, h.withdrawals(treasury.Failed, treasury.Requested))
	switch {
	case !found:
	case h.oneIn(2):
		h.post(&fsm.Recall{Withdrawals: [][32]byte{w.ID}})
	default:
		terms := fsm.PaymentTerms{Account: account, Amount: w.Amount, Payee: w.Payee}
		h.post(&fsm.Payout{Payouts: []fsm.PayoutRow{{Withdrawal: w.ID, Reference: fmt.Sprint("again ", h.nonce), PaymentTerms: terms}}})
	}
}

// returnTransfer records that a paid transfer came back, maybe less a fee of the bank.
func (h *history) returnTransfer() {
	t, found := pick(h, h.transfers)
	if !found || t.state != "paid" {
		return
	}
	back := t.cents
	if h.oneIn(3) {
		back = max(1, back-h.random.Int64N(300))
	}
	t.state = "returned"
	h.outflows += t.cents - back
	h.deposit(account, back, payouts.ReturnOf+t.reference)
	h.count("returned transfer")
}

// debit posts a charge of the bank for the company.
func (h *history) debit() {
	h.post(&fsm.Debit{Account: account, Amount: amountOf(1 + h.random.Int64N(3_000)), Reference: fmt.Sprint("charge ", h.nonce), Note: "a charge"})
}

// repay records the money with which the company pays its debts.
func (h *history) repay() {
	if debt := cents(h.view().Book().Owed(account)); debt > 0 {
		h.deposit(account, debt, fmt.Sprint("repayment ", h.nonce))
	}
}

func (h *history) replaceAccount() {
	h.post(&fsm.SetAccount{Principal: company, Address: fmt.Sprint("Sola Ltd, account ", h.nonce)})
}

// recover continues in a new era. The old one may have lost the record of a payment that the bank has made.
func (h *history) recover() {
	var lost []fsm.PayoutRow
	if c, found := h.payableClaim(); found {
		lost = h.planPayment(c, fund.Order{Part: c.NextPart})
	}
	h.say("recovery")
	h.beginEra()
	h.recovering = true
	for _, row := range lost {
		h.submit(signedBy(h.unsigned("", &fsm.RecordPayout{Reference: row.Reference, Result: "paid", PaymentTerms: row.PaymentTerms}), "ann", "ben"))
	}
	h.recovering = false
	for _, w := range h.withdrawals(treasury.Unknown) {
		h.answer(w)
	}
	h.decree(&fsm.Unpause{Scope: treasury.ScopeAll})
	h.count("recovery")
}
