package audit

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
)

// A transfers value lists the transfers that one step of a payment must make, as pairs
// of accounts: from, to.
type transfers [][2]string

// disbursement records a step of a disbursement. The step must follow the one before,
// and must transfer the whole amount between the accounts that this kind of step
// requires.
func (b *Books) disbursement(r *fsm.DisbursementReceipt) error {
	p := b.disbursements[r.Disbursement]
	if p == nil {
		p = new(payment)
		b.Disbursements++
	}
	if r.Step != p.Step+1 || r.From != p.Status {
		return fmt.Errorf("disbursement %s: step %d from status %q follows step %d, which ended in status %q", r.Disbursement, r.Step, r.From, p.Step, p.Status)
	}
	if p.Status != "" && p.Status != "draft" && p.Amount != r.Amount {
		return fmt.Errorf("disbursement %s has amount %v, but had %v before", r.Disbursement, r.Amount, p.Amount)
	}
	if err := checkLegs(fmt.Sprintf("disbursement %s, %s", r.Disbursement, r.Action), r.Amount, r.Legs, expected(r, p.Reserved)); err != nil {
		return err
	}
	p.Step, p.Status, p.Amount = r.Step, r.Status, r.Amount
	switch r.Action {
	case "reserve":
		p.Reserved = true
	case "execute", "cancel", "veto", "expire":
		p.Reserved = false
	}
	b.disbursements[r.Disbursement] = p
	if ended(r.Status) {
		delete(b.disbursements, r.Disbursement) // a later receipt fails, because it does not begin with step 1
	}
	return nil
}

func ended(status string) bool {
	switch status {
	case "finalized", "rolled_back", "rejected", "cancelled", "expired":
		return true
	}
	return false
}

// expected returns the transfers that a step must make.
func expected(r *fsm.DisbursementReceipt, reserved bool) transfers {
	held := r.Destination + "/held"
	switch r.Action {
	case "reserve":
		return transfers{{"treasury", "treasury/reserved"}}
	case "execute":
		return transfers{{"treasury/reserved", held}}
	case "finalize":
		if isPayee(r.Destination) {
			return transfers{{held, r.Destination}, {r.Destination, "leaving"}}
		}
		return transfers{{held, r.Destination}}
	case "rollback":
		return transfers{{held, "treasury"}}
	case "cancel", "veto", "expire":
		if reserved {
			return transfers{{"treasury/reserved", "treasury"}}
		}
	}
	return nil
}

// withdrawal records a step of a withdrawal. The withdrawal of a payee has the id of a
// disbursement, whose last step has moved the money already.
func (b *Books) withdrawal(r *fsm.WithdrawalReceipt) error {
	p := b.withdrawals[r.Withdrawal]
	if p == nil {
		p = &payment{Amount: r.Amount, Account: r.Account}
		b.Withdrawals++
	}
	if r.Step != p.Step+1 || p.Amount != r.Amount {
		return fmt.Errorf("withdrawal %s: step %d of %v follows step %d of %v", r.Withdrawal, r.Step, r.Amount, p.Step, p.Amount)
	}
	if r.Action == "recall" && isPayee(p.Account) { // the money of a payee returns to the treasury
		p.Account = "treasury"
	}
	var want transfers
	switch {
	case r.Account != p.Account:
		return fmt.Errorf("withdrawal %s, %s names the account %s, want %s", r.Withdrawal, r.Action, r.Account, p.Account)
	case r.Action == "recall" && p.Status != "requested" && p.Status != "failed":
		return fmt.Errorf("withdrawal %s is recalled in the state %q", r.Withdrawal, p.Status)
	case r.Action == "withdraw" && r.By != "":
		want = transfers{{r.Account, "leaving"}}
	case r.Action == "recall":
		want = transfers{{"leaving", r.Account}}
	case r.Action == "paid":
		want = transfers{{"leaving", "external/" + r.Asset}}
	}
	if err := checkLegs(fmt.Sprintf("withdrawal %s, %s", r.Withdrawal, r.Action), r.Amount, r.Legs, want); err != nil {
		return err
	}
	p.Step, p.Status = r.Step, r.State
	b.withdrawals[r.Withdrawal] = p
	if r.State == "paid" || r.State == "recalled" {
		delete(b.withdrawals, r.Withdrawal)
	}
	return nil
}

// checkLegs checks the transfers of a receipt, which must equal want.
func checkLegs(payment string, amount fsm.Amount, legs []fsm.ReceiptLeg, want transfers) error {
	if len(legs) != len(want) {
		return fmt.Errorf("%s makes %d transfers, want %d", payment, len(legs), len(want))
	}
	for i, l := range legs {
		if l.From != want[i][0] || l.To != want[i][1] || l.Amount != amount {
			return fmt.Errorf("%s moves %v from %s to %s, want %v from %s to %s", payment, l.Amount, l.From, l.To, amount, want[i][0], want[i][1])
		}
	}
	return nil
}
