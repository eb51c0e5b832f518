package matching

import (
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/treasury"
)

// near returns the payout with an amount that was recorded closest to the day of a movement, or nil.
func (m *matcher) near(r *Result, amount *big.Int, possible func(*Record) bool) (closest *Record) {
	list := since(m.byAmount[amount.String()], r.Date.Add(-nearby))
	for _, p := range list[:min(len(list), compared)] {
		if possible(p) && (closest == nil || p.At.Sub(r.Date).Abs() < closest.At.Sub(r.Date).Abs()) {
			closest = p
		}
	}
	return closest
}

// guessPayouts compares the debits that no reference explains with the payments, from the best evidence to the weakest.
func (m *matcher) guessPayouts() {
	for _, r := range m.pending(debit) {
		if r.feeOf != nil && !r.Reversal {
			m.guessFee(r)
		}
	}
	combineDebits(m.unexplained(), (*Result).partOf, m.concludeParts)
	combineDebits(m.unexplained(), m.recipientOf, m.concludeParts)
	combineDebits(m.unexplained(), func(*Result) bool { return true }, m.concludeParts)
	m.guessFiles()
	for _, r := range m.unnamed() {
		m.guessByAmount(parts{r})
	}
	combineDebits(m.unnamed(), m.recipientOf, m.guessByAmount)
	for _, r := range m.unnamed() {
		m.askAboutOtherAmount(r)
	}
	for _, r := range m.unnamed() {
		if p := m.near(r, r.Amount, func(p *Record) bool { return m.isFreeFor(r, p) && p.mayStandFor(r) }); p != nil {
			m.perhapsRecorded(r, p)
		} else if named := claimText.FindStringSubmatch(r.Text); named != nil {
			r.settle(Open, "its text names the claim "+named[1]+", which has no such payment. A recovery may have lost it", "tallyvault claim show "+phrase.Quote(named[1]))
		}
	}
}

// unexplained returns the debits without an outcome that may be transfers or their parts.
func (m *matcher) unexplained() []*Result {
	return slices.DeleteFunc(m.pending(debit), func(r *Result) bool { return r.Reversal || r.feeOf != nil })
}

// unnamed returns those of them that name no payout.
func (m *matcher) unnamed() []*Result {
	return slices.DeleteFunc(m.unexplained(), func(r *Result) bool { return r.lessThan != nil })
}

// guessFiles asks about the debits with the sum of a file that has payouts under way.
func (m *matcher) guessFiles() {
	files := map[string]string{} // by their sum
	for _, id := range slices.Sorted(maps.Keys(m.payoutIndex.files)) {
		if list := withoutManual(m.payoutIndex.files[id]); len(list) > 1 && slices.ContainsFunc(list, func(p *Record) bool { return p.underWay() && !m.taken[p] }) {
			files[sumOf(list).String()] = m.fileOf(list[0])
		}
	}
	for _, r := range m.unnamed() {
		if id := files[r.Amount.String()]; id != "" {
			r.settle(Open, "perhaps it is the sum of the payouts of "+id+", whose results are not recorded", fromNotification)
		}
	}
}

// guessByAmount finds the payments with the sum of one or more debits. An open payment outweighs a paid one, unless
// that may have been recorded for these very debits.
func (m *matcher) guessByAmount(list parts) {
	first, sum := list[0], list.sum()
	unsent := m.payableBy(first, m.unsent[sum.String()])
	named := m.payableBy(first, m.openTo(first))
	sent := m.near(first, sum, func(p *Record) bool {
		return m.isFreeFor(first, p) && p.underWay() && (len(named) == 0 || m.mayReach(first, p))
	})
	paid := m.near(first, sum, func(p *Record) bool {
		isTyped := !payouts.IsReference(p.Reference) && !payouts.IsMade(p.Reference)
		isLikely := !p.At.Before(m.firstDecision(first)) && m.mayReach(first, p) && (isTyped || len(unsent) == 0)
		return m.isFreeFor(first, p) && p.mayStandFor(first) && isLikely && (len(list) == 1 || !p.isDebit())
	})
	open := unsent
	if sent != nil {
		m.taken[sent] = true
		open = append(open, sent)
	}
	var choices []string
	if len(open) > 0 {
		open = distinct(append(open, named...)) // it may be a part of another payment to her
		choices = m.choicesFor(first, open)
	}
	for _, r := range list {
		switch {
		case sent != nil && len(open) == 1:
			r.settle(Open, list.subject()+m.describeOpen(sent), resultCommand(sent, treasury.Paid)+"\n"+m.ifAnotherDebit(r))
		case sent == nil && paid != nil:
			m.perhapsRecorded(r, paid)
		case len(open) > 0:
			m.askAboutOpen(r, list.subject()+m.describeOpen(open[0]), choices)
		}
	}
}

// isFreeFor reports whether a payout stands for no movement yet, and nothing keeps it from standing for a debit.
func (m *matcher) isFreeFor(r *Result, p *Record) bool {
	isInDoubt := r.undone != nil && payouts.IsCorrection(p.Reference) // [matcher.doubtDebits] asks about it
	if m.taken[p] || isInDoubt {
		return false
	}
	named := claimText.FindStringSubmatch(r.Text)
	return named == nil || mayPayClaim(p, named[1])
}

// mayStandFor reports whether a payout or a debit in the books can be about a movement that lacks its reference.
func (r *Record) mayStandFor(movement *Result) bool {
	if !r.Booked() || r.namesItsLine() {
		return false
	}
	return !r.ofOtherDay(movement) && !r.isOfOther(movement)
}

// namesItsLine reports whether a debit is a decision on one line of the bank, so that it stands for no other.
func (r *Record) namesItsLine() bool {
	return strings.HasPrefix(r.Reference, debitOfFailed) || r.isDebit() && strings.HasPrefix(r.Payee, takenBackBy)
}

// guessFee finds a debit that may stand for the fee of a payout. Equal fees are usual, so the debit for another
// day's line does not count.
func (m *matcher) guessFee(r *Result) {
	possible := func(p *Record) bool {
		ofOtherLine := p.identity == nil && feeForm.MatchString(p.Reference)
		return !m.taken[p] && p.isDebit() && !ofOtherLine && p.mayStandFor(r)
	}
	if p := m.near(r, r.Amount, possible); p != nil {
		m.perhapsRecorded(r, p)
	}
}

func (m *matcher) perhapsRecorded(r *Result, p *Record) {
	m.taken[p] = true
	r.Records, r.Likely = []*Record{p}, true
	r.settle(Foreign, p.perhaps(), p.Lookup()+"\n"+m.ifAnotherDebit(r))
}

// claimText matches the name of a claim in the text of its transfer. That of v1.1.1 has nothing else.
var claimText = lazyregexp.New(`\bClaim ([a-z][\w.-]*/[a-z][\w.-]*/\d{4}-\d\d)\b`)

// mayPayClaim reports whether a payout can belong to a claim: it does not have the reference of another one.
func mayPayClaim(p *Record, text string) bool {
	name, err := claim.ParseName(text)
	return err != nil || !payouts.IsClaim(p.Reference) || name.HasReference(p.Reference)
}
