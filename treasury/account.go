package treasury

import (
	"strings"

	"lukechampine.com/uint128"
)

// Amount is a number of minor units of one asset.
type Amount = uint128.Uint128

// AccountID names an account. The package documentation lists its forms.
type AccountID string

// The fixed accounts, and the prefixes and the suffix of the others.
const (
	Treasury         AccountID = "treasury"
	TreasuryHeld     AccountID = "treasury/held"
	TreasuryReserved AccountID = "treasury/reserved"
	Leaving          AccountID = "leaving"
	Bonds            AccountID = "bonds/held"

	externalPrefix = "external/"
	payerPrefix    = "payer/"
	providerPrefix = "provider/"
	payeePrefix    = "payee/"
	heldSuffix     = "/held"
)

// External returns the account of the world outside the ledger. Incoming money of
// the asset is debited to it.
func External(asset string) AccountID { return AccountID(externalPrefix + asset) }

// Payer returns the account from which a principal pays its settlements.
func Payer(principal string) AccountID { return AccountID(payerPrefix + principal) }

// Provider returns the account of the earnings that a provider may withdraw.
func Provider(principal string) AccountID { return AccountID(providerPrefix + principal) }

// PayeeAccount returns the account of payments to a recipient outside.
func PayeeAccount(name string) AccountID { return AccountID(payeePrefix + name) }

// ProviderHeld returns the account of the earnings that may still be disputed.
func ProviderHeld(principal string) AccountID {
	return AccountID(providerPrefix + principal + heldSuffix)
}

// Held returns the account of money that the owner of id may still lose.
func (id AccountID) Held() AccountID { return id + heldSuffix }

// IsPayee reports whether the account belongs to a payee outside.
func (id AccountID) IsPayee() bool { return strings.HasPrefix(string(id), payeePrefix) }

// Holder returns the account that funds this account's transfers: the treasury for a payee, and otherwise itself.
func (id AccountID) Holder() AccountID {
	if id.IsPayee() {
		return Treasury
	}
	return id
}

// Spendable reports whether a person decides on the account's money: a payer, a
// provider, or the committee for the treasury. Only rules move money in and out of
// other accounts.
func (id AccountID) Spendable() bool {
	return id == Treasury || id.isOwned() && !id.IsPayee() && !strings.HasSuffix(string(id), heldSuffix)
}

// isOwned reports whether the account belongs to a payer, a provider or a payee.
func (id AccountID) isOwned() bool {
	s := string(id)
	return strings.HasPrefix(s, payerPrefix) || strings.HasPrefix(s, providerPrefix) || strings.HasPrefix(s, payeePrefix)
}

// isDestination reports whether a disbursement may name the account.
func (id AccountID) isDestination() bool {
	return id.isOwned() && !strings.HasSuffix(string(id), heldSuffix) && id.valid(Asset)
}

// Account is one row of the ledger, with the sums of everything ever debited and
// credited to it. Both sums only grow.
type Account struct {
	ID              AccountID
	Asset           string
	Debits, Credits Amount
}

// Balance returns credits minus debits, as magnitude and sign. Only external
// accounts are ever negative.
func (a Account) Balance() (v Amount, negative bool) {
	if a.Debits.Cmp(a.Credits) > 0 {
		return a.Debits.Sub(a.Credits), true
	}
	return a.Credits.Sub(a.Debits), false
}

// IsExternal reports whether the account represents the world outside. Only such an
// account may have a negative balance.
func (id AccountID) IsExternal() bool {
	return strings.HasPrefix(string(id), externalPrefix)
}

// Purpose describes the money in an account of this name.
func (id AccountID) Purpose() string {
	switch id {
	case Treasury:
		return "money that the treasury can promise"
	case TreasuryHeld:
		return "fees that may still be disputed"
	case TreasuryReserved:
		return "reserved for disbursements"
	case Leaving:
		return "withdrawals that are not paid out yet"
	case Bonds:
		return "bonds of open disputes"
	}
	s := string(id)
	switch {
	case id.IsExternal():
		return "the world outside: minus what came in and has not left"
	case strings.HasSuffix(s, heldSuffix) && strings.HasPrefix(s, providerPrefix):
		return "earnings that may still be disputed"
	case strings.HasSuffix(s, heldSuffix):
		return "payments that may still be taken back"
	case strings.HasPrefix(s, payerPrefix):
		return "deposits of a payer"
	case strings.HasPrefix(s, providerPrefix):
		return "earnings that the provider can withdraw"
	}
	return "payments to a recipient outside"
}

// valid reports whether the id has one of the known forms. An external account must
// name the asset that it holds.
func (id AccountID) valid(asset string) bool {
	switch id {
	case Treasury, TreasuryHeld, TreasuryReserved, Leaving, Bonds:
		return true
	}
	s := string(id)
	if rest, ok := strings.CutPrefix(s, externalPrefix); ok {
		return rest == asset
	}
	for _, prefix := range [...]string{payerPrefix, providerPrefix, payeePrefix} {
		if rest, ok := strings.CutPrefix(s, prefix); ok {
			return ValidID(strings.TrimSuffix(rest, heldSuffix))
		}
	}
	return false
}

// ValidID reports whether s can name a principal: [a-z][a-z0-9._-]{0,63}.
func ValidID(s string) bool {
	return len(s) <= 64 && hasIDForm(s, func(c byte) bool { return 'a' <= c && c <= 'z' })
}

// ValidAsset reports whether s can name an asset: [A-Za-z][A-Za-z0-9._-]{0,31}.
func ValidAsset(s string) bool {
	return len(s) <= 32 && hasIDForm(s, func(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' })
}

// hasIDForm reports whether s is a letter followed by letters, digits, dots,
// underscores and dashes.
func hasIDForm(s string, letter func(byte) bool) bool {
	if s == "" || !letter(s[0]) {
		return false
	}
	for i := 1; i < len(s); i++ {
		c := s[i]
		if !letter(c) && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return true
}
