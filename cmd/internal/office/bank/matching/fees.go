package matching

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/treasury"
)

// feeForm matches the reference of a debit for a fee. It is the same in every format of the bank.
var feeForm = lazyregexp.New(`^debit (\d{4}-\d\d-\d\d) `)

// fee returns the amount of a movement that only a debit can record, or nil.
func (r *Result) fee() *big.Int {
	switch {
	case r.rest != nil && r.rest.Sign() == debit && r.Outcome == Before:
		return r.rest
	case r.Outcome == 0 && r.Amount.Sign() == debit:
		return r.Amount
	}
	return nil
}

func (m *matcher) feeFamily(r *Result, amount *big.Int) string {
	return "debit " + day(r.Date) + " " + m.unsigned(amount)
}

// findFees finds the debits that are recorded for fees, also for those that the bank has added to a payout. Each
// other fee gets a reference of its own.
func (m *matcher) findFees() {
	var unbooked []*Result
	for _, r := range m.results {
		if r.fee() != nil {
			unbooked = append(unbooked, r)
		} else if r.rest != nil && r.Outcome == Before {
			m.findRefund(r)
		}
	}
	plainRecord := func(_ *Result, family string) *Record { return m.firstFree(family) }
	for _, find := range []func(*Result, string) *Record{m.exactRecord, m.likeRecord, plainRecord} {
		unbooked = slices.DeleteFunc(unbooked, func(r *Result) bool { return m.claimFee(r, find) })
	}
	for _, r := range unbooked {
		r.feeReference = m.newFeeReference(r, r.fee())
		if r.rest != nil {
			r.Reason += "; the other " + m.amount(r.rest) + " are a fee"
			r.Next = m.feeCommand(r, r.rest)
		}
	}
}

// claimFee lets a debit stand for the fee in a movement, and reports whether there is one.
func (m *matcher) claimFee(r *Result, find func(r *Result, family string) *Record) bool {
	p := find(r, m.feeFamily(r, r.fee()))
	if p == nil || p.Amount.Cmp(r.fee()) != 0 {
		return false
	}
	m.taken[p] = true
	if r.rest == nil {
		r.Records = []*Record{p}
		r.settle(Before, "recorded as a debit of "+p.Account+owedBy(p), "")
		return true
	}
	r.Reason += "; the other " + m.amount(r.rest) + " are a fee"
	if r.Amount.Sign() == debit {
		r.Records = []*Record{r.withRest, p}
	}
	return true
}

// newFeeReference gives out a reference for a fee. Equal fees of several payouts may come in several downloads,
// so theirs have an identity.
func (m *matcher) newFeeReference(r *Result, amount *big.Int) string {
	family := m.feeFamily(r, amount)
	if len(r.Marks) > 0 || r.namesPayout() {
		family = r.identified(family)
	}
	return m.newDebitReference(family)
}

// newDebitReference gives out the next unused reference of a family of debits or payouts.
func (m *matcher) newDebitReference(family string) string {
	for {
		reference := family
		m.fees[family]++
		if n := m.fees[family]; n > 1 {
			reference = fmt.Sprintf("%s #%d", family, n)
		}
		if m.named[debit][normal(reference)] == nil {
			return reference
		}
	}
}

// namesPayout reports whether a movement has the reference of a payout and another amount.
func (r *Result) namesPayout() bool { return r.feeOf != nil || r.lessThan != nil || r.rest != nil }

// refundOf begins the reference of the deposit for fees that came back together with their payout.
const refundOf = "refund of the fees of "

func (m *matcher) refundCommand(p *Record, amount *big.Int) string {
	return m.depositCommand(string(treasury.Treasury), amount, refundOf+p.Reference)
}

// findRefund finds the deposit for the fees in the return of a payout, or asks for one.
func (m *matcher) findRefund(r *Result) {
	r.Reason += "; the other " + m.amount(r.rest) + " are fees that came back"
	d := m.named[credit][normal(refundOf+r.withRest.Reference)]
	if d == nil || d.Amount.Cmp(r.rest) != 0 {
		r.Records = nil
		r.settle(Open, r.Reason, m.refundCommand(r.withRest, r.rest))
		return
	}
	m.taken[d] = true
	m.holders[d] = r
	if r.Records != nil {
		r.Records = append(r.Records, d)
	}
}

