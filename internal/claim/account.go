package claim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
)

// An Account divides the balance of a provider: it is Other plus the payable money of the claims in Payable.
type Account struct {
	Other   fsm.Amount
	Payable []Name     // the claims that have some, the oldest first
	Payers  []string   // with whom the provider has an agreement
	Open    []Transfer // withdrawals without a final result
}

// A Transfer is money that has left a provider's account, and may come back. It pays a claim, or it has shares.
type Transfer struct {
	Withdrawal fsm.Identity // zero for a bond
	Pays       Name
	Part       int // of that claim's payments, or 0
	Shares     []Share
}

// concernsClaims reports whether the return of a transfer would be more than other money.
func (t Transfer) concernsClaims() bool {
	return t.Part > 0 || slices.ContainsFunc(t.Shares, func(s Share) bool { return s.From != Name{} })
}

// Accounts keep the values that [Fold] changes. The first call for a key returns a zero value.
type Accounts interface {
	Account(provider string) *Account
	Money(n Name) *Money
	// Transfer returns a bond or a paid withdrawal of a provider.
	Transfer(provider, key string) *Transfer
}

// A purse moves the money of one provider between its claims and its other money.
type purse struct {
	*Account
	provider string
	books    Accounts
	leaf     uint64 // of the receipt that is being assigned
}

func oldestFirst(a, b Name) int {
	return cmp.Or(cmp.Compare(a.Month, b.Month), strings.Compare(a.Payer, b.Payer))
}

// credit adds money to a claim, or to the other money for the zero name. An overpaid claim repays first.
func (p purse) credit(n Name, amount fsm.Amount) {
	if n == (Name{}) {
		p.Other = p.Other.Add(amount)
		return
	}
	m := p.books.Money(n)
	amount = p.giveBack(&m.Borrowed, amount)
	if amount.IsZero() {
		return
	}
	if m.Payable.IsZero() {
		i, _ := slices.BinarySearchFunc(p.Payable, n, oldestFirst)
		p.Payable = slices.Insert(p.Payable, i, n)
	}
	m.Payable = m.Payable.Add(amount)
}

// giveBack returns money to the shares of an outflow, the last one first. Its result is the excess.
func (p purse) giveBack(shares *[]Share, amount fsm.Amount) fsm.Amount {
	for len(*shares) > 0 && !amount.IsZero() {
		last := len(*shares) - 1
		s := (*shares)[last]
		back := least(s.Amount, amount)
		amount = amount.Sub(back)
		if back == s.Amount {
			*shares = (*shares)[:last]
		} else {
			(*shares)[last].Amount = s.Amount.Sub(back)
		}
		if s.From != (Name{}) {
			p.books.Money(s.From).undoSetOff(s.Cause, back)
		}
		p.credit(s.From, back)
	}
	return amount
}

// takePayable takes as much of an amount as a claim has payable, and returns that part.
func (p purse) takePayable(n Name, amount fsm.Amount) fsm.Amount {
	m := p.books.Money(n)
	taken := least(m.Payable, amount)
	m.Payable = m.Payable.Sub(taken)
	if i, listed := slices.BinarySearchFunc(p.Payable, n, oldestFirst); listed && m.Payable.IsZero() {
		p.Payable = slices.Delete(p.Payable, i, i+1)
	}
	return taken
}

// take assigns an outflow: to the other money first, and then to the oldest claims.
func (p purse) take(amount fsm.Amount, cause Cause) (shares []Share, err error) {
	if other := least(p.Other, amount); !other.IsZero() {
		p.Other = p.Other.Sub(other)
		amount = amount.Sub(other)
		shares = append(shares, Share{Cause: cause, Amount: other})
	}
	for !amount.IsZero() {
		if len(p.Payable) == 0 {
			return nil, fmt.Errorf("its %s takes %s more than provider %s has", cause.Kind, amount, p.provider)
		}
		oldest := p.Payable[0]
		taken := p.takePayable(oldest, amount)
		p.books.Money(oldest).addSetOff(cause, taken)
		amount = amount.Sub(taken)
		shares = append(shares, Share{oldest, cause, taken})
	}
	return shares, nil
}

// charge assigns a payment or a correction of a claim: to its payable money first, and the rest like another outflow.
func (p purse) charge(n Name, amount fsm.Amount, kind string) error {
	rest := amount.Sub(p.takePayable(n, amount))
	shares, err := p.take(rest, Cause{kind, n})
	m := p.books.Money(n)
	m.Borrowed = append(m.Borrowed, shares...)
	return err
}
