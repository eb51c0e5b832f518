package matching

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// Suspects returns the accounts whose transfers an undecided debit holds back. Without any it holds back those of its amount.
func (c Comparison) Suspects(r *Result) []string {
	m := c.m
	switch named := slices.Concat(r.about, r.lessThan); {
	case r.Amount.Sign() != debit:
		return nil
	case named != nil:
		return accountsIn(named)
	case m.ownerOf(r) != "":
		return []string{m.ownerOf(r)}
	}
	if guessed := slices.Concat(m.mentionedOwners(r), accountsIn(m.openTo(r))); guessed != nil {
		return append(guessed, c.WithAmountOf(r)...) // a name can be there by chance
	}
	if m.looksLikeFee(r) {
		return []string{string(treasury.Treasury)}
	}
	return nil
}

// WithAmountOf returns the accounts of the open payments that have the amount of a debit.
func (c Comparison) WithAmountOf(r *Result) []string {
	sent := slices.DeleteFunc(slices.Clone(c.m.byAmount[r.Amount.String()]), func(p *Record) bool { return !p.underWay() })
	return accountsIn(slices.Concat(c.m.unsent[r.Amount.String()], sent))
}

func accountsIn(list []*Record) []string {
	return words.Each(list, func(p *Record) string { return p.Account })
}

// mentionedOwners returns the accounts that are paid to an IBAN somewhere in the texts of a movement.
func (m *matcher) mentionedOwners(r *Result) (accounts []string) {
	for _, found := range treasury.IBANs(strings.Join(r.Texts, ", ")) {
		accounts = append(accounts, m.owners[strings.ToUpper(found.Number)]...)
	}
	return slices.Sorted(slices.Values(accounts))
}

// together returns several open payments to the recipient of a debit that add up to it, or nil.
func (m *matcher) together(r *Result) []*Record {
	open := m.payableBy(r, m.openTo(r))
	open = open[:min(len(open), maxParts)]
	for chosen := range 1 << len(open) {
		var list []*Record
		for i, p := range open {
			if chosen&(1<<i) != 0 {
				list = append(list, p)
			}
		}
		if len(list) > 1 && sumOf(list).Cmp(r.Amount) == 0 {
			return list
		}
	}
	return nil
}

// Candidates returns the payments that a debit may have made, or that a credit may bring back, the most likely first.
// Those of a file are one candidate.
func (c Comparison) Candidates(r *Result) (list [][]*Record) {
	m := c.m
	if named := slices.Concat(r.about, r.lessThan); named != nil {
		list = append(list, named)
	}
	if several := m.together(r); several != nil {
		list = append(list, several)
	}
	likely := m.byAmount[new(big.Int).Neg(new(big.Int).Abs(r.Amount)).String()]
	likely = slices.Clone(likely[max(0, len(likely)-compared):])
	slices.Reverse(likely)
	if r.Amount.Sign() == debit {
		likely = slices.DeleteFunc(slices.Concat(m.unsent[r.Amount.String()], likely, m.openTo(r)), func(p *Record) bool {
			return p.Booked() || p.isOwed() || !m.mayReach(r, p)
		})
	}
	for _, p := range distinct(likely) {
		list = append(list, []*Record{p})
	}
	return slices.DeleteFunc(append(list, m.filesWithSum(r.Amount)...), func(group []*Record) bool {
		return slices.ContainsFunc(group, func(p *Record) bool { return c.Obstacle(r, p) != nil })
	})
}

// filesWithSum returns the payouts of each file whose sum is an amount of either sign.
func (m *matcher) filesWithSum(amount *big.Int) (files [][]*Record) {
	if m.filesBySum == nil {
		m.filesBySum = map[string][][]*Record{}
		for _, file := range words.GroupBy(m.payouts, m.fileOf) {
			if sum := sumOf(file); len(file) > 1 && m.fileOf(file[0]) != "" {
				m.filesBySum[sum.Abs(sum).String()] = append(m.filesBySum[sum.String()], file)
			}
		}
	}
	return m.filesBySum[new(big.Int).Abs(amount).String()]
}

// Recorded returns the records without a line that an older verb may have made for a movement.
func (c Comparison) Recorded(r *Result) []*Record {
	list := r.Records
	if r.typed != nil {
		list = append(slices.Clone(list), r.typed)
	}
	return slices.DeleteFunc(slices.Clone(list), func(record *Record) bool {
		return record.Line != "" || record.Waits != "" || slices.Contains(r.about, record)
	})
}

// Accounts returns the accounts to which a movement may belong, the most likely first.
func (c Comparison) Accounts(r *Result) []string {
	m := c.m
	list := append([]string{r.account, m.ownerOf(r)}, m.mentionedOwners(r)...)
	if r.takesBack != nil {
		list = append([]string{r.takesBack.Account}, list...)
	}
	if r.Amount.Sign() == debit { // a payee has no money that a debit could take
		list = slices.DeleteFunc(list, func(account string) bool { return treasury.AccountID(account).IsPayee() })
		list = append(list, m.payers[r])
	} else {
		for account, address := range m.Addresses {
			if name, _, _ := strings.Cut(address, ","); same(bare(name), bare(r.Party)) {
				list = append(list, account)
			}
		}
		slices.Sort(list[min(2, len(list)):])
	}
	list = slices.DeleteFunc(append(list, string(treasury.Treasury)), func(account string) bool { return account == "" })
	return words.Each(words.GroupBy(list, strings.Clone), func(equal []string) string { return equal[0] })
}

