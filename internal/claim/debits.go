package claim

import (
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

// AfterDebits returns the money that an account can pay after the debits among the commands that wait for the admins'
// delay, and the last of these debits, or nil. Below zero, the account will owe money and is paid nothing at all.
// The stage of a claim and the signers' check of a payout both use this figure.
func AfterDebits(account string, balance *big.Int, waiting []*fsm.Command) (left *big.Int, last *fsm.Command) {
	left = new(big.Int).Set(balance)
	for _, c := range waiting {
		if b, is := c.Body().(*fsm.Debit); is && b.Account == account {
			left.Sub(left, b.Amount.Big())
			last = c
		}
	}
	return left, last
}
