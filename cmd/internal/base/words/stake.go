package words

import (
	"math/big"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// AtStake returns the sentence that ends a warning about money, after a space. It is "" for zero, which may be an unknown price.
func AtStake(money phrase.Money, amount *big.Int) string {
	if amount.Sign() <= 0 {
		return ""
	}
	return " At stake: up to " + money.Amount(amount.String()) + "."
}