// askAboutRefund offers the deposit for a fee that comes back in a line of its own, to the account that pays the fee.
func (m *matcher) askAboutRefund(r *Result) {
	fee := r.refunds
	account := m.bearer(fee.Amount)
	if len(fee.Records) > 0 {
		account = fee.Records[0].Account
	}
	reason := fmt.Sprintf("the bank gave back a fee of the payout %q, probably: it has that text and amount", fee.feeOf.Reference)
	r.settle(Open, reason, m.depositCommand(account, r.Amount, m.referenceOf(r)))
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

// proposeDebit gives its outcome to money that went out without any record. After a recovery, a transfer to a known
// account may be a lost payout whose reference the admins typed.
func (m *matcher) proposeDebit(r *Result) {
	r.settle(Foreign, "money went out, and no payout has its reference: a fee of the bank, or a payment past the ledger", "")
	switch owner := m.ownerOf(r); {
	case r.feeOf != nil:
		r.Reason = fmt.Sprintf("a fee, probably: it has the text of the payout %q, whose amount is in another line", r.feeOf.Reference)
		r.Next = m.feeCommand(r, r.Amount)
	case len(r.made) == 1 && r.made[0].underWay():
		m.askAboutRest(r, r.made[0])
	case r.lessThan != nil:
		r.settle(Open, m.hasOtherAmount(r.lessThan), "")
		r.Next = "if it is a fee in full, and no transfer: " + m.feeCommand(r, r.Amount) + "\nif the bank paid too little, ask the bank: " + r.lessThan[0].Lookup() +
			"\nif it is paid in parts, give one statement with all of them"
	case owner != "" && m.RecordLost:
		r.settle(Open, "money went to "+owner+", and no payout has its reference: the recovery may have lost that", m.lostCommand(r.asLost(owner), treasury.Paid))
	case treasury.AccountID(owner).Spendable():
		r.Next = m.debitCommand(owner, r.Amount, r.feeReference, "payment past the ledger")
	default:
		r.Next = m.feeCommand(r, r.Amount)
	}
}

// ifAnotherDebit returns the advice for a debit that may belong to a payout or a deposit.
func (m *matcher) ifAnotherDebit(r *Result) string {
	account := m.ownerOf(r)
	if !treasury.AccountID(account).Spendable() {
		account = m.bearer(r.Amount)
	}
	return "if it is a fee or another payment: " + m.debitCommand(account, r.Amount, r.feeReference, "payment past the ledger")
}

// feeCommand returns the debit for a fee, and adds to the reason if the treasury cannot pay it.
func (m *matcher) feeCommand(r *Result, amount *big.Int) string {
	account := m.bearer(amount)
	if account != string(treasury.Treasury) {
		r.Reason += "; the treasury lacks the money, so the admins choose who bears it"
	}
	if m.covers(account, amount) { // the next fee finds less
		m.Balances[account], m.payers[r] = new(big.Int).Add(m.Balances[account], amount), account
	}
	return m.debitCommand(account, amount, r.feeReference, "fee of the bank")
}

// bearer returns the account that pays a fee: the treasury, or else the payer with the most money. An account
// without the money would owe the fee, and be paid nothing meanwhile.
func (m *matcher) bearer(amount *big.Int) string {
	account := string(treasury.Treasury)
	if m.covers(account, amount) || len(m.Balances) == 0 {
		return account
	}
	richest := slices.MaxFunc(slices.Sorted(maps.Keys(m.Balances)), func(a, b string) int { return m.Balances[a].Cmp(m.Balances[b]) })
	if m.covers(richest, amount) {
		return richest
	}
	return account
}

func (m *matcher) covers(account string, amount *big.Int) bool {
	money := m.Balances[account]
	return money != nil && money.Sign() > 0 && money.CmpAbs(amount) >= 0
}
