package brief

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/treasury"
)

// terms describes the commands that say who is paid, where, and within which limits.
func (w Writer) terms(body any) []item {
	switch b := body.(type) {
	case *fsm.SetAccount:
		return one(account(name(b.Principal), b.Address, "A withdrawal can then go to ANY account."))
	case *fsm.SetPayee:
		return one(account("payee/"+name(b.Payee), b.Address, "Payments to it wait until it is registered again."))
	case *fsm.SetAgreement:
		return one(w.agreement(b))
	case *fsm.SetBudget:
		return one(w.budget(b))
	case *fsm.SetTreasury:
		return one(item{
			headline: "Replace all rules of the treasury",
			lead:     "Open payments keep their terms. A limit that is not listed is removed.", facts: w.values(b),
		})
	case *fsm.SetHouse:
		if len(b.Members) == 0 {
			return one(item{headline: "Remove the voting house " + name(b.House.House)})
		}
		return one(item{headline: "Set all voters of house " + name(b.House.House), facts: w.values(b)})
	case *fsm.Pause:
		return one(item{
			headline: "Pause " + paused(b.Scope), lead: "The treasury's deadlines stop too. Resuming takes several admins.",
			facts: facts("Reason", text(b.Reason)),
		})
	case *fsm.Unpause:
		return one(item{headline: "Resume " + paused(b.Scope), lead: words.AfterRecovery})
	case *fsm.SetAsset:
		return one(item{headline: "Set the cluster's currency to " + name(b.Asset.Symbol), facts: w.sentences(b)})
	}
	return nil
}

func paused(scope string) string {
	return "all disbursements" + when(scope == treasury.ScopeAll, ", withdrawals and payouts")
}

// values lists the parts of the object that a payload replaces.
func (w Writer) values(body any) []screen.Fact {
	return words.Each(w.Words.Values(body), factOf)
}

func factOf(v values.Value) screen.Fact {
	return screen.Fact{Label: sentence.Capital(v.Name), Value: v.Text}
}

// account describes a registered bank account. without is the consequence of its removal.
func account(owner, address, without string) item {
	if address == "" {
		return item{headline: "Remove the bank account of " + owner, plural: "Remove %s bank accounts", lead: without, exception: true}
	}
	return item{
		headline: "Set the bank account of " + owner, plural: "Set %s bank accounts",
		lead:  "Money goes only there. Confirm it with its owner, through another channel than the one it came by.",
		facts: bankAccount(address),
	}
}

func (w Writer) agreement(b *fsm.SetAgreement) item {
	w = w.withUnits(words.Each(b.Lines, func(l fsm.AgreementLine) string { return l.Market })...)
	terms := w.values(b)
	for i, v := range w.Words.Values(b)[:len(b.Lines)] {
		terms[i] = screen.Fact{Label: "Price", Value: v.Name + ": " + v.Text}
	}
	ceiling := "without a ceiling"
	if b.Ceiling != nil {
		ceiling = "up to " + w.Words.Amount(*b.Ceiling)
	}
	return item{
		headline: fmt.Sprintf("Agree that %s pays %s %s", name(b.Payer), name(b.Provider), ceiling),
		plural:   "Set %s agreements", lead: strings.Join(words.Consequences(b), " "),
		amount: b.Ceiling, exception: b.Ceiling == nil,
		facts: append(terms, facts("Version", phrase.Number(b.Version))...),
	}
}

func (w Writer) budget(b *fsm.SetBudget) item {
	to := cmp.Or(when(b.Destination != "", name(b.Destination)), "all destinations together")
	if b.Epochs == 0 {
		return item{headline: "Remove the budget for " + to, lead: "What it has counted is forgotten."}
	}
	return item{
		headline: fmt.Sprintf("Limit payments to %s: %s in any %s", to, w.Words.Amount(b.Amount), w.Words.Count(b.Epochs, "epoch")),
		lead:     words.BeyondBudget,
	}
}
