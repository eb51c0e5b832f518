package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// decideDeposits decides on the credits that no record stands for. Those that were taken back come last, because
// a deposit by hand is more likely about the one that stayed.
func (m *matcher) decideDeposits() {
	list := m.pending(credit)
	spare := m.spare()
	for _, r := range list {
		if r.reversed == nil {
			m.doubt(r, spare)
		}
	}
	for _, r := range list {
		if r.reversed != nil {
			m.doubt(r, spare)
			m.closePair(r.reversed)
		}
	}
	troubled := m.troubled()
	for _, r := range list {
		if r.Income = true; r.reversed != nil {
			continue
		}
		reference := m.referenceOf(r)
		command := m.depositCommand(r.account, r.Amount, reference)
		switch other := troubled(r); {
		case r.Outcome != 0 && r.Next == "" && r.Batch:
			r.Next = fromNotification
		case r.Outcome != 0 && r.Next == "":
			r.Next = m.ifOther(r) + ifSame(r)
		case r.Outcome != 0:
		case r.Batch:
			r.settle(Open, cmp.Or(r.Problem, "it is the sum of several payments, and the file does not have them"), fromNotification)
		case other != nil:
			r.settle(Open, fmt.Sprintf("the movement of %s has the same reference or sum, and needs a decision first", day(other.Date)), "if it is other money: "+command)
		case r.Date.After(m.Now.Add(nearby)):
			r.settle(Open, "its day is in the future, so it may only be planned", "wait for the statement of that day")
		case r.Amount.BitLen() > 128:
			r.settle(Open, "this is more than the ledger can hold", "ask the bank")
		case r.account == "" && r.refunds != nil:
			m.askAboutRefund(r)
		case r.account == "":
			r.isUnclaimed = true
			r.settle(Open, "no deposit has its reference or amount, and "+r.why, command)
		default:
			r.settle(Now, "no deposit has its reference or amount", command)
			r.Deposit = &Record{Reference: reference, Account: r.account, Party: r.account, Amount: r.Amount, State: Deposited}
		}
	}
}

// troubled returns a function that finds a movement in doubt with the reference of a credit. The parts of a sum from
// one payer also wait for each other, because a file without details has that sum as one payment of hers.
func (m *matcher) troubled() func(*Result) *Result {
	byReference, bySum := map[string]*Result{}, map[*big.Int]*Result{} // the parts of a sum share its amount
	for _, r := range m.results {
		if r.Outcome != Open || !r.Income && !r.Reversal {
			continue
		}
		if byReference[normal(r.Reference())] = r; r.Sum != nil {
			bySum[r.Sum.Amount] = r
		}
	}
	delete(byReference, "")
	for _, r := range m.results {
		if r.Sum != nil && bySum[r.Sum.Amount] != nil && bySum[r.Sum.Amount].account != r.account {
			delete(bySum, r.Sum.Amount)
		}
	}
	return func(r *Result) *Result {
		if r.Sum != nil && bySum[r.Sum.Amount] != nil {
			return bySum[r.Sum.Amount]
		}
		return byReference[normal(r.Reference())]
	}
}

// doubt asks for a decision if a credit may be recorded, although no deposit stands for it.
func (m *matcher) doubt(r *Result, spare spareDeposits) {
	r.Income = true
	switch d := m.used(r); {
	case d == nil && r.typed == nil:
		m.doubtByAmount(r, spare)
	case d == nil:
		r.settle(Open, fmt.Sprintf("the books have another amount for %q, %s", r.typed.Reference, m.amount(r.typed.Amount)), "")
	case d.Waits != "":
		r.settle(Open, fmt.Sprintf("ANOTHER deposit with its reference waits for signatures, of %s for %s", m.amount(d.Amount), d.Account), "do not approve it: tallyvault command decline "+phrase.Quote(d.Waits)+" --reason TEXT")
	case m.isReversed(d):
		r.settle(Open, fmt.Sprintf("its deposit %q, of %s for %s, was reversed, and the right one is not recorded", d.Reference, m.amount(d.Amount), d.Account),
			m.depositCommand(r.account, r.Amount, payouts.CorrectionOf+d.Reference))
	case fits(d, r):
		m.taken[d], r.Records = true, []*Record{d}
		r.settle(Open, fmt.Sprintf("its reference %q was recorded on %s, before the bank booked this: the bank may use it again", d.Reference, day(d.At)), "")
	default:
		r.settle(Open, fmt.Sprintf("its reference %q was recorded with another amount or account, %s for %s: if that is wrong, %s", d.Reference, m.amount(d.Amount), d.Account, correctIt), "")
	}
}

