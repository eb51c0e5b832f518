package matching

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/treasury"
)

// maxParts bounds the debits to one recipient whose combinations are compared with the payments.
const maxParts = 10

// parts are the debits that may together be one transfer.
type parts []*Result

func (list parts) sum() *big.Int {
	sum := new(big.Int)
	for _, r := range list {
		sum.Add(sum, r.Amount)
	}
	return sum
}

// subject begins a guess about each of the parts.
func (list parts) subject() string {
	if len(list) == 1 {
		return "perhaps it is "
	}
	return fmt.Sprintf("perhaps it is one of %d debits that add up to ", len(list))
}

// combineDebits calls try for the combinations of unexplained debits with the same key, until these have an outcome.
func combineDebits[Key comparable](debits []*Result, keyOf func(*Result) Key, try func(parts)) {
	for _, group := range words.GroupBy(debits, keyOf) {
		slices.SortStableFunc(group, func(a, b *Result) int { return a.Amount.Cmp(b.Amount) }) // fees come last
		group = group[:min(len(group), maxParts)]
		for chosen := range 1 << len(group) {
			var list parts
			for i, r := range group {
				if chosen&(1<<i) != 0 && r.Outcome == 0 {
					list = append(list, r)
				}
			}
			if len(list) > 1 {
				try(list)
			}
		}
	}
}

// partOf returns the payout that a debit names with too small an amount, or nil.
func (r *Result) partOf() *Record {
	if len(r.lessThan) != 1 {
		return nil
	}
	return r.lessThan[0]
}

// concludeParts gives debits their outcome if they add up to the one payout that some of them name. A result is
// final and a part can come back, so the admins record it themselves.
func (m *matcher) concludeParts(list parts) {
	at := slices.IndexFunc(list, func(r *Result) bool { return r.partOf() != nil })
	if at < 0 {
		return
	}
	p := list[at].partOf()
	isOfOther := func(r *Result) bool { return r.partOf() != p && (r.lessThan != nil || !m.mayReach(r, p)) }
	if list.sum().Cmp(p.Amount) != 0 || slices.ContainsFunc(list, isOfOther) || m.storyOf(p).debit != nil {
		return
	}
	m.storyOf(p).debit = list[at]
	reason := fmt.Sprintf("it is one of %d debits that add up to the payout %q to %s", len(list), p.Reference, p.Party)
	for _, r := range list {
		switch {
		case p.underWay():
			r.settle(Open, reason, "if none came back: "+resultCommand(p, treasury.Paid))
		case p.Booked():
			r.Records = []*Record{p}
			r.settle(Before, reason+", which is recorded as paid", "")
		}
	}
}
