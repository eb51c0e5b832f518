package words

import (
	"fmt"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// noTerms warns of a command in which an admin could hide a payment: it names withdrawals only by their ids.
const noTerms = "CAREFUL: the command does not say how much is paid to whom. Before you sign it, see each withdrawal: tallyvault explain ID."

// PayoutRows returns the payments of a command, which has a list of them or one.
func PayoutRows(b *fsm.Payout) []fsm.PayoutRow {
	if len(b.Payouts) == 0 {
		return []fsm.PayoutRow{{Withdrawal: b.Withdrawal, Reference: b.Reference, PaymentTerms: b.PaymentTerms}}
	}
	return b.Payouts
}

func (d Describer) payouts(b *fsm.Payout) []string {
	var list []string
	var terms []fsm.PaymentTerms
	for _, r := range PayoutRows(b) {
		which := fmt.Sprintf("withdrawal %x", r.Withdrawal)
		if terms = append(terms, r.PaymentTerms); r.IsUnrequested() {
			which = "WITHOUT A REQUEST of its owner, so the cluster accepts only her registered account"
		}
		list = append(list, fmt.Sprintf("  %s, with the reference %+q (%s)", d.terms(r.PaymentTerms), r.Reference, which))
		if r.Payee != "" {
			list = append(list, "    "+bankGets(r.Payee))
		}
	}
	return append(d.sum("Records that the committee makes", terms, "A reference can be used once only."), list...)
}

// ResultRows returns the results of a command, which has a list of them or one.
func ResultRows(b *fsm.RecordPayout) []fsm.PayoutResult {
	if len(b.Results) == 0 {
		return []fsm.PayoutResult{{Withdrawal: b.Withdrawal, Reference: b.Reference, Result: b.Result, PaymentTerms: b.PaymentTerms}}
	}
	return b.Results
}

func (d Describer) payoutResults(b *fsm.RecordPayout) []string {
	rows := ResultRows(b)
	if r := rows[0]; len(rows) == 1 && r.IsLost() && r.Result == "failed" && r.Payee == "" { // it names no bank transfer
		return []string{fmt.Sprintf("Drops a debt: %s NO LONGER OWES %s under the reference %+q, and can withdraw that money.", name(r.Account), d.Amount(r.Amount), r.Reference)}
	}
	var list, meanings []string
	var terms []fsm.PaymentTerms
	explained := map[string]bool{}
	for _, r := range rows {
		terms = append(terms, r.PaymentTerms)
		which := fmt.Sprintf("withdrawal %x", r.Withdrawal)
		meaning := ResultMeaning(r.Result)
		if r.IsLost() {
			which = "its withdrawal was lost in the recovery, so this DEBITS THE ACCOUNT without the signature of its owner, as soon as it has the money"
			if r.Result == "failed" {
				which = "an owed payout, debit or row of a correction"
				meaning = "failed: the account NO LONGER OWES it, and can withdraw that money. The units of a correction count again."
			}
		}
		list = append(list, fmt.Sprintf("  %s: %s, with the reference %+q (%s)", name(r.Result), d.terms(r.PaymentTerms), r.Reference, which))
		if !explained[meaning] {
			explained[meaning], meanings = true, append(meanings, meaning)
		}
	}
	return append(d.sum("Records the results of", terms, meanings...), list...)
}

// ResultMeaning describes the effect of a result. It cannot be undone if money leaves the ledger.
func ResultMeaning(result string) string {
	switch result {
	case "paid":
		return "paid: the bank has made the transfer, and the money leaves the ledger. This cannot be undone."
	case "failed":
		return "failed: the money did not arrive. It can be paid again, or its owner can cancel the withdrawal."
	case "unknown":
		return "unknown: the withdrawal can be neither paid again nor cancelled until the result is known."
	}
	return name(result) + ", which is not a valid result: the cluster refuses it."
}

// sum describes the whole list, since one transfer among hundreds is easily overlooked.
func (d Describer) sum(does string, terms []fsm.PaymentTerms, notes ...string) []string {
	sum, unnamed := uint128.Zero, false
	for _, t := range terms {
		if t == (fsm.PaymentTerms{}) || t.Amount.Cmp(uint128.Max.Sub(sum)) > 0 {
			unnamed = true
			break
		}
		sum = sum.Add(t.Amount)
	}
	transfers := phrase.Count(uint64(len(terms)), "bank transfer")
	if unnamed {
		return append([]string{fmt.Sprintf("%s %s.", does, transfers), noTerms}, notes...)
	}
	return append([]string{fmt.Sprintf("%s %s, %s in all.", does, transfers, d.Amount(sum))}, notes...)
}

func recall(b *fsm.Recall) []string {
	lines := []string{
		fmt.Sprintf("Takes back %s, all or none. Nothing is transferred for them any more.", phrase.Count(uint64(len(b.Withdrawals)), "withdrawal")),
		"The money returns to the owner's account, and that of a payee to the treasury.",
	}
	for _, id := range b.Withdrawals {
		lines = append(lines, fmt.Sprintf("  withdrawal %x", id))
	}
	return lines
}

// terms describes who gets how much. The cluster refuses the command if the withdrawal has other terms.
func (d Describer) terms(t fsm.PaymentTerms) string {
	if t == (fsm.PaymentTerms{}) {
		return "an unnamed amount to an unnamed account"
	}
	if t.Payee == "" { // an owed row is dropped without one
		return fmt.Sprintf("%s from %s", d.Amount(t.Amount), name(t.Account))
	}
	return fmt.Sprintf("%s from %s to %+q", d.Amount(t.Amount), name(t.Account), t.Payee)
}

// paidTo states the bank account that a file for the bank pays for an address, so that people compare
// exactly this one.
func paidTo(address string) string {
	r, err := sepa.FindRecipient(address)
	if err != nil {
		return fmt.Sprintf("No file for the bank can pay to this address: %v.", err)
	}
	return fmt.Sprintf("Bank transfers go to the IBAN %s.", r.IBAN)
}

// bankGets states the recipient and the account of one transfer, which need not be those of the owner of the money.
func bankGets(address string) string {
	r, err := sepa.FindRecipient(address)
	switch {
	case err != nil:
		return fmt.Sprintf("To be made by hand, to exactly this address: %v.", err)
	case r.Name == "":
		return fmt.Sprintf("The bank gets the IBAN %s, with the name of the account's owner.", r.IBAN)
	}
	return fmt.Sprintf("The bank gets the recipient %+q and the IBAN %s.", r.Name, r.IBAN)
}
