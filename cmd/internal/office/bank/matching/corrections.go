package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// partOfCorrection matches the end of the reference of a second part.
var partOfCorrection = lazyregexp.New(`, part \d+$`)

// isDebit reports whether the command debit has made a record, so that the committee has ordered no transfer for it.
func (r *Record) isDebit() bool { return r.Withdrawal == fsm.DebitID(r.Reference).String() }

// name returns the reference under which a record is looked up. A right deposit has that of the wrong one.
func (r *Record) name() string { return cmp.Or(r.corrects, r.Reference) }

// withoutReplaced returns the records without the reversed deposits that a right one has replaced.
func (m *matcher) withoutReplaced(list []*Record) (left []*Record) {
	for _, d := range list {
		right := m.named[credit][normal(payouts.CorrectionOf+d.Reference)]
		if d.State != Deposited || right == nil || !m.isReversed(d) {
			left = append(left, d)
			continue
		}
		right.corrects = d.name()
		for _, back := range m.corrected(d) {
			m.taken[back] = true
		}
	}
	return left
}

// begun returns the payouts and debits that take a deposit back, also those under way.
func (m *matcher) begun(d *Record) []*Record { return m.corrections[normal(returnOf+d.Reference)] }

// corrected returns those that have done so.
func (m *matcher) corrected(d *Record) []*Record {
	return slices.DeleteFunc(slices.Clone(m.begun(d)), (*Record).underWay)
}

// isReversed reports whether all of a deposit was taken back.
func (m *matcher) isReversed(d *Record) bool { return sumOf(m.corrected(d)).CmpAbs(d.Amount) == 0 }

// Cancelling returns the records that add up to zero in pairs: each reversed deposit of a list, and its debit.
func Cancelling(list []*Record) map[*Record]bool {
	m, found := newMatcher(Ledger{Records: list}), map[*Record]bool{}
	for _, d := range list {
		if d.State == Deposited && m.isReversed(d) {
			for _, r := range append(m.corrected(d), d) {
				found[r] = true
			}
		}
	}
	return found
}

func (m *matcher) debitCommand(account string, amount *big.Int, reference, note string) string {
	return fmt.Sprintf("tallyvault treasury debit --account %s --amount %s --reference %s --note %s --post",
		phrase.Quote(account), phrase.Quote(m.unsigned(amount)), phrase.Quote(payouts.Encode(reference)), phrase.Quote(note))
}

func (m *matcher) unsigned(amount *big.Int) string {
	return m.Money.Plain(new(big.Int).Abs(amount).String())
}

// owedBy returns a clause for a debit whose account lacks the money, or "".
func owedBy(p *Record) string {
	if p.Booked() {
		return ""
	}
	return ", and " + p.Account + " owes it"
}
