package review

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// addressIn returns the doubts about the payment address that each payload has.
func addressIn[B any](address func(*B) string) func(*reviewer) {
	return func(r *reviewer) {
		for _, b := range bodies[B](r) {
			r.checkAddress(address(b))
		}
	}
}

// checkAddress says why no file for the bank can pay to an address, or how a file changes its name, while its owner
// can still correct it.
func (r *reviewer) checkAddress(address string) {
	isPaidByHand := r.money().Symbol != "" && !bankname.Euros(r.money())
	if address == "" || payouts.IsCorrection(address) || (isPaidByHand && !claim.IsMistyped(address)) {
		return
	}
	to, err := sepa.FindRecipient(address)
	if err == nil && to.Name != "" {
		err = to.Check()
	}
	switch {
	case err != nil:
		r.add(Caution, "CHECK THE ACCOUNT %s: %v. No SEPA file can pay to it.", quoted.Text(address), err)
		return
	case to.Name == "":
		r.add(Note, "%s has no name, so the bank gets its owner's name in the cluster. Banks compare that with the account's holder.", quoted.Text(address))
	case to.BankName() != to.Name:
		r.add(Note, "For %s, the bank gets the name %s.", quoted.Text(address), quoted.Text(to.BankName()))
	}
	if to.LacksAddress("") {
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

// changedAccount returns the caution for a payload that replaces a bank account by another, or "". In a long batch, the
// table of changes alone is easily overlooked.
func changedAccount(before, after any) string {
	old, wasSet := before.(*fsm.SetAccount)
	next, isSet := after.(*fsm.SetAccount)
	if !wasSet || !isSet || next.Address == "" || next.Address == old.Address {
		return ""
	}
	return fmt.Sprintf("the bank account of %s CHANGES from %s to %s. All its payouts then go there.",
		quoted.Name(old.Principal), quoted.Text(old.Address), quoted.Text(next.Address))
}

// waitingAccounts warns of the keys that can withdraw to any account while a first one waits for the admins' delay.
func (r *reviewer) waitingAccounts(ctx context.Context) error {
	if r.admins.DelayEpochs == 0 {
		return nil
	}
	registered, err := r.accounts(ctx)
	if err != nil {
		return err
	}
	keys, err := client.ReadAll(ctx, r.Node, api.GetKeys, nil)
	withdraws := map[string]bool{}
	for _, k := range keys {
		if k.Live && slices.Contains(k.Scopes, scopeWithdraw) {
			withdraws[k.Principal] = true
		}
	}
	for _, b := range earlierBodies[fsm.RegisterPrincipal](r) {
		withdraws[b.Principal] = len(b.Scopes) == 0 || slices.Contains(b.Scopes, scopeWithdraw)
	}
	for _, b := range registered {
		delete(withdraws, b.(*fsm.SetAccount).Principal)
	}
	var open []string
	for _, b := range bodies[fsm.SetAccount](r) {
		if withdraws[b.Principal] {
			open = append(open, b.Principal)
		}
	}
	if len(open) > 0 {
		r.add(Warning, "the keys of %s can withdraw to any account while this waits for the admins' delay. A key that is registered with --gateway can only submit readings.",
			words.Line(phrase.List(words.FirstOf(open, words.ShownProblems), "and")))
	}
	return err
}
