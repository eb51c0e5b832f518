package brief

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// money describes the commands with which money enters or leaves.
func (w Writer) money(body any) []item {
	switch b := body.(type) {
	case *fsm.Deposit:
		return one(item{
			headline: fmt.Sprintf("Credit %s to %s", w.Words.AmountOf(b.Asset, b.Amount), name(b.Account)),
			plural:   "Record %s deposits", lead: "Sign only if the bank has received this money.",
			amount: &b.Amount, facts: facts("Reference", text(b.Reference)),
		})
	case *fsm.Debit:
		return one(item{
			headline: fmt.Sprintf("Debit %s from %s", w.Words.Amount(b.Amount), name(b.Account)),
			plural:   "Record %s debits", lead: "Nobody is paid, and the owner does not sign. An account that lacks the money owes it.",
			amount: &b.Amount, facts: facts("Reference", text(b.Reference), "Note", text(b.Note)),
		})
	case *fsm.Withdraw:
		return one(item{
			headline: "Withdraw " + w.Words.Amount(b.Amount) + " from your account",
			plural:   "Request %s withdrawals", lead: "The money is reserved until the admins pay it out.",
			amount: &b.Amount, facts: bankAccount(b.Payee),
		})
	case *fsm.CancelWithdrawal:
		return one(w.endedWithdrawal("Cancel", b.Withdrawal))
	case *fsm.Recall:
		return words.Each(b.Withdrawals, func(id [32]byte) item { return w.endedWithdrawal("Recall", id) })
	case *fsm.TakeTransfers:
		return one(take(b))
	case *fsm.Payout:
		return words.Each(words.PayoutRows(b), w.payout)
	case *fsm.RecordPayout:
		return words.Each(words.ResultRows(b), w.payoutResult)
	}
	return nil
}

// bankAccount has an address, and the IBAN that a file for the bank would take from it, unless the address ends with that.
func bankAccount(address string) []screen.Fact {
	if address == "" {
		return nil
	}
	r, err := sepa.FindRecipient(address)
	if err != nil {
		return facts("Bank account", text(address), "IBAN", "no valid one; transfer manually")
	}
	isEvident := strings.HasSuffix(strings.ReplaceAll(address, " ", ""), r.IBAN)
	return facts("Bank account", text(address), "IBAN", when(!isEvident, r.IBAN))
}

// transfer describes a bank transfer by its signed terms or, without them, by a node's report. The headline is only
// "AMOUNT to ACCOUNT".
func (w Writer) transfer(id envelope.Identity, t fsm.PaymentTerms) item {
	withdrawal := facts("Withdrawal", when(id != envelope.Identity{}, short(id)))
	if t != (fsm.PaymentTerms{}) {
		return item{headline: w.Words.Amount(t.Amount) + " to " + name(t.Account), amount: &t.Amount, facts: slices.Concat(bankAccount(t.Payee), withdrawal)}
	}
	found, known := w.Objects.Withdrawals.get(id.String())
	if !known {
		return item{headline: "an unknown amount", exception: true, facts: withdrawal, warnings: unresolved("withdrawal")}
	}
	return item{
		headline: w.reportedMoney(found.Amount) + " to " + name(found.Account), unproven: true, exception: true,
		amount: reportedAmount(found.Amount), facts: withdrawal, reported: facts("Bank account", text(found.Payee), "Status", name(found.State)),
	}
}

func (w Writer) endedWithdrawal(action string, id envelope.Identity) item {
	it := w.transfer(id, fsm.PaymentTerms{})
	it.headline = action + " the transfer of " + it.headline
	it.plural = action + " %s transfers"
	it.lead = "The money returns to its owner's account, and that of a payee to the treasury."
	return it
}

func (w Writer) payout(row fsm.PayoutRow) item {
	it := w.transfer(row.Withdrawal, row.PaymentTerms)
	it.headline = "Pay " + it.headline
	it.plural = "Pay %s bank transfers"
	it.lead = "After the last signature, an admin takes it to the bank."
	it.facts = append(it.facts, facts("Reference", text(row.Reference), "Requested", when(row.IsUnrequested(), "not by its owner, so it must go to the registered account"))...)
	return it
}

func (w Writer) payoutResult(row fsm.PayoutResult) item {
	it := w.transfer(row.Withdrawal, row.PaymentTerms)
	it.facts = append(it.facts, facts("Reference", text(row.Reference))...)
	it.exception = it.exception || row.Result != "paid" || row.IsLost()
	amount, account := w.Words.Amount(row.Amount), name(row.Account)
	switch {
	case row.IsLost() && row.Result == "failed":
		it.headline = fmt.Sprintf("Drop a debt of %s that %s owes", amount, account)
		it.plural = "Drop %s debts"
		it.lead = "The account can then withdraw that money. The units of a correction count again."
	case row.IsLost():
		it.headline = fmt.Sprintf("Debit %s from %s for a transfer that is %s", amount, account, name(row.Result))
		it.plural = "Debit %s transfers"
		it.lead = "The withdrawal was lost in the recovery, so the owner does not sign."
	default:
		it.headline = "Record the transfer of " + it.headline + " as " + name(row.Result)
		it.plural = "Record %s transfers as " + name(row.Result)
		it.lead = "Compare it with the bank's statement. The result is " + words.ResultMeaning(row.Result)
	}
	return it
}
