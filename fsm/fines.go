package fsm

import (
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Losses are what disputes have cost a provider.
type Losses struct {
	Refunded Amount // of held earnings, without fees
	Fined    Amount // all fines ever imposed
	Owed     Amount // the part of them that is not paid yet
}

// imposeFine adds a fine to what a provider owes the treasury, and schedules its payment.
func (a *apply) imposeFine(d oracle.Dispute, fine Amount) {
	lost, _ := a.s.losses.Get(d.Provider)
	lost.Fined, lost.Owed = lost.Fined.Add(fine), lost.Owed.Add(fine)
	a.s.losses.Set(d.Provider, lost)
	a.receipt(KindFine, &FineReceipt{
		ReceiptHead: a.head(KindFine), Provider: d.Provider, Asset: treasury.Asset, Market: d.Market, Dispute: d.Number, Settlement: d.Settlement,
		Imposed: fine, Owed: lost.Owed,
	})
	a.s.schedule(a.s.clock.height, dueItem{kind: dueFine, id: d.Provider})
}

// resumeFines schedules the payment of a provider's fines after its account received money.
func (s *state) resumeFines(id treasury.AccountID) {
	provider, ok := strings.CutPrefix(string(id), string(treasury.Provider("")))
	if lost, _ := s.losses.Get(provider); ok && !lost.Owed.IsZero() {
		s.schedule(s.clock.height, dueItem{kind: dueFine, id: provider})
	}
}

// collectFines takes what a provider owes from its free money, as far as there is enough.
func (a *apply) collectFines(provider string) {
	lost, _ := a.s.losses.Get(provider)
	balance := a.s.balance(treasury.Provider(provider))
	if lost.Owed.IsZero() || balance.IsZero() {
		return
	}
	paid := lost.Owed
	if balance.Cmp(paid) < 0 {
		paid = balance
	}
	lost.Owed = lost.Owed.Sub(paid)
	a.s.losses.Set(provider, lost)
	a.post([]treasury.Leg{{From: treasury.Provider(provider), To: treasury.Treasury, Amount: paid}})
	a.receipt(KindFine, &FineReceipt{ReceiptHead: a.head(KindFine), Provider: provider, Asset: treasury.Asset, Paid: paid, Owed: lost.Owed})
}

// Losses returns what disputes have cost a provider.
func (v *View) Losses(provider string) Losses {
	lost, _ := v.state.losses.Get(provider)
	return lost
}

// AllLosses returns what disputes have cost all providers together.
func (v *View) AllLosses() (sum Losses) {
	for _, lost := range v.state.losses.Scan {
		sum.Refunded, sum.Fined, sum.Owed = sum.Refunded.Add(lost.Refunded), sum.Fined.Add(lost.Fined), sum.Owed.Add(lost.Owed)
	}
	return sum
}
