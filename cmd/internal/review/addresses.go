package review

import (
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
)

// addressIn returns the doubts about the payment address that each payload has.
func addressIn[B any](address func(*B) string) func(*reviewer) {
	return func(r *reviewer) {
		for _, b := range bodies[B](r) {
			r.checkAddress(address(b))
		}
	}
}

// checkAddress says why no file for the bank can pay to an address, while its owner can still correct it.
func (r *reviewer) checkAddress(address string) {
	isPaidByHand := r.money().Symbol != "" && !payouts.Euros(r.money())
	if address == "" || payouts.IsCorrection(address) || (isPaidByHand && !payouts.IsMistyped(address)) {
		return
	}
	to, err := sepa.FindRecipient(address)
	if err == nil && to.Name != "" {
		err = sepa.Transfer{Reference: "1", To: to, Cents: 1}.Check()
	}
	switch {
	case err != nil:
		r.add(Caution, "CHECK THE ACCOUNT %s: %v. No SEPA file can pay to it.", quoted.Text(address), err)
	case to.LacksAddress(""):
		r.add(Note, `Some banks want a postal address for a transfer to %s. Write it behind the name: "Alpen AG, Bahnhofstr. 1, 8001 Zuerich, IBAN".`, to.IBAN[:2])
	}
}

// unpayableRows names the transfers that the planner would set apart. A payout is the way to record one on purpose.
func (r *reviewer) unpayableRows() {
	for _, b := range bodies[fsm.Payout](r) {
		for _, row := range words.PayoutRows(b) {
			if problem := payouts.ProblemByHand(api.Withdrawal{Payee: row.Payee}); problem != "" {
				r.add(Caution, "no list would have this transfer: %s. (%s)", problem, r.money().Amount(row.Amount.String()))
			}
		}
	}
}
