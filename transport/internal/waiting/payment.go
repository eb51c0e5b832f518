package waiting

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Words returns what a payment is waiting for, by one of the reasons of package treasury. Rest is empty for votes and
// retries: the node adds the names of the voters, or the remedy.
func Words(reason string) sentence.Clauses { return words[reason] }

var words = map[string]sentence.Clauses{
	treasury.WaitOpening:      {First: "it is a draft", Joint: "; ", Rest: "its proposer must open the vote"},
	treasury.WaitVotes:        {First: "the vote is open", Joint: "; "},
	treasury.WaitFunds:        {First: "it is approved, but the treasury has too little free money", Joint: "; ", Rest: "a deposit resolves this"},
	treasury.WaitDependencies: {First: "it is approved", Joint: "; ", Rest: "other payments must be final before it"},
	treasury.WaitTimelock:     {First: "its waiting period is running", Joint: "; ", Rest: "any admin can still stop it"},
	treasury.WaitConfirmation: {First: "its waiting period has ended", Joint: "; ", Rest: "two admins other than the proposer must confirm it"},
	treasury.WaitRetry:        {First: "it cannot be executed yet", Joint: ": "},
	treasury.WaitWindow:       {First: "its money is held for the recipient, and not yet transferred", Joint: "; ", Rest: "enough admins together can still take it back"},
	treasury.WaitExecutor:     {First: "it is due", Joint: "; ", Rest: "the cluster processes it with one of the next ticks"},
	treasury.WaitUnpause:      {First: "the treasury is paused", Joint: "; ", Rest: "its windows are suspended until enough admins together unpause it"},
}

// Clauses returns the words of a payment that waits for a budget, for another retry, or for money that is set aside, with
// their figures. All other payments get those of [Words].
func Clauses(v *fsm.View, d *treasury.Disbursement, reason string) sentence.Clauses {
	out := words[reason]
	switch {
	case reason == treasury.WaitRetry && ForBudget(d):
		out.Rest = BudgetClause(v, d)
	case reason == treasury.WaitRetry:
		out.Rest = sentence.Unfinished(d.Failure.Remedy().Recovery)
	case reason == treasury.WaitFunds && !v.Book().SetAside().IsZero():
		out.Rest = v.Money().Phrase().Amount(v.Book().SetAside().String()) + " are set aside for owed payouts and debits, and " + out.Rest
	}
	return out
}

// Actors returns the principals who can end the wait of a payment now. admins returns a new list of the admins to consider.
func Actors(d api.Disbursement, admins func() []string) []string {
	switch w := d.Waits; {
	case w == nil:
	case w.For == treasury.WaitVotes:
		return w.Missing
	case w.For == treasury.WaitOpening || w.Who == "proposer":
		return []string{d.Proposer}
	case w.For == treasury.WaitConfirmation:
		return slices.DeleteFunc(admins(), func(admin string) bool { return admin == d.Proposer || slices.Contains(d.Confirmed, admin) })
	case w.Who == "admins":
		return admins()
	}
	return nil
}
