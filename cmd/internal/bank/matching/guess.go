package matching

import (
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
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

// guessReturn finds a payout with the amount of a credit that came back without its reference. It can be one
// that the file has: it went out before it came back.
func (m *matcher) guessReturn(r *Result, stories map[*Record]*story) *Record {
	// This program writes "payout of" to the recipient.
	if !r.saysBack() && !strings.Contains(r.Text, "payout") || r.account != "" && !r.Reversal {
		return nil
	}
	out := func(p *Record) bool {
		s := stories[p]
		return s == nil || !s.disturbed && !slices.ContainsFunc(s.events, func(e *Result) bool { return e.Amount.Sign() == credit })
	}
	p := m.near(r, new(big.Int).Neg(r.Amount), func(p *Record) bool { return (p.Booked() || p.underWay()) && !p.isDebit() && out(p) })
	if p == nil { // the banks may have kept a fee, of up to a quarter
		most := new(big.Int).Add(r.Amount, new(big.Int).Div(r.Amount, big.NewInt(3)))
		for _, other := range m.payouts[max(0, len(m.payouts)-compared):] {
			if other.underWay() && other.Amount.CmpAbs(r.Amount) > 0 && other.Amount.CmpAbs(most) <= 0 && (p == nil || other.Amount.CmpAbs(p.Amount) < 0) && out(other) {
				p = other
			}
		}
	}
	switch {
	case p == nil:
		return nil
	case p.Booked():
		m.concludeReturned(r, p)
	default:
		r.settle(Open, "the payout came back"+r.because(), resultCommand(p, treasury.Failed))
	}
	r.Reason = fmt.Sprintf("perhaps it is the payout %q: %s", p.Reference, r.Reason)
	return p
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
		if r.Reversal {
			continue
		}
		named := claimText.FindStringSubmatch(r.Text)
		free := func(p *Record) bool { return !m.taken[p] && (named == nil || mayPayClaim(p, named[1])) }
		if id := files[r.Amount.String()]; id != "" {
			r.settle(Open, "perhaps it is the sum of the payouts of "+id+", whose results are not recorded", fromNotification)
		} else if p := m.near(r, r.Amount, func(p *Record) bool { return free(p) && p.underWay() }); p != nil {
			m.taken[p] = true
			r.settle(Open, fmt.Sprintf("perhaps it is the payout %q to %s, whose result is not recorded", p.Reference, p.Party), resultCommand(p, treasury.Paid))
		} else if p := m.near(r, r.Amount, func(p *Record) bool { return free(p) && p.Booked() && !p.ofOtherDay(r) }); p != nil {
			m.taken[p], r.Records, r.Likely = true, []*Record{p}, true
			r.settle(Foreign, p.perhaps(), p.Lookup())
		} else if named != nil {
			r.settle(Open, "its text names the claim "+named[1]+", which has no such payment. A recovery may have lost it", "tallyvault claim show "+phrase.Quote(named[1]))
		}
	}
}

// claimText matches the name of a claim in the text of its transfer. That of v1.1.1 has nothing else.
var claimText = regexp.MustCompile(`\bClaim ([a-z][\w.-]*/[a-z][\w.-]*/\d{4}-\d\d)\b`)

// mayPayClaim reports whether a payout can belong to a claim: it does not have the reference of another one.
func mayPayClaim(p *Record, text string) bool {
	name, err := claim.ParseName(text)
	return err != nil || !payouts.IsClaim(p.Reference) || name.HasReference(p.Reference)
}
