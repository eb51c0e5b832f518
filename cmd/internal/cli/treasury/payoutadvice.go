package treasury

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/treasury"
)

// advice returns the next steps for the transfers that are listed apart, each once.
func (p pendingPayouts) advice() (lines []string) {
	for _, t := range p.Apart {
		for _, line := range adviceFor(t, p.bank.ByHand) {
			if !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func adviceFor(t payouts.Transfer, byHand bool) (lines []string) {
	w := t.Withdrawal
	switch {
	case t.Held():
		return []string{t.Next()}
	case payouts.NotSent(w):
		lines = append(lines, "To take back all that a recovery left: tallyvault treasury recall --not-sent --post")
	case treasury.AccountID(w.Account).IsPayee():
		lines = append(lines,
			"If a payee's account is wrong, take the payment back: tallyvault treasury recall ID --post",
			"Then register the right account, and propose the payment again: tallyvault treasury submit --repeats ID --open")
	default:
		lines = append(lines,
			"If the account is wrong, its owner cancels the withdrawal and requests another: tallyvault treasury cancel-withdrawal ID",
			"The admins can take it back for her: tallyvault treasury recall ID --post")
	}
	if !byHand && payouts.SEPAProblem(w) != "" && payouts.ProblemByHand(w) == "" {
		lines = append(lines, "Make other transfers by hand, under references that you record before: tallyvault treasury payouts --by-hand --post")
	}
	return lines
}
