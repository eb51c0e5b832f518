package matching

import (
	"fmt"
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

// guessPayouts finds payouts with the amount of a debit that lacks their reference.
func (m *matcher) guessPayouts() {
	files := map[string]string{} // with payouts under way, by their sum
	for _, id := range slices.Sorted(maps.Keys(m.payoutIndex.files)) {
		if list := m.payoutIndex.files[id]; len(list) > 1 && slices.ContainsFunc(list, func(p *Record) bool { return p.underWay() && !m.taken[p] }) {
			files[sumOf(list).String()] = m.fileOf(list[0])
		}
	}
	for _, r := range m.pending(debit) {
		if r.Reversal || r.lessThan != nil {
			continue
		}
		if r.feeOf != nil {
			m.guessFee(r)
			continue
		}
		named := claimText.FindStringSubmatch(r.Text)
		free := func(p *Record) bool {
			isInDoubt := r.undone != nil && payouts.IsCorrection(p.Reference) // [matcher.doubtDebits] asks about it
			return !m.taken[p] && !isInDoubt && (named == nil || mayPayClaim(p, named[1]))
		}
		if id := files[r.Amount.String()]; id != "" {
			r.settle(Open, "perhaps it is the sum of the payouts of "+id+", whose results are not recorded", fromNotification)
		} else if p := m.near(r, r.Amount, func(p *Record) bool { return free(p) && p.underWay() }); p != nil {
			m.taken[p] = true
			r.settle(Open, fmt.Sprintf("perhaps it is the payout %q to %s, whose result is not recorded", p.Reference, p.Party),
				resultCommand(p, treasury.Paid)+"\n"+m.ifAnotherDebit(r))
		} else if p := m.near(r, r.Amount, func(p *Record) bool { return free(p) && p.mayStandFor(r) }); p != nil {
			m.perhapsRecorded(r, p)
		} else if named != nil {
			r.settle(Open, "its text names the claim "+named[1]+", which has no such payment. A recovery may have lost it", "tallyvault claim show "+phrase.Quote(named[1]))
		}
	}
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
