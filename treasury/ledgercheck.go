package treasury

import (
	"fmt"
	"slices"
	"strings"
)

// Total is the sum over all accounts of one asset.
type Total struct {
	Asset           string
	Debits, Credits Sum
}

// Sum is Over x 2^128 + Amount. The sums of all accounts together may exceed an
// Amount.
type Sum struct {
	Amount
	Over uint32
}

func (s *Sum) add(v Amount) {
	s.Amount = s.AddWrap(v)
	if s.Cmp(v) < 0 {
		s.Over++
	}
}

// Totals adds up all accounts by asset, in order of asset. It walks the whole
// ledger: a cached sum would agree with itself and prove nothing.
func (l *Ledger) Totals() (totals []Total) {
	for _, a := range l.accounts.Scan {
		i, known := slices.BinarySearchFunc(totals, a.Asset, func(t Total, asset string) int { return strings.Compare(t.Asset, asset) })
		if !known {
			totals = slices.Insert(totals, i, Total{Asset: a.Asset})
		}
		totals[i].Debits.add(a.Debits)
		totals[i].Credits.add(a.Credits)
	}
	return totals
}

// CheckConservation walks the whole ledger. It returns the first invalid account,
// or an asset whose debits and credits differ.
func (l *Ledger) CheckConservation() error {
	for id, a := range l.accounts.Scan {
		if err := a.check(id); err != nil {
			return err
		}
	}
	for _, t := range l.Totals() {
		if t.Debits != t.Credits {
			return fmt.Errorf("debits and credits of asset %s differ: %v and %v", t.Asset, t.Debits, t.Credits)
		}
	}
	return nil
}

// CheckAccounts checks the named accounts only and returns the first error. It is
// cheap enough to run after every posting.
func (l *Ledger) CheckAccounts(ids []AccountID) error {
	for _, id := range ids {
		a, ok := l.accounts.Get(id)
		if !ok {
			return fmt.Errorf("account %s does not exist", id)
		}
		if err := a.check(id); err != nil {
			return err
		}
	}
	return nil
}

// check checks that the ledger may hold this row under the id.
func (a Account) check(id AccountID) error {
	if a.ID != id {
		return fmt.Errorf("account %s is stored under %s", a.ID, id)
	}
	if !ValidAsset(a.Asset) || !id.valid(a.Asset) {
		return fmt.Errorf("account %s of asset %q has an invalid name", id, a.Asset)
	}
	switch v, negative := a.Balance(); {
	case v.Cmp(maxMoney) > 0:
		return fmt.Errorf("the balance of account %s is out of range: debits %v, credits %v", id, a.Debits, a.Credits)
	case negative && !id.IsExternal():
		return fmt.Errorf("the balance of account %s is -%v", id, v)
	}
	return nil
}