// Payments returns the payments that a person names: by the beginning of an ID, by a reference, or by the ID of a file.
func (c Comparison) Payments(name string) ([]*Record, error) {
	const shortestID = 8
	m := c.m
	if p := m.named[debit][normal(name)]; p != nil && !p.isDebit() {
		return []*Record{p}, nil
	}
	if file := m.payoutIndex.files[bare(name)]; file != nil {
		return withoutManual(file), nil
	}
	found := slices.DeleteFunc(slices.Concat(m.Unsent, m.payouts), func(p *Record) bool {
		return len(name) < shortestID || !strings.HasPrefix(p.Withdrawal, strings.ToLower(name)) || p.Repeated != ""
	})
	switch {
	case len(found) == 0:
		return nil, fmt.Errorf("%q is no account, and no payment or file has this ID or reference (tallyvault treasury withdrawals)", name)
	case slices.ContainsFunc(found, func(p *Record) bool { return p.Withdrawal != found[0].Withdrawal }):
		return nil, fmt.Errorf("several payments have an ID that begins with %s: pass more digits", name)
	}
	return found[len(found)-1:], nil // with its latest reference
}

// Record returns the deposit with a reference for a credit, or else the payout or the debit. It is nil if there is none.
func (c Comparison) Record(amount *big.Int, reference string) *Record {
	return cmp.Or(c.m.named[amount.Sign()][normal(reference)], c.m.named[-amount.Sign()][normal(reference)])
}

// Obstacle returns why a movement cannot be the transfer of a payment, or its return.
func (c Comparison) Obstacle(r *Result, p *Record) error {
	deposit := c.m.named[credit][normal(returnOf+p.Reference)]
	switch isDebit := r.Amount.Sign() == debit; {
	case p.isDebit() || p.isOwed() || p.is(treasury.Recalled):
		return fmt.Errorf("%.12s is no transfer that the bank can have made", p.Withdrawal)
	case isDebit && p.Line != "" && (!p.is(treasury.Failed) || p.Repeated != ""):
		return fmt.Errorf("the payout %q has the line %s already", p.Reference, p.Line)
	case isDebit:
		return nil
	case p.Reference == "":
		return fmt.Errorf("no transfer is recorded for %.12s, so none can come back: decide its debit first", p.Withdrawal)
	case p.BackLine != "":
		return fmt.Errorf("the payout %q came back in the line %s already", p.Reference, p.BackLine)
	case deposit != nil && deposit.Line != "":
		return fmt.Errorf("the payout %q came back in the line %s already", p.Reference, deposit.Line)
	}
	return nil
}

// IsPayable reports whether a payment is a withdrawal, and no longer a disbursement that can still be stopped.
func (r *Record) IsPayable() bool {
	return r.underWay() || r.Booked() || r.is(treasury.Requested) || r.is(treasury.Failed)
}

// Transfer returns the booking that makes a movement the transfer of a payment, or its return. It has no [Comparison.Obstacle].
// name is the person's word for the payment. On the day of a return, its ID means a new transfer, and its reference the old one.
func (c Comparison) Transfer(r *Result, p *Record, name string) fsm.Booking {
	m := c.m
	paysAgain := day(r.Date) == p.backDay && strings.HasPrefix(p.Withdrawal, strings.ToLower(name)) && !slices.Contains(r.about, p)
	deposit := m.named[credit][normal(returnOf+p.Reference)]
	switch isDebit := r.Amount.Sign() == debit; {
	case (isDebit && p.Line == "" && p.Repeated != "") || (r.MayHaveComeBack(p) && !paysAgain):
		return Noted(p.Amount, p.Reference) // it came back, or it must
	case isDebit && p.Reference != "" && (p.underWay() || p.Booked()):
		return p.result(treasury.BookPaid, p.Reference)
	case isDebit && payouts.IsReference(r.lost) && m.named[debit][normal(r.lost)] == nil:
		return p.result(treasury.BookPaid, r.lost)
	case isDebit:
		return p.result(treasury.BookPaid, m.newTransferReference(r))
	case p.underWay():
		return p.result(treasury.BookFailed, p.Reference)
	case !p.Booked():
		return Noted(new(big.Int).Neg(p.Amount), p.Reference)
	case deposit != nil:
		return Noted(deposit.Amount, deposit.Reference)
	}
	return Booking(treasury.BookDeposit, returned(r, p), returnOf+p.Reference, holderOf(p.Account))
}

// newTransferReference gives out the reference for a payment that a debit has made. The advice for the older verbs has
// given out some too, which nobody uses.
func (m *matcher) newTransferReference(r *Result) string {
	if !m.hasDecided {
		m.hasDecided = true
		maps.DeleteFunc(m.fees, func(family string, _ int) bool { return strings.HasPrefix(family, payouts.MadeOn) })
	}
	return m.newDebitReference(r.identified(m.transferFamily(r)))
}

// restOf begins the reference of the deposit for a debit that is smaller than its payments, as after a discount.
const restOf = "rest of "

// Reference gives out the reference for a deposit or a debit of an account, which books a movement or a part of it.
func (c Comparison) Reference(r *Result, amount *big.Int, account string) string {
	m, d := c.m, r.takesBack
	switch {
	case amount.Sign() == debit && d != nil && d.Account == account && m.begun(d) == nil:
		return returnOf + d.Reference
	case amount.Sign() == debit && amount.Cmp(r.Amount) == 0 && r.feeReference != "":
		return r.feeReference
	case amount.Sign() == debit:
		return m.newFeeReference(r, amount)
	case r.Amount.Sign() == debit && r.feeReference != "":
		return restOf + r.feeReference
	case r.Amount.Sign() == debit:
		return restOf + m.newFeeReference(r, r.Amount)
	}
	return m.referenceOf(r)
}

// OtherVerb returns the next step for a movement that no decision on its line can record, or "".
func (r *Result) OtherVerb() string {
	if r.Next == fromNotification || (r.lost != "" && r.Amount.Sign() == debit) {
		return r.Next
	}
	return ""
}
