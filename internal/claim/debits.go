package claim

import (
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// AfterDebits returns the money that an account can pay after the debits and corrections among the commands that wait for
// the admins' delay, and the last of these, or nil. Below zero, the account will owe money and is paid nothing at all.
// The stage of a claim and the signers' check of a payout both use this figure.
func AfterDebits(account string, balance *big.Int, waiting []*fsm.Command) (left *big.Int, last *fsm.Command) {
	left = new(big.Int).Set(balance)
	for _, c := range waiting {
		switch b := c.Body().(type) {
		case *fsm.Debit:
			if b.Account == account {
				left.Sub(left, b.Amount.Big())
				last = c
			}
		case *fsm.Correct:
			if string(treasury.Provider(b.Provider)) == account {
				for _, row := range b.Rows {
					left.Sub(left, row.Amount.Big())
				}
				last = c
			}
		}
	}
	return left, last
}

// DebitNoun returns the word for a command that [AfterDebits] has found.
func DebitNoun(c *fsm.Command) string {
	if c.Type == fsm.TypeCorrect {
		return "correction"
	}
	return "debit"
}

// Replacement returns the waiting command after which a transfer to an address would not reach the owner of an account, or nil.
func Replacement(account, address string, waiting []*fsm.Command) *fsm.Command {
	id := treasury.AccountID(account)
	for _, c := range waiting {
		set, is := c.Body().(*fsm.SetAccount)
		if !is || id != treasury.Provider(set.Principal) && id != treasury.Payer(set.Principal) {
			continue
		}
		if !id.IsPaidTo(address, set.Address) {
			return c
		}
	}
	return nil
}
