package waiting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// none is the value of something that is not set.
const none = "none"

// Date writes unix milliseconds to the minute.
func Date(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04 UTC") }

// dateAfter estimates the date after some blocks.
func dateAfter(v *fsm.View, blocks uint64) string {
	return Date(v.Now() + int64(blocks)*int64(v.Genesis().BlockMs))
}

// epochs writes a number of epochs as the time that they take.
func epochs(v *fsm.View, n uint64) string {
	if n == 0 {
		return none
	}
	return phrase.Duration(int64(n*v.Genesis().EpochBlocks) * int64(v.Genesis().BlockMs))
}

// AccountOf returns the account that a waiting command concerns, or "".
func AccountOf(v *fsm.View, c *fsm.Command) treasury.AccountID {
	switch b := c.Body().(type) {
	case *fsm.SetAccount:
		p, _ := v.Principal(b.Principal)
		return treasury.AccountID(p.Role + "/" + p.Name)
	case *fsm.Debit:
		return treasury.AccountID(b.Account)
	}
	return ""
}

// CommandText says what a waiting command changes and when, without a full stop.
func CommandText(v *fsm.View, d fsm.Delayed) string {
	var parts []string
	for _, c := range Changes(v, d.Command) {
		parts = append(parts, c.Name+" from "+c.Before+" to "+c.After)
	}
	return fmt.Sprintf("On %s, the command %s of %s changes %s", dateAfter(v, d.Due-min(d.Due, v.Height())), d.Command.Name(),
		phrase.List(d.Signers, "and"), cmp.Or(strings.Join(parts, "; "), "nothing"))
}

// Changes lists the values that a waiting command would change now.
func Changes(v *fsm.View, c *fsm.Command) []api.Change {
	account, money := AccountOf(v, c), v.Money().Phrase()
	list := []api.Change{}
	add := func(name, before, after string) {
		if before != after {
			list = append(list, api.Change{Name: name, Before: cmp.Or(before, none), After: cmp.Or(after, none)})
		}
	}
	switch b := c.Body().(type) {
	case *fsm.SetAdminRules:
		now := v.AdminRules()
		add("the threshold", phrase.Count(uint64(now.Threshold), "admin"), phrase.Count(uint64(b.Threshold), "admin"))
		add("the delay", epochs(v, now.DelayEpochs), epochs(v, b.DelayEpochs))
	case *fsm.SetAccount:
		add("the payout account of "+v.Called(b.Principal), quoted(v.Book().PayoutAddress(account)), quoted(b.Address))
	case *fsm.Debit:
		balance := Balance(v, account)
		after := money.Amount(balance.String()) + ", with " + money.Amount(b.Amount.String()) + " owed"
		if balance.Cmp(b.Amount) >= 0 {
			after = money.Amount(balance.Sub(b.Amount).String())
		}
		add(fmt.Sprintf("the balance of %s (debit %+q of %s: %+q)", account, b.Reference, money.Amount(b.Amount.String()), b.Note), money.Amount(balance.String()), after)
	case *fsm.SetBudget:
		to := treasury.AccountID(b.Destination)
		add("the budget for "+recipients(to), budgetText(v, budgetFor(v, to)), budgetText(v, treasury.Budget{Amount: b.Amount, Epochs: b.Epochs}))
	case *fsm.SetTreasury:
		before, after := rulesInForce(v), rulesOf(v, b)
		for _, name := range slices.Concat(before.names, slices.DeleteFunc(after.names, func(name string) bool { return before.texts[name] != "" })) {
			add(name, before.texts[name], after.texts[name])
		}
	}
	return list
}

func quoted(address string) string {
	if address == "" {
		return ""
	}
	return fmt.Sprintf("%+q", address)
}

// ruleTexts are the treasury's rules as people read them. A limit that is not set is absent.
type ruleTexts struct {
	names []string
	texts map[string]string
}

func (r *ruleTexts) add(name, text string) {
	r.names, r.texts[name] = append(r.names, name), text
}

func rulesInForce(v *fsm.View) ruleTexts { return textsOf(v, v.Book().Params()) }

func rulesOf(v *fsm.View, b *fsm.SetTreasury) ruleTexts {
	p := treasury.Params{GraceEpochs: b.GraceEpochs, EpochCap: b.EpochCap, DestinationCap: b.DestinationCap, FourEyesAbove: b.FourEyesAbove}
	for _, r := range b.Brackets {
		terms := treasury.Terms{VoteEpochs: r.VoteWindowEpochs, TimelockEpochs: r.TimelockEpochs, RollbackEpochs: r.RollbackWindowEpochs}
		for _, q := range r.Quorum {
			terms.Quorums = append(terms.Quorums, treasury.Quorum{House: q.House, Ppm: q.Ppm})
		}
		p.Brackets = append(p.Brackets, treasury.Bracket{From: r.FromAmount, Terms: terms})
	}
	return textsOf(v, p)
}

func textsOf(v *fsm.View, p treasury.Params) ruleTexts {
	money, out := v.Money().Phrase(), ruleTexts{texts: map[string]string{}}
	limit := func(name string, amount fsm.Amount) {
		if !amount.IsZero() {
			out.add(name, money.Amount(amount.String()))
		}
	}
	out.add("the grace period", epochs(v, p.GraceEpochs))
	limit("the cap of an epoch", p.EpochCap)
	limit("the cap of a destination", p.DestinationCap)
	limit("the amount above which two admins confirm", p.FourEyesAbove)
	for _, b := range p.Brackets {
		of := " (payments of " + money.Amount(b.From.String()) + " or more)"
		for _, q := range b.Quorums {
			out.add("the quorum of "+q.House+of, phrase.Percent(uint64(q.Ppm)))
		}
		out.add("the time to vote"+of, epochs(v, b.VoteEpochs))
		out.add("the timelock"+of, epochs(v, b.TimelockEpochs))
		out.add("the rollback window"+of, epochs(v, b.RollbackEpochs))
	}
	return out
}
