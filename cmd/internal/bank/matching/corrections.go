package matching

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// partOfCorrection matches the end of the reference of a second part.
var partOfCorrection = regexp.MustCompile(`, part \d+$`)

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

// feeForm matches the reference of a debit for a fee. It is the same in every format of the bank.
var feeForm = regexp.MustCompile(`^debit (\d{4}-\d\d-\d\d) `)

// fee returns the debit that stands for a fee on the day of a movement, or else the reference for one.
func (m *matcher) fee(r *Result, amount *big.Int) (*Record, string) {
	family := fmt.Sprintf("debit %s %s", day(r.Date), m.unsigned(amount))
	for {
		reference := family
		if m.fees[family]++; m.fees[family] > 1 {
			reference = fmt.Sprintf("%s #%d", family, m.fees[family])
		}
		switch p := m.named[debit][reference]; {
		case p == nil:
			return nil, reference
		case p.Amount.Cmp(amount) == 0 && !m.taken[p]:
			m.taken[p] = true
			return p, ""
		}
	}
}

// ofOtherDay reports whether a record is the debit for a fee of another time than that of a movement.
func (r *Record) ofOtherDay(of *Result) bool {
	part := feeForm.FindStringSubmatch(r.Reference)
	if part == nil {
		return false
	}
	on, _ := time.Parse(time.DateOnly, part[1])
	return on.Sub(of.Date).Abs() > shift
}

// findFees finds the debits that are recorded for fees, also for those that the bank has added to a payout.
func (m *matcher) findFees() {
	for _, r := range m.results {
		switch {
		case r.rest != nil && r.Outcome == Before:
			p, reference := m.fee(r, r.rest)
			if r.Reason += "; the other " + m.amount(r.rest) + " are a fee"; p == nil {
				m.proposeFee(r, r.rest, reference)
			} else if r.Amount.Sign() == debit {
				r.Records = []*Record{r.withRest, p}
			}
		case r.Outcome == 0 && r.Amount.Sign() == debit:
			var p *Record
			if p, r.feeReference = m.fee(r, r.Amount); p != nil {
				r.Records = []*Record{p}
				r.settle(Before, "recorded as a debit of "+p.Account+owedBy(p), "")
			}
		}
	}
}

// owedBy returns a clause for a debit whose account lacks the money, or "".
func owedBy(p *Record) string {
	if p.Booked() {
		return ""
	}
	return ", and " + p.Account + " owes it"
}

// proposeDebit gives its outcome to money that went out without any record. After a recovery, a transfer to a known
// account may be a lost payout whose reference the admins typed.
func (m *matcher) proposeDebit(r *Result) {
	r.settle(Foreign, "money went out, and no payout has its reference: a fee of the bank, or a payment past the ledger", "")
	switch owner := m.ownerOf(r); {
	case owner != "" && m.RecordLost:
		lost := &Record{Reference: payouts.Encode(cmp.Or(r.Order, r.feeReference)), Account: owner, Amount: r.Amount, Payee: payeeOf(r)}
		r.settle(Open, "money went to "+owner+", and no payout has its reference: the recovery may have lost that", m.lostCommand(lost, treasury.Paid))
	case treasury.AccountID(owner).Spendable():
		r.Next = m.debitCommand(owner, r.Amount, r.feeReference, "payment past the ledger")
	default:
		m.proposeFee(r, r.Amount, r.feeReference)
	}
}

// proposeFee names the debit for a fee. The treasury bears it, or else the payer with the most money. An account
// without the money would owe the fee, and be paid nothing meanwhile.
func (m *matcher) proposeFee(r *Result, amount *big.Int, reference string) {
	account := string(treasury.Treasury)
	covers := func(account string) bool {
		money := m.Balances[account]
		return money != nil && money.Sign() > 0 && money.CmpAbs(amount) >= 0
	}
	if !covers(account) && len(m.Balances) > 0 {
		richest := slices.MaxFunc(slices.Sorted(maps.Keys(m.Balances)), func(a, b string) int { return m.Balances[a].Cmp(m.Balances[b]) })
		if covers(richest) {
			account = richest
			r.Reason += "; the treasury lacks the money, so the admins choose who bears it"
		}
	}
	if covers(account) { // the next fee finds less
		m.Balances[account] = new(big.Int).Add(m.Balances[account], amount)
	}
	r.Next = m.debitCommand(account, amount, reference, "fee of the bank")
}
