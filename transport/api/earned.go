package api

import (
	"math/big"

	"github.com/tallyvault/tallyvault/internal/decimal"
)

// Earned returns the minor units that readings have brought to an account: its settlements, less refunds and corrections.
// A payer's result is below zero. Payments from the treasury and their rollbacks are no earnings.
func Earned(sums []StatementSum) (*big.Int, error) {
	earned := new(big.Int)
	for _, s := range sums {
		if s.Reason != "settlement" && s.Reason != "refund" {
			continue
		}
		if err := decimal.Check(s.In, s.Out); err != nil {
			return nil, err
		}
		earned.Add(earned, decimal.MustSum(s.In))
		earned.Sub(earned, decimal.MustSum(s.Out))
	}
	return earned, nil
}
