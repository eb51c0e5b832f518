package matching

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/treasury"
)

// findRepeats compares the debits that name no payout with the payouts that came back. Such a debit may be the one that
// the return takes back, or the bank may have booked the payout again.
func (m *matcher) findRepeats(unlinked []*Result) {
	back := map[string][]*story{}
	for _, p := range m.payouts {
		if m.cameBack(p) {
			back[p.Amount.String()] = append(back[p.Amount.String()], m.stories[p])
		}
	}
	for _, r := range unlinked {
		if len(back) == 0 || r.Amount.Sign() != debit || r.account != "" {
			continue
		}
		key := r.Amount.String()
		list := back[key][:min(len(back[key]), compared)]
		if i := slices.IndexFunc(list, func(s *story) bool { return m.linkRepeat(r, s) }); i >= 0 {
			back[key] = slices.Delete(back[key], i, i+1)
		}
	}
}

// linkRepeat reports whether a debit is or may be about a payout that came back.
func (m *matcher) linkRepeat(r *Result, s *story) bool {
	p := s.payout
	// Only a decision can tell a debit from the payment by hand of something that is still open.
	hasRival := slices.ContainsFunc(m.payableBy(r, m.unsent[r.Amount.String()]), func(open *Record) bool {
		return open.Withdrawal != p.Withdrawal || r.place > s.back.place
	})
	switch {
	case !m.mayReach(r, p), hasRival && !p.underWay():
		return false
	case s.debit == nil && !r.Date.After(s.back.Date) && p.is(treasury.Failed):
		s.debit, r.about = r, append(r.about, p)
		s.events = slices.Insert(s.events, 0, r)
	case r.place < s.back.place || r.Date.After(s.back.Date.Add(nearby)):
		return false
	case p.underWay():
		r.settle(Open, fmt.Sprintf("perhaps the bank booked the payout %q again, after it came back", p.Reference),
			"if it did: "+resultCommand(p, treasury.Paid)+"\nif this is another payment: "+resultCommand(p, treasury.Failed))
		s.disturbed = true
	case p.Booked() && inTime(p, r) && m.returnDeposit(s.back, p) == nil:
		s.add(r)
	default:
		return false
	}
	return true
}
