package matching

import (
	"maps"
	"math/big"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/treasury"
)

// outflow is money that a credit can bring back: one payout, or all of a file of transfers.
type outflow struct {
	payouts []*Record
	amount  *big.Int  // above zero
	debit   *Result   // nil if the statement does not have it
	from    time.Time // the first day on which it can come back
	doubted bool      // its debit needs a decision

	hasUnnamedDebit bool // a debit without a reference has its amount
}

// outflows finds them by the amount of a credit.
type outflows struct {
	equal    map[string][]*outflow // also by their amounts with fees; the earliest first
	single   []*outflow            // of one payout, the smallest first
	accounts map[string]bool       // that their texts may name
}

// outflows returns the payouts that may have left the account, and that the file does not bring back by a reference.
func (m *matcher) outflows() outflows {
	x := outflows{equal: map[string][]*outflow{}, accounts: map[string]bool{}}
	debitedFiles := map[string]bool{}
	for p, s := range m.stories {
		if s.debit != nil {
			debitedFiles[m.fileOf(p)] = true
		}
	}
	delete(debitedFiles, "")
	for _, p := range m.payouts {
		neverLeft := p.is(treasury.Failed) && m.stories[p] == nil && debitedFiles[m.fileOf(p)] // the bank rejected it
		if m.mayComeBack(p) && !neverLeft {
			o := m.newOutflow(p)
			x.single = append(x.single, o)
			for _, account := range o.accounts() {
				x.accounts[account] = true
			}
			x.add(o, m.amountsOf(o))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.payoutIndex.files)) {
		m.addFile(x, withoutManual(m.payoutIndex.files[id]))
	}
	for _, list := range x.equal {
		slices.SortStableFunc(list, func(a, b *outflow) int { return a.from.Compare(b.from) })
	}
	slices.SortStableFunc(x.single, func(a, b *outflow) int { return a.amount.Cmp(b.amount) })
	return x
}

// addFile adds the sums with which a file of transfers can come back.
func (m *matcher) addFile(x outflows, all []*Record) {
	file := slices.DeleteFunc(slices.Clone(all), func(p *Record) bool { return !m.mayComeBack(p) })
	debited := slices.DeleteFunc(slices.Clone(file), func(p *Record) bool { return m.stories[p] == nil })
	unfailed := slices.DeleteFunc(slices.Clone(file), m.isUnpaid)
	lists := [][]*Record{file, debited, unfailed} // the bank may have rejected some
	for i, list := range lists {
		isNew := !slices.ContainsFunc(lists[:i], func(other []*Record) bool { return slices.Equal(other, list) })
		if len(list) > 1 && isNew {
			o := m.newOutflow(list...)
			x.add(o, m.amountsOf(o))
		}
	}
}

func (x outflows) add(o *outflow, amounts []*big.Int) {
	for _, amount := range amounts {
		if key := amount.String(); len(x.equal[key]) == 0 || x.equal[key][len(x.equal[key])-1] != o {
			x.equal[key] = append(x.equal[key], o)
		}
	}
}

// mayComeBack reports whether a record is a transfer whose return the file does not have.
func (m *matcher) mayComeBack(p *Record) bool {
	if p.isDebit() || p.isOwed() || payouts.IsCorrection(p.Reference) {
		return false
	}
	if m.bookedDebit(p) != nil || slices.ContainsFunc(m.byReference[normal(returnOf+p.Reference)], m.isReversed) {
		return false // a deposit under the reference of its line stands for the return
	}
	if s := m.stories[p]; s != nil && (s.debit != nil || s.back != nil || s.rejection != nil) {
		return s.out > 0
	}
	return p.underWay() || p.Booked() || p.is(treasury.Failed)
}

func (m *matcher) newOutflow(list ...*Record) *outflow {
	o := &outflow{payouts: list, amount: new(big.Int).Neg(sumOf(list))}
	p := list[0]
	switch s := m.stories[p]; {
	case s != nil && s.out > 1 && len(s.events) > 0:
		o.debit, o.from = s.debit, s.events[0].Date
	case s != nil && s.debit != nil:
		o.debit, o.from = s.debit, s.debit.Date
	case p.is(treasury.Sent):
		o.from = p.At.Add(-early)
	default: // the admins may have recorded its result late
		o.from = p.At.Add(-nearby)
	}
	return o
}

