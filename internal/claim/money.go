package claim

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// The causes of a [SetOff].
const (
	ByWithdrawal  = "withdrawal"  // the provider has requested it
	ByPayout      = "payout"      // the admins have paid the provider under another reference than a claim's
	ByDebit       = "debit"       // the admins have booked money that is gone
	ByFine        = "fine"        // for a false reading, or an agreed refund
	ByBond        = "bond"        // of a dispute that is open or lost
	ByCorrection  = "correction"  // of another claim, which lacked the payable money
	ByOverpayment = "overpayment" // of another claim
	ByShortfall   = "shortfall"   // less came back than was paid
)

// A Cause is the reason for which money has left a provider's account.
type Cause struct {
	Kind  string
	Claim Name // that was corrected or overpaid
}

// A SetOff is all money of a claim that has left for one cause.
type SetOff struct {
	Cause
	Amount fsm.Amount
}

// A Share is the part of an outflow that came from one claim. The zero name stands for the provider's other money.
type Share struct {
	From   Name
	Cause  Cause
	Amount fsm.Amount
}

// Money says where the released money of a claim is:
//
//	released - corrected = payable + sent + paid + set off - overpaid
type Money struct {
	Payable    fsm.Amount
	SetOffs    []SetOff
	Payments   Payments
	Correcting fsm.Amount // corrections that are not collected yet
	Borrowed   []Share    // taken elsewhere for its payments and corrections; empty while something is payable
	// LastTransfer is the leaf of the newest receipt that has changed Payments.
	LastTransfer uint64
}

// SetOff returns the sum of the set-offs.
func (m *Money) SetOff() (sum fsm.Amount) {
	for _, s := range m.SetOffs {
		sum = sum.Add(s.Amount)
	}
	return sum
}

// Overpaid returns the money that the provider has got under the claim, or could get, above the owed amount.
func (m *Money) Overpaid() fsm.Amount {
	sum := m.Correcting
	for _, s := range m.Borrowed {
		sum = sum.Add(s.Amount)
	}
	return sum
}

func (m *Money) addSetOff(cause Cause, amount fsm.Amount) {
	if amount.IsZero() {
		return
	}
	if i := m.findSetOff(cause); i >= 0 {
		m.SetOffs[i].Amount = m.SetOffs[i].Amount.Add(amount)
		return
	}
	m.SetOffs = append(m.SetOffs, SetOff{cause, amount})
}

// undoSetOff takes back a part of what addSetOff has added.
func (m *Money) undoSetOff(cause Cause, amount fsm.Amount) {
	i := m.findSetOff(cause)
	m.SetOffs[i].Amount = m.SetOffs[i].Amount.Sub(amount)
	if m.SetOffs[i].Amount.IsZero() {
		m.SetOffs = slices.Delete(m.SetOffs, i, i+1)
	}
}

func (m *Money) findSetOff(cause Cause) int {
	return slices.IndexFunc(m.SetOffs, func(s SetOff) bool { return s.Cause == cause })
}

// A Payment is a withdrawal whose id follows from the name of a claim.
type Payment struct {
	Part       int
	Withdrawal fsm.Identity
	Amount     fsm.Amount
	Reference  string          // the newest one
	State      string          // of the withdrawal
	Failed     []string        // references
	Deposits   []ReturnDeposit // that have brought it back, without the reversed ones
	Reversals  []Reversal
}

// Payments are those of one claim, ascending by part.
type Payments []Payment

// Record adds a step of a payment.
func (list *Payments) Record(part int, r *fsm.WithdrawalReceipt) {
	i, known := slices.BinarySearchFunc(*list, part, func(p Payment, part int) int { return p.Part - part })
	if !known {
		*list = slices.Insert(*list, i, Payment{Part: part})
	}
	p := &(*list)[i]
	p.Withdrawal, p.Amount, p.Reference, p.State = r.Withdrawal, r.Amount, r.Reference, r.State
	if r.State == treasury.Failed.String() && !slices.Contains(p.Failed, r.Reference) {
		p.Failed = append(p.Failed, r.Reference)
	}
}

// Sums returns the money that is on its way to the provider, and the money that has arrived. A failed transfer is on its
// way until it is recalled.
func (list Payments) Sums() (sent, paid fsm.Amount) {
	for _, p := range list {
		switch {
		case p.IsReturned(), p.State == treasury.Recalled.String():
		case p.State == treasury.Paid.String():
			paid = paid.Add(p.Amount)
		default:
			sent = sent.Add(p.Amount)
		}
	}
	return sent, paid
}

// normal returns a reference as the rules compare it.
func normal(reference string) string {
	text, _ := treasury.NormalizeReference(reference) // the rules have accepted it
	return text
}
