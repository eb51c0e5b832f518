package lineplan

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/treasury"
)

// mostChoices bounds the payments that are offered for one line, and also the accounts.
const mostChoices = 5

// explain gives an undecided line the decisions that are likely. They are about its first part that needs one.
func (p *planner) explain(row *Row) {
	c := p.compare()
	r := row.results[max(0, slices.IndexFunc(row.results, func(r *matching.Result) bool { return c.Find(r).Bookings == nil }))]
	if len(row.results) > 1 {
		row.Reason = fmt.Sprintf("its part of %s from or to %s: %s", p.Ledger.Money.Amount(r.Amount.String()), quoted.Text(r.Party), row.Reason)
	}
	row.Advice = r.OtherVerb()
	offer := func(items, meaning string) {
		choice := doubt.With(DecideFlag, p.nameOf(row)+"="+items).Means(meaning)
		if !slices.ContainsFunc(row.Choices, func(other doubt.Answer) bool { return slices.Equal(other.Flags, choice.Flags) }) {
			row.Choices = append(row.Choices, choice)
		}
	}
	if rest := row.rest().Sign(); rest == 0 || (rest > 0) != row.stated.Credit {
		p.explainKept(row, offer)
		return
	}
	candidates := slices.Concat(p.paidBefore(row), c.Candidates(r))
	for _, payments := range candidates[:min(len(candidates), mostChoices)] {
		if items, meaning := p.choiceOf(row, r, payments); items != "" {
			offer(items, meaning)
		}
	}
	for _, record := range c.Recorded(r) {
		offer(itemNoted+":"+record.Reference, fmt.Sprintf("it is recorded already, for %s on %s", record.Account, record.At.UTC().Format("2006-01-02")))
	}
	accounts := c.Accounts(r)
	if row.stated.Credit && len(p.Ledger.Accounts) <= mostChoices {
		accounts = append(accounts, slices.DeleteFunc(slices.Sorted(slices.Values(p.Ledger.Accounts)), func(a string) bool { return slices.Contains(accounts, a) })...)
	}
	for _, account := range accounts {
		offer(account, meaningOfAccount(row, account))
	}
	offer(itemNoted, "it is no money of the books, such as a move between your own accounts")
}

// explainKept is for a line whose bookings explain it or exceed it, because the admins have vetoed their reversal.
func (p *planner) explainKept(row *Row, offer func(items, meaning string)) {
	row.Reason = "a debit was stopped, and these bookings stay: " +
		strings.Join(words.Each(standing(row.stored), func(k treasury.Booking) string { return words.Booking(p.Ledger.Money, k) }), "; ")
	row.Advice = "to replace them, pass --reopen " + p.nameOf(row)
	if row.rest().Sign() == 0 {
		offer(itemNoted, "they are right")
	}
}

// paidBefore returns the payments that a line had paid before it was reopened, as one candidate.
func (p *planner) paidBefore(row *Row) [][]*matching.Record {
	var payments []*matching.Record
	n := p.lineOf(row)
	for _, k := range n.Bookings {
		if k.Kind.IsCredit() || !k.Account.IsPayee() {
			continue
		}
		if payment := p.record(k.Reference, false); payment != nil {
			if _, isReturned := returnedOn(n, payment); isReturned {
				payments = append(payments, payment)
			}
		}
	}
	if payments == nil {
		return nil
	}
	return [][]*matching.Record{payments}
}

func meaningOfAccount(row *Row, account string) string {
	switch id := treasury.AccountID(account); {
	case id.IsPayee():
		return "it is a refund of this supplier, for the treasury"
	case row.stated.Credit:
		return "it is a deposit for " + account
	case id == treasury.Treasury:
		return "it is a fee, or a payment that nobody will propose"
	}
	return account + " bears it"
}

// choiceOf returns the decision that a movement is the transfer of some payments, or their return. It is "" for one
// that would change nothing.
func (p *planner) choiceOf(row *Row, r *matching.Result, payments []*matching.Record) (items, meaning string) {
	first, sum := payments[0], new(big.Int)
	for _, payment := range payments {
		sum.Sub(sum, payment.Amount)
	}
	items = strings.Join(words.Each(payments, func(payment *matching.Record) string {
		if payment.Repeated != "" || r.MayHaveComeBack(payment) { // its ID stands for a later transfer
			return payment.Reference
		}
		return payment.Withdrawal[:min(len(payment.Withdrawal), 12)]
	}), ",")
	meaning = fmt.Sprintf("%s to %s", p.Ledger.Money.Amount(sum.String()), first.Party)
	if len(payments) > 1 {
		meaning = fmt.Sprintf("%d transfers of %s in all", len(payments), p.Ledger.Money.Amount(sum.String()))
	}
	if invoices := slices.Concat(words.Each(payments, func(payment *matching.Record) []string { return payment.Invoices })...); invoices != nil {
		meaning += ", for " + strings.Join(words.FirstOf(words.Each(invoices, quoted.Text), mostChoices), ", ")
	}
	switch {
	case slices.ContainsFunc(payments, func(payment *matching.Record) bool { return !payment.IsPayable() }):
		row.Advice = cmp.Or(row.Advice, fmt.Sprintf("if it pays %s, it cannot be decided before %s is final. Do not veto that", meaning, items))
		if slices.Contains(row.stated.Accounts, first.Account) {
			return "", ""
		}
		return items, "it pays " + meaning + ", which is not final yet: hold that back"
	case row.stated.Credit:
		meaning = "it brings back " + meaning
	case len(payments) == 1 && r.MayHaveComeBack(first):
		meaning = "it is the transfer of " + meaning + " that came back"
	default:
		meaning = "it pays " + meaning
	}
	rest := new(big.Int).Sub(new(big.Int).Abs(r.Amount), sum)
	if isPartReturn := row.stated.Credit && first.Booked() && rest.Sign() < 0; rest.Sign() != 0 && !isPartReturn {
		if !isCharge(rest, r.Amount) && !row.stated.Credit { // the difference may be another invoice
			row.Advice = cmp.Or(row.Advice, "if it pays several payments or a part of one, see runbooks/accounting.md#decide-a-line")
			return "", ""
		}
		return items + "," + string(treasury.Treasury), meaning + ", and the difference of " + p.Ledger.Money.Amount(rest.Abs(rest).String()) + " is the treasury's"
	}
	return items, meaning
}

// Later returns the decision that leaves a line undecided.
func (row *Row) Later(money phrase.Money) doubt.Answer {
	return doubt.With(DecideFlag, words.LineName(money, row.Line)+"="+itemLater).Means("leave it undecided")
}
