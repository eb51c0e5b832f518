package query

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// Asset returns how people write the money of the cluster.
func Asset(s State) api.Asset {
	a := s.Money()
	return api.Asset{Facts: s.Facts(), Asset: treasury.Asset, Name: a.Name, Symbol: a.Symbol, Decimals: a.Decimals}
}

// Amount writes minor units as people do, with the symbol.
func (s State) Amount(minor string) string { return s.Money().Phrase().Amount(minor) }

// Sum is like Amount, without the symbol. It follows an amount that has one.
func (s State) Sum(minor string) string { return s.Money().Phrase().Number(minor) }

// unlessZero writes an amount for a member that is absent if it is zero.
func unlessZero(v treasury.Amount) string {
	if v.IsZero() {
		return ""
	}
	return v.String()
}

func Accounts(s State, r rights.Reader, in *ListInput) (api.Accounts, error) {
	var out api.Accounts
	p := listOf(s, &out.Page, &out.Accounts, in.Limit)
	each := s.Ledger().Accounts
	if !r.All {
		each = func(after treasury.AccountID, yield func(treasury.Account) bool) {
			for _, id := range r.OwnAccounts() {
				if a, open := s.Ledger().Account(id); open && id > after && !yield(a) {
					return
				}
			}
		}
	}
	each(treasury.AccountID(in.After), func(a treasury.Account) bool {
		return p.add(string(a.ID), AccountOf(s, a))
	})
	return out, nil
}

// AccountOf describes an account of the ledger.
func AccountOf(s State, a treasury.Account) api.Account {
	balance, negative := a.Balance()
	text := balance.String()
	if negative {
		text = "-" + text
	}
	out := api.Account{
		Account: string(a.ID), DisplayName: s.ownerName(string(a.ID)), Asset: a.Asset, Debits: a.Debits.String(), Credits: a.Credits.String(),
		Balance: text, External: a.ID.IsExternal(), OwedPayouts: unlessZero(s.Book().Owed(a.ID)), PayoutAddress: s.Book().PayoutAddress(a.ID),
	}
	if payer, is := strings.CutPrefix(string(a.ID), string(treasury.Payer(""))); is {
		out.Owed = s.Oracle().Owed(payer).String()
	}
	if provider, is := strings.CutPrefix(string(a.ID), string(treasury.Provider(""))); is {
		if owed := s.Losses(provider).Owed; !owed.IsZero() {
			out.Owed = owed.String()
		}
	}
	return out
}

// ownerName returns the display name of the provider or payer who owns an account, or "".
func (s State) ownerName(account string) string {
	kind, rest, _ := strings.Cut(account, "/")
	if kind != genesis.RoleProvider && kind != genesis.RolePayer {
		return ""
	}
	owner, _, _ := strings.Cut(rest, "/")
	return s.DisplayName(owner)
}

// account describes the account with an id. One that is not open is empty.
func (s State) account(id treasury.AccountID) api.Account {
	a, _ := s.Ledger().Account(id)
	return AccountOf(s, a)
}
