package matching

import (
	"fmt"
	"math/big"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// inflow is money that a debit can take back: a credit in the file, a deposit in the books, or both.
type inflow struct {
	credit  *Result
	deposit *Record
	from    time.Time // the first day on which it can be taken back
	until   time.Time
	doubted bool
}

// inflows returns them by amount, the earliest first. It leaves out those that no unclear debit can be about.
func (m *matcher) inflows() map[string][]*inflow {
	byAmount := map[string][]*inflow{}
	for _, r := range m.unclear {
		byAmount[new(big.Int).Neg(r.Amount).String()] = []*inflow{}
	}
	add := func(amount *big.Int, in *inflow) {
		if list, wanted := byAmount[amount.String()]; wanted {
			byAmount[amount.String()] = append(list, in)
		}
	}
	for _, r := range m.results {
		isIncome := r.Income || r.Outcome == 0 && r.Amount.Sign() == credit
		if !isIncome || r.reversed != nil || r.Likely {
			continue
		}
		in := &inflow{credit: r, from: r.Date, until: r.Date.Add(nearby)}
		if len(r.Records) == 1 && sameAmount(r.Records[0], r) {
			in.deposit = r.Records[0]
		}
		add(r.Amount, in)
	}
	for _, d := range m.deposits {
		if holder := m.holders[d]; holder == nil || holder.Income && !sameAmount(d, holder) {
			add(d.Amount, &inflow{deposit: d, from: d.firstDay(), until: d.At.Add(nearby)})
		}
	}
	for _, list := range byAmount {
		slices.SortStableFunc(list, func(a, b *inflow) int { return a.from.Compare(b.from) })
	}
	return byAmount
}

// firstDay returns the earliest day on which the bank may have booked a deposit.
func (r *Record) firstDay() time.Time {
	if part := derivedForm.FindStringSubmatch(normal(r.name())); part != nil {
		if on, err := time.Parse(time.DateOnly, part[1]); err == nil {
			return on
		}
	}
	return r.At.Add(-nearby)
}

// before returns the inflows that have the amount of a debit and are not later.
func before(byAmount map[string][]*inflow, r *Result) []*inflow {
	list := byAmount[new(big.Int).Neg(r.Amount).String()]
	return list[:sort.Search(len(list), func(i int) bool { return list[i].from.After(r.Date) })]
}

// mayBeTakenBy reports whether the time and the account of a debit fit an inflow.
func (in *inflow) mayBeTakenBy(r *Result) bool {
	if in.deposit != nil {
		return !r.Date.After(in.until) && !differ(r.account, in.deposit.Account)
	}
	return !r.Date.After(in.until) && !differ(r.account, in.credit.account)
}

// findDecidedReversals finds the unclear debits for which the admins have reversed a deposit.
func (m *matcher) findDecidedReversals() {
	if len(m.unclear) == 0 || len(m.corrections) == 0 {
		return
	}
	reversed := m.inflows()
	for amount, list := range reversed {
		reversed[amount] = slices.DeleteFunc(list, func(in *inflow) bool { return !m.isUndone(in) })
	}
	for _, isProven := range []func(*Result, *inflow) bool{m.isNamedBy, hasCredit} {
		for _, r := range m.unclear {
			m.findReversal(r, before(reversed, r), isProven)
		}
	}
}

// findReversal lets the reversal of a deposit stand for a debit, if that is proven. It notes the others that may.
func (m *matcher) findReversal(r *Result, list []*inflow, isProven func(*Result, *inflow) bool) {
	r.undone = nil
	for _, in := range list[max(0, len(list)-compared):] {
		switch {
		case r.Outcome != 0 || !m.mayBeDecidedFor(r, in):
		case isProven(r, in):
			m.depositReversed(r, in.deposit, holds{})
		default:
			r.undone = append(r.undone, in)
		}
	}
}

// takenBackBy begins the note of a reversal that names its line of the bank.
const takenBackBy = "the bank took it back with the "

// noteFor returns that note.
func (m *matcher) noteFor(r *Result) string {
	return takenBackBy + r.identified(m.feeFamily(r, r.Amount))
}

// isNamedBy reports whether the note of a deposit's reversal names a debit.
func (m *matcher) isNamedBy(r *Result, in *inflow) bool {
	note := m.corrected(in.deposit)[0].Payee
	rest, named := strings.CutPrefix(note, takenBackBy+m.feeFamily(r, r.Amount)+" ")
	identity, valid := bankstatement.ParseIdentity(rest)
	return named && valid && identity.Compare(r.ownIdentity()) != bankstatement.Different
}

// hasCredit reports whether the file shows that the money of a deposit came. Otherwise it may have been a mistake.
func hasCredit(_ *Result, in *inflow) bool { return in.credit != nil }

// isUndone reports whether the admins have reversed the deposit of an inflow.
func (m *matcher) isUndone(in *inflow) bool {
	return in.deposit != nil && len(m.corrections) > 0 && m.isReversed(in.deposit)
}

// mayBeDecidedFor reports whether the reversal of a deposit can be the record of a debit. If the file begins after
// the credit, that record may be about an earlier debit, so it must not be older than this one.
func (m *matcher) mayBeDecidedFor(r *Result, in *inflow) bool {
	correction := m.corrected(in.deposit)[0]
	if m.taken[correction] || !in.mayBeTakenBy(r) {
		return false
	}
	if in.credit == nil {
		return !correction.At.Before(m.firstDecision(r))
	}
	return inTime(correction, r)
}

// doubtDebits asks for a decision on each debit that nothing explains, and that has the amount of a deposit or a credit.
// Those credits are not recorded meanwhile.
func (m *matcher) doubtDebits() {
	m.unclear = slices.DeleteFunc(m.unclear, func(r *Result) bool { return !r.isUnexplained() })
	if len(m.unclear) == 0 {
		return
	}
	byAmount := m.inflows()
	for amount, list := range byAmount {
		byAmount[amount] = slices.DeleteFunc(list, m.isUndone)
	}
	for _, r := range m.unclear {
		list := before(byAmount, r)
		var open []*inflow
		for i := len(list) - 1; i >= max(0, len(list)-compared) && len(open) <= listed; i-- {
			if list[i].mayBeTakenBy(r) {
				open = append(open, list[i])
			}
		}
		for _, in := range r.undone {
			if !m.taken[m.corrected(in.deposit)[0]] {
				open = append(open, in)
			}
		}
		if len(open) > 0 {
			m.askAboutDebit(r, open)
			m.doubtInflows(r, list)
		}
	}
}

// isUnexplained reports whether a debit has no record and fits no payout. A payout that was paid before it explains nothing.
func (r *Result) isUnexplained() bool {
	if r.Likely {
		return r.Records[0].At.Before(r.Date)
	}
	if r.Outcome == Open {
		return r.Reversal || r.account != "" || r.choices != nil
	}
	return r.Outcome == 0
}

func (m *matcher) askAboutDebit(r *Result, open []*inflow) {
	choices := slices.Clone(r.choices)
	for _, in := range open[:min(len(open), listed)] {
		choices = append(choices, m.ifTakenBack(r, in))
	}
	if len(open) > listed {
		choices = append(choices, "if it takes back an earlier one of this amount, "+correctIt)
	}
	reason := r.Reason
	if r.Outcome != Open {
		reason = "perhaps the bank took back a credit of this amount: nothing else explains it"
	}
	r.Records, r.Likely = nil, false
	r.settle(Open, reason, strings.Join(append(choices, m.ifAnotherDebit(r)), "\n"))
}

// ifTakenBack returns the advice for a debit that takes an inflow back. The books keep that decision as a deposit and
// its reversal, whose note names the debit. A reversal without that note gets both lines booked once more.
func (m *matcher) ifTakenBack(r *Result, in *inflow) string {
	reverse := func(reference string) string {
		return fmt.Sprintf("tallyvault deposit reverse %s --note %s --post", phrase.Quote(payouts.Encode(reference)), phrase.Quote(m.noteFor(r)))
	}
	d := in.deposit
	if d == nil {
		c := in.credit
		reference := m.referenceOf(c)
		return fmt.Sprintf("if it takes back the credit of %s: %s\nand: %s", day(c.Date), m.depositCommand(c.account, c.Amount, reference), reverse(reference))
	}
	choice := fmt.Sprintf("if it takes back the deposit %q of %s", d.Reference, d.Party)
	switch {
	case m.isUndone(in):
		right := payouts.CorrectionOf + d.Reference
		return choice + ", whose reversal does not name this line: " + m.depositCommand(d.Account, d.Amount, right) + "\nand: " + reverse(right)
	case d.Waits != "":
		return choice + ": tallyvault command approve " + phrase.Quote(d.Waits) + "\nand: " + reverse(d.Reference)
	}
	return choice + ": " + reverse(d.Reference)
}

// doubtInflows keeps the credits that a debit may take back from being recorded. An earlier debit has doubted a
// beginning of them.
func (m *matcher) doubtInflows(r *Result, list []*inflow) {
	reason := "the debit of " + day(r.Date) + " may take it back, and needs a decision first"
	for i := len(list) - 1; i >= 0 && !list[i].doubted; i-- {
		in := list[i]
		in.doubted = true
		if c := in.credit; c != nil && c.Outcome == Now && in.mayBeTakenBy(r) {
			c.Deposit = nil
			c.settle(Open, reason, "if it stays: "+c.Next)
		}
	}
}
