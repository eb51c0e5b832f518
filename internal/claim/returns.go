package claim

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/treasury"
)

// The beginnings of references that are derived from another one.
const (
	// ReturnOf begins the reference of a record that takes another one back.
	ReturnOf = "return of "
	// CorrectionOf begins the reference of the record that replaces a wrong one, and stands for the same movement.
	CorrectionOf = "correction of "
)

// TakenBack returns the reference of the record that another one takes back, as the rules compare it.
func TakenBack(reference string) (other string, takesBack bool) {
	reference = normal(reference)
	for strings.HasPrefix(reference, CorrectionOf) {
		reference = reference[len(CorrectionOf):]
	}
	return strings.CutPrefix(reference, ReturnOf)
}

// A ReturnDeposit is a deposit whose reference says that a transfer came back.
type ReturnDeposit struct {
	Leaf      uint64
	Reference string // its own, as the rules compare it
	Amount    fsm.Amount
}

// A Reversal has the leaves of a [ReturnDeposit] that was recorded by mistake, and of the receipt that took it back.
type Reversal struct{ Deposit, By uint64 }

// ReturnIn returns the deposit in a receipt and its account, if it names a transfer that came back.
func ReturnIn(leaf uint64, r *fsm.ThresholdReceipt) (d ReturnDeposit, account string, returns bool) {
	_, names := TakenBack(r.Fact("reference"))
	amount, err := decimal.Amount(r.Fact("amount"))
	d = ReturnDeposit{Leaf: leaf, Reference: normal(r.Fact("reference")), Amount: amount}
	return d, r.Fact("account"), r.Command == fsm.TypeDeposit.String() && names && err == nil
}

// Names reports whether the deposit is the return of the transfer with a reference.
func (d ReturnDeposit) Names(reference string) bool {
	transfer, _ := TakenBack(d.Reference)
	return transfer == normal(reference)
}

// IsReturned reports whether the payment came back after it was recorded as paid.
func (p Payment) IsReturned() bool { return len(p.Deposits) > 0 }

// DepositsAt returns the leaves of the deposits that counted at a size of the journal.
func (p Payment) DepositsAt(size uint64) (leaves []uint64) {
	for _, d := range p.Deposits {
		if d.Leaf < size {
			leaves = append(leaves, d.Leaf)
		}
	}
	for _, r := range p.Reversals {
		if r.Deposit < size && size <= r.By {
			leaves = append(leaves, r.Deposit)
		}
	}
	return leaves
}

// Returned returns the money that came back.
func (p Payment) Returned() (sum fsm.Amount) {
	for _, d := range p.Deposits {
		sum = sum.Add(d.Amount)
	}
	return sum
}

// back returns the part of the payment that its claim has again.
func (p Payment) back() fsm.Amount { return least(p.Amount, p.Returned()) }

// shortfall returns the part of a returned payment that did not come back.
func (p Payment) shortfall() fsm.Amount {
	if !p.IsReturned() {
		return fsm.Amount{}
	}
	return p.Amount.Sub(p.back())
}

// Return adds a deposit to the paid transfer that it names, and reports whether there is one.
func (list Payments) Return(d ReturnDeposit) bool {
	p := list.namedBy(d)
	if p != nil {
		p.Deposits = append(p.Deposits, d)
	}
	return p != nil
}

func (list Payments) namedBy(d ReturnDeposit) *Payment {
	for i, p := range list {
		if p.State == treasury.Paid.String() && d.Names(p.Reference) {
			return &list[i]
		}
	}
	return nil
}

// setDeposits changes the deposits of a payment, and with them the claim's shortfall. The cause is in a leaf.
func (m *Money) setDeposits(p *Payment, deposits []ReturnDeposit, leaf uint64) {
	m.LastTransfer = leaf
	for _, d := range p.Deposits {
		if !slices.Contains(deposits, d) {
			p.Reversals = append(p.Reversals, Reversal{Deposit: d.Leaf, By: leaf})
		}
	}
	cause := Cause{Kind: ByShortfall}
	if old := p.shortfall(); !old.IsZero() {
		m.undoSetOff(cause, old)
	}
	p.Deposits = deposits
	m.addSetOff(cause, p.shortfall())
}

func paidKey(reference string) string { return "paid " + normal(reference) }

// transferOf returns the paid transfer that a deposit names, or a zero one.
func (p purse) transferOf(d ReturnDeposit) *Transfer {
	reference, _ := TakenBack(d.Reference)
	return p.books.Transfer(p.provider, paidKey(reference))
}

// returned assigns a deposit that names a transfer. Without a paid transfer of that name it is other money.
func (p purse) returned(d ReturnDeposit) {
	t := p.transferOf(d)
	excess := p.giveBack(&t.Shares, d.Amount)
	if t.Part > 0 {
		m := p.books.Money(t.Pays)
		if payment := m.Payments.namedBy(d); payment != nil {
			before := payment.back()
			m.setDeposits(payment, append(payment.Deposits, d), p.leaf)
			gained := payment.back().Sub(before)
			p.credit(t.Pays, gained)
			excess = d.Amount.Sub(gained)
		}
	}
	p.credit(Name{}, excess)
}

// reverseReturn assigns a paid withdrawal again if it takes back the deposit of a returned transfer, and reports that.
// The money is then where it was before that deposit, also if the right one has come first.
func (p purse) reverseReturn(reversal *Transfer, r *fsm.WithdrawalReceipt) (reverses bool, err error) {
	deposit, takesBack := TakenBack(r.Reference)
	reference, isReturn := TakenBack(deposit)
	if !takesBack || !isReturn {
		return false, nil
	}
	d := ReturnDeposit{Reference: deposit, Amount: r.Amount}
	switch t := p.transferOf(d); {
	case t.Part > 0:
		return p.reversePayment(reversal, t.Pays, d)
	case t.Withdrawal == fsm.Identity{}:
		return false, nil
	default:
		p.giveBack(&reversal.Shares, d.Amount)
		shares, err := p.take(d.Amount, causeOf(t.Withdrawal, reference))
		t.Shares = append(t.Shares, shares...)
		return true, err
	}
}

// reversePayment removes a deposit from a payment of a claim. A debit of another amount is no reversal of it.
func (p purse) reversePayment(reversal *Transfer, n Name, d ReturnDeposit) (reverses bool, err error) {
	m := p.books.Money(n)
	payment := m.Payments.namedBy(d)
	isReversed := func(other ReturnDeposit) bool { return other.Reference == d.Reference && other.Amount == d.Amount }
	if payment == nil || !slices.ContainsFunc(payment.Deposits, isReversed) {
		return false, nil
	}
	p.giveBack(&reversal.Shares, d.Amount)
	before := payment.back()
	m.setDeposits(payment, slices.DeleteFunc(slices.Clone(payment.Deposits), isReversed), p.leaf)
	lost := before.Sub(payment.back())
	if err := p.charge(n, lost, ByOverpayment); err != nil {
		return true, err
	}
	_, err = p.take(d.Amount.Sub(lost), Cause{Kind: ByDebit})
	return true, err
}
