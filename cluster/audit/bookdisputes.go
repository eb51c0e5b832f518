package audit

import (
	"errors"
	"fmt"
	"math/big"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// disputedAmounts are the amounts that a dispute takes out of a settlement until its end, and
// its bond.
type disputedAmounts struct {
	Settlement     string
	Net, Fee, Bond fsm.Amount
}

// dispute records a step of a dispute. What it holds of a settlement goes back to the
// payer, back to the settlement, or to its owners if the settlement is released.
func (b *Books) dispute(r *fsm.DisputeReceipt) error {
	key := fsm.NumberKey(r.Market, r.Dispute)
	var err error
	switch _, open := b.disputes[key]; {
	case open == (r.Status == fsm.DisputeOpen):
		err = errors.New("it is opened twice, or changed without being open")
	case r.IsCorrection():
		err = b.correction(key, r)
	case r.Status == fsm.DisputeOpen:
		err = b.openDispute(key, r)
	case r.Status != fsm.DisputeAgreed:
		err = b.endDispute(key, r)
	}
	if err != nil {
		return fmt.Errorf("dispute %s: %w", key, err)
	}
	return nil
}

// correction records a step of a correction's dispute, which holds nothing of a settlement.
func (b *Books) correction(key string, r *fsm.DisputeReceipt) error {
	if r.Status == fsm.DisputeOpen {
		b.disputes[key] = disputedAmounts{}
		b.Disputes++
	} else {
		delete(b.disputes, key)
	}
	return checkCorrectionMoney(r)
}

func (b *Books) openDispute(key string, r *fsm.DisputeReceipt) error {
	d := disputedAmounts{Settlement: fsm.NumberKey(r.Market, r.Settlement), Bond: r.Bond}
	if r.Fee.Cmp(r.Gross) > 0 {
		return errors.New("its fee is above its gross")
	}
	if held, ok := b.settlements[d.Settlement]; ok && r.Reason != oracle.WronglyExcluded {
		d.Net, d.Fee = r.Gross.Sub(r.Fee), r.Fee
		if d.Net.Cmp(held.Net) > 0 || d.Fee.Cmp(held.Fee) > 0 {
			return fmt.Errorf("it concerns net %v and fee %v, and settlement %s holds %v and %v", d.Net, d.Fee, d.Settlement, held.Net, held.Fee)
		}
		held.Net, held.Fee = held.Net.Sub(d.Net), held.Fee.Sub(d.Fee)
		b.settlements[d.Settlement] = held
	}
	b.disputes[key] = d
	b.Disputes++
	if in := sumInto(r.Legs, bonds); in.Cmp(d.Bond.Big()) != 0 {
		return fmt.Errorf("its bond is %v, and %v are deposited", d.Bond, in)
	}
	return nil
}

const bonds = string(treasury.Bonds)

func (b *Books) endDispute(key string, r *fsm.DisputeReceipt) error {
	d := b.disputes[key]
	delete(b.disputes, key)
	if out := sumOutOf(r.Legs, bonds); out.Cmp(d.Bond.Big()) != 0 {
		return fmt.Errorf("its bond was %v, and %v are returned", d.Bond, out)
	}
	net := new(big.Int).Sub(d.Net.Big(), sumOutOf(r.Legs, "provider/"+r.Provider+"/held"))
	fee := new(big.Int).Sub(d.Fee.Big(), sumOutOf(r.Legs, "treasury/held"))
	held, waits := b.settlements[d.Settlement]
	switch {
	case net.Sign() < 0 || fee.Sign() < 0:
		return errors.New("more leaves the held accounts than it concerned")
	case !waits && net.Sign()+fee.Sign() != 0:
		return fmt.Errorf("net %v and fee %v stay held, although settlement %s is released", net, fee, d.Settlement)
	case waits:
		held.Net, held.Fee = held.Net.Add(uint128.FromBig(net)), held.Fee.Add(uint128.FromBig(fee))
		b.settlements[d.Settlement] = held
	}
	return nil
}

func sumInto(legs []fsm.ReceiptLeg, account string) *big.Int {
	return sumLegs(legs, func(l fsm.ReceiptLeg) bool { return l.To == account })
}

func sumOutOf(legs []fsm.ReceiptLeg, account string) *big.Int {
	return sumLegs(legs, func(l fsm.ReceiptLeg) bool { return l.From == account })
}

func sumLegs(legs []fsm.ReceiptLeg, counts func(fsm.ReceiptLeg) bool) *big.Int {
	sum := new(big.Int)
	for _, l := range legs {
		if counts(l) {
			sum.Add(sum, l.Amount.Big())
		}
	}
	return sum
}

// fine records a fine, or a payment for fines, and checks what the provider still owes.
func (b *Books) fine(r *fsm.FineReceipt) error {
	owed := b.fines[r.Provider]
	if owed == nil {
		owed = new(big.Int)
		b.fines[r.Provider] = owed
	}
	owed.Add(owed, r.Imposed.Big()).Sub(owed, r.Paid.Big())
	if owed.Cmp(r.Owed.Big()) != 0 {
		return fmt.Errorf("provider %s owes %v for fines, and the receipt states %v", r.Provider, owed, r.Owed)
	}
	return nil
}