// amountsOf returns the amounts with which an outflow can come back: as it is, with its fees, or as the admins decided.
func (m *matcher) amountsOf(o *outflow) []*big.Int {
	amounts := []*big.Int{o.amount}
	if len(o.payouts) == 1 {
		for _, d := range m.byReference[normal(returnOf+o.payouts[0].Reference)] {
			amounts = append(amounts, d.Amount)
		}
	}
	if o.debit == nil {
		return amounts
	}
	withFees := new(big.Int).Set(o.amount)
	for _, p := range o.payouts {
		if s := m.stories[p]; s != nil {
			for _, fee := range s.fees {
				withFees.Sub(withFees, fee.Amount)
			}
		}
	}
	amounts = append(amounts, withFees)
	if len(o.payouts) == 1 && o.debit.Batch || o.debit.Amount.CmpAbs(o.amount) < 0 {
		return amounts // the debit is for more or for fewer payouts
	}
	return slices.Concat(amounts, m.withNeighbours(o.debit, 1), m.withNeighbours(o.debit, -1))
}

// feeLines is how many lines beside a debit can be its fees without its text.
const feeLines = 3

// withNeighbours returns the amount of a debit, and its sums with the small debits that follow in one direction.
func (m *matcher) withNeighbours(r *Result, step int) []*big.Int {
	sums := []*big.Int{new(big.Int).Neg(r.Amount)}
	small := tenth(r.Amount)
	for at := r.place + step; at >= 0 && at < len(m.results) && len(sums) <= feeLines; at += step {
		next := m.results[at]
		if next.Amount.Sign() != debit || next.Amount.CmpAbs(small) > 0 {
			break
		}
		sums = append(sums, new(big.Int).Sub(sums[len(sums)-1], next.Amount))
	}
	return sums
}

func tenth(amount *big.Int) *big.Int { return new(big.Int).Quo(amount, big.NewInt(10)) }

// withAmount returns the outflows that have the amount of a credit and are not later.
func (x outflows) withAmount(r *Result) []*outflow {
	list := x.equal[r.Amount.String()]
	return list[:sort.Search(len(list), func(i int) bool { return list[i].from.After(r.Date) })]
}

// above returns the outflows that a credit can be after the banks have kept a charge. That is up to a tenth of it, or
// a third if the credit is marked as a reversal or has a text of this program.
func (x outflows) above(r *Result) []*outflow {
	charge := tenth(r.Amount)
	if r.Reversal || r.hasOwnText() {
		charge.Quo(r.Amount, big.NewInt(3))
	}
	most := charge.Add(charge, r.Amount)
	begin := sort.Search(len(x.single), func(i int) bool { return x.single[i].amount.Cmp(r.Amount) > 0 })
	end := sort.Search(len(x.single), func(i int) bool { return x.single[i].amount.Cmp(most) > 0 })
	return x.single[begin:min(end, begin+compared)]
}

// hasOwnText reports whether a movement has words that this program writes to a recipient.
func (r *Result) hasOwnText() bool {
	return payoutOf.MatchString(r.Text) || claimText.MatchString(r.Text)
}

// isRecent reports whether a credit comes soon enough to bring an outflow back. One under way can come back at any time.
func (o *outflow) isRecent(r *Result) bool {
	last := o.payouts[0].At
	if o.debit != nil {
		last = o.debit.Date
	}
	return !o.from.After(r.Date) && (o.isUnderWay() || !r.Date.After(last.Add(nearby)))
}

func (o *outflow) isUnderWay() bool { return slices.ContainsFunc(o.payouts, (*Record).underWay) }

// accounts returns those that the return of an outflow may name without being a deposit for them.
func (o *outflow) accounts() (list []string) {
	if o.debit != nil && o.debit.account != "" {
		list = append(list, o.debit.account)
	}
	for _, p := range o.payouts {
		list = append(list, p.Account)
	}
	return list
}

// isPaidTo reports whether all payouts of an outflow are recorded as paid to a payer. Their return is a deposit of
// that payer, like any other credit that names her.
func (o *outflow) isPaidTo(account string) bool {
	isOther := func(p *Record) bool { return !p.Booked() || p.Account != account }
	return strings.HasPrefix(account, string(treasury.Payer(""))) && !slices.ContainsFunc(o.payouts, isOther)
}

// hasLeft reports whether the file or the books show that the money of an outflow left the account. A result of
// failed does not: the bank may have rejected the transfer.
func (o *outflow) hasLeft() bool {
	return o.debit != nil || o.hasUnnamedDebit || slices.ContainsFunc(o.payouts, (*Record).Booked)
}

// debitOfFailed begins the reference of the debit that books the bank's line for a failed payout. The deposit for its
// return then stands for the other line, and the payout explains no further credit.
const debitOfFailed = "debit of the failed "

// bookedDebit returns that debit for a payout, or nil.
func (m *matcher) bookedDebit(p *Record) *Record {
	if !p.is(treasury.Failed) {
		return nil
	}
	return m.named[debit][normal(debitOfFailed+p.Reference)]
}