// doubtByAmount asks for a decision if deposits with other references have the amount of a credit.
func (m *matcher) doubtByAmount(r *Result, spare spareDeposits) {
	list := spare.like(r)
	for _, reference := range r.References { // the deposit that stands for an equal payment may be about this one
		for _, d := range m.byReference[normal(reference)] {
			if twin := m.holders[d]; len(list) == 0 && twin != nil && twin != onItsLine && timely(d, r) {
				list = spare.like(twin)
			}
		}
	}
	if len(list) == 0 {
		return
	}
	if !slices.ContainsFunc(list, func(d *Record) bool { return m.taken[d] }) && sumOf(list).Cmp(r.Amount) == 0 {
		r.Records, r.Likely = list, true
	}
	for _, d := range list {
		m.taken[d] = true
	}
	switch d := list[0]; {
	case len(list) == 1 && sameAmount(d, r):
		r.settle(Open, d.perhaps(), "")
	case len(list) == 1:
		r.settle(Open, fmt.Sprintf("perhaps it is recorded, before a charge or as a part of its sum: %s has a deposit of %s with the reference %q", d.Party, m.amount(d.Amount), d.Reference), "")
	default:
		r.settle(Open, fmt.Sprintf("perhaps its parts are recorded: %d deposits from %q on add up to it", len(list), list[0].Reference),
			list[0].Lookup()+"\n"+m.ifOther(r))
	}
}

// Next steps that several reasons share.
const (
	correctIt        = `see "Correct a deposit" in runbooks/accounting.md`
	fromNotification = "download the notification (camt.054) that lists its payments, and record that"
)

// referenceOf returns the reference under which a credit can be recorded. No two credits of a file get the same.
func (m *matcher) referenceOf(r *Result) string {
	if r.reference == "" {
		r.reference = m.newReference(r, m.names)
	}
	return r.reference
}

// newReference gives out a reference for a credit. names counts those that are given out.
func (m *matcher) newReference(r *Result, names map[string]int) string {
	var family string
	own := usable(r.References)
	if len(own) == 0 && len(r.References) > 0 {
		own = usable([]string{payouts.Encode(r.References[0])})
	}
	if len(own) > 0 {
		// A deposit that is older than its payment would not be recognised without the day.
		if family = own[0]; m.byReference[normal(family)] != nil || names[normal(family)] > 0 || r.Date.AddDate(0, 0, -1).After(m.Now) {
			family = dated(family, r)
		}
	} else if family = m.derived(r, r.Date); r.saysMoreThanAccount() {
		family = r.identified(family)
	}
	key := normal(family)
	if names[key] == 0 {
		for _, d := range m.byReference[key] {
			n := 1
			_, _ = fmt.Sscanf(ordinal.FindString(d.name()), " #%d", &n) // the first one has none
			names[key] = max(names[key], n)
		}
	}
	if names[key]++; names[key] > 1 {
		return fmt.Sprintf("%s #%d", family, names[key])
	}
	return family
}

// ifOther returns the advice for a credit that may be recorded.
func (m *matcher) ifOther(r *Result) string {
	return "if it is other money: " + m.depositCommand(r.account, r.Amount, m.referenceOf(r))
}

// ifSame returns the advice for a credit that another download may have with other cells. A deposit stands for the row
// of one download, so the new one replaces the old one.
func ifSame(r *Result) string {
	if !r.Likely || len(r.Records) != 1 || r.Records[0].identity == nil {
		return ""
	}
	return "\nif it is the same money, run that too, and then: " + reverseCommand(r.Records[0].Reference)
}

func reverseCommand(reference string) string {
	return "tallyvault deposit reverse " + phrase.Quote(payouts.Encode(reference)) + " --post"
}

func (m *matcher) depositCommand(account string, amount *big.Int, reference string) string {
	return fmt.Sprintf("tallyvault deposit --account %s --amount %s --reference %s --post", phrase.Quote(cmp.Or(account, "ACCOUNT")), phrase.Quote(m.unsigned(amount)), phrase.Quote(payouts.Encode(reference)))
}
