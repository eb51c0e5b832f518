package claim

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// providerOf returns the owner of an account with available money.
func providerOf(account string) (provider string, is bool) {
	provider, is = strings.CutPrefix(account, string(treasury.Provider("")))
	return provider, is && !strings.Contains(provider, "/")
}

// Fold assigns the transfers of a receipt that enter or leave a provider's available money. legs are all its transfers.
// It must get all receipts in the order of their leaves, each after [Add]. The error is for a receipt that overdraws an account.
func Fold(b Books, a Accounts, leaf uint64, body any, legs []fsm.ReceiptLeg) error {
	open := func(provider string) purse { return purse{a.Account(provider), provider, a, leaf} }
	switch r := body.(type) {
	case *fsm.WithdrawalReceipt:
		if provider, is := providerOf(r.Account); is {
			return open(provider).withdrawalStep(r)
		}
		return nil
	case *fsm.DisputeReceipt:
		return open(r.Provider).disputeStep(b, r)
	case *fsm.FineReceipt:
		_, err := open(r.Provider).take(r.Paid, Cause{Kind: ByFine})
		return err
	case *fsm.ReleaseReceipt:
		if !r.Rehearsal {
			open(r.Provider).credit(b.Terms(r.Market, r.Settlement).Name, r.Net)
		}
		return nil
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeSetAgreement.String() {
			open(r.Fact("provider")).addPayer(r.Fact("payer"))
		}
		d, account, returns := ReturnIn(leaf, r)
		if provider, is := providerOf(account); is && returns {
			open(provider).returned(d)
			return nil
		}
	}
	for _, l := range legs { // deposits and disbursements
		if provider, is := providerOf(l.To); is {
			open(provider).credit(Name{}, l.Amount)
		}
	}
	return nil
}

func (p purse) addPayer(payer string) {
	if !slices.Contains(p.Payers, payer) {
		p.Payers = append(p.Payers, payer)
	}
}

// withdrawalStep follows a withdrawal from its request to its result.
func (p purse) withdrawalStep(r *fsm.WithdrawalReceipt) error {
	if treasury.Action(r.Action) == treasury.ActWithdraw {
		shares, err := p.take(r.Amount, Cause{Kind: ByWithdrawal})
		p.Open = append(p.Open, Transfer{Withdrawal: r.Withdrawal, Shares: shares})
		return err
	}
	i := slices.IndexFunc(p.Open, func(t Transfer) bool { return t.Withdrawal == r.Withdrawal })
	if i < 0 {
		return nil
	}
	t := &p.Open[i]
	if t.Part == 0 && treasury.Action(r.Action) == treasury.ActPayout {
		if err := p.identify(t, r); err != nil {
			return err
		}
	}
	if t.Part > 0 {
		m := p.books.Money(t.Pays)
		m.Payments.Record(t.Part, r)
		m.LastTransfer = p.leaf
	}
	switch r.State {
	case treasury.Recalled.String():
		p.credit(t.Pays, p.giveBack(&t.Shares, r.Amount))
	case treasury.Paid.String():
		reverses, err := p.reverseReturn(t, r)
		if err != nil {
			return err
		}
		if !reverses && t.concernsClaims() {
			*p.books.Transfer(p.provider, paidKey(r.Reference)) = *t
		}
	default:
		return nil
	}
	p.Open = slices.Delete(p.Open, i, i+1)
	return nil
}

// identify assigns a withdrawal again if its id follows from its reference. The admins have then made it, in the same
// entry, and its first receipt had no reference yet.
func (p purse) identify(t *Transfer, r *fsm.WithdrawalReceipt) (err error) {
	for _, payer := range p.Payers {
		n, part := PaidBy(payer, p.provider, r.Reference)
		if part > 0 && slices.Contains(n.PaymentIDs(part), r.Withdrawal) {
			p.giveBack(&t.Shares, r.Amount)
			t.Pays, t.Part = n, part
			return p.charge(n, r.Amount, ByOverpayment)
		}
	}
	cause := causeOf(r.Withdrawal, r.Reference)
	if cause.Kind == ByWithdrawal {
		return nil
	}
	p.giveBack(&t.Shares, r.Amount)
	t.Shares, err = p.take(r.Amount, cause)
	return err
}

// causeOf returns the cause of a withdrawal that pays no claim.
func causeOf(withdrawal fsm.Identity, reference string) Cause {
	switch withdrawal {
	case fsm.DebitID(reference):
		return Cause{Kind: ByDebit}
	case fsm.PayoutID(reference):
		return Cause{Kind: ByPayout}
	}
	return Cause{Kind: ByWithdrawal}
}

// disputeStep assigns bonds, the money that a dispute releases, and corrections.
func (p purse) disputeStep(b Books, r *fsm.DisputeReceipt) (err error) {
	if n, corrects := CorrectedClaim(b, r); corrects {
		return p.correctionStep(n, r)
	}
	own, bond := string(treasury.Provider(p.provider)), "bond "+fsm.NumberKey(r.Market, r.Dispute)
	for _, l := range r.Legs {
		switch {
		case l.From == own && l.To == string(treasury.Bonds):
			var t Transfer
			t.Shares, err = p.take(l.Amount, Cause{Kind: ByBond})
			if t.concernsClaims() {
				*p.books.Transfer(p.provider, bond) = t
			}
		case l.From == own: // a correction that belongs to no claim
			_, err = p.take(l.Amount, Cause{Kind: ByCorrection})
		case l.To == own && l.From == string(treasury.Bonds):
			p.credit(Name{}, p.giveBack(&p.books.Transfer(p.provider, bond).Shares, l.Amount))
		case l.To == own:
			p.credit(b.Terms(r.Market, r.Settlement).Name, l.Amount)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p purse) correctionStep(n Name, r *fsm.DisputeReceipt) error {
	m := p.books.Money(n)
	if r.Status == fsm.DisputeOpen {
		m.Correcting = m.Correcting.Add(r.Gross)
		return nil
	}
	m.Correcting = m.Correcting.Sub(r.Gross)
	if r.Status == fsm.DisputeUpheld {
		return p.charge(n, r.Gross, ByCorrection)
	}
	return nil
}
