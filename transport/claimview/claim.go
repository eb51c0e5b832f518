package claimview

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
)

func amountsOf(a *api.ClaimAmounts) []*string {
	return []*string{&a.Claimed, &a.Open, &a.Struck, &a.Beyond, &a.Accepted, &a.Contested, &a.Refunded, &a.Unfunded, &a.Held, &a.Released, &a.Paid}
}

// CheckAmounts returns an error if an amount of a node's answer is no number.
func CheckAmounts(a api.ClaimAmounts) error {
	for _, amount := range amountsOf(&a) {
		if err := decimal.Check(*amount); err != nil {
			return err
		}
	}
	return nil
}

// AddAmounts adds the amounts of b to a. Both must pass [CheckAmounts].
func AddAmounts(a *api.ClaimAmounts, b api.ClaimAmounts) {
	more := amountsOf(&b)
	for i, amount := range amountsOf(a) {
		*amount = decimal.MustSum(*amount, *more[i]).String()
	}
}

// Claim returns the figures of a claim from its sums by market, without its stage.
func Claim(n claim.Name, markets map[string]*claim.Sums, payments []api.ClaimPayment, unitOf func(market string) string) api.Claim {
	out := api.Claim{Payer: n.Payer, Provider: n.Provider, Month: n.Month.String(), Results: []api.ClaimResults{}, Payments: append([]api.ClaimPayment{}, payments...)}
	for _, market := range slices.Sorted(maps.Keys(markets)) {
		s := markets[market]
		r := Results(market, unitOf(market), s)
		AddAmounts(&out.Amounts, api.ClaimAmounts{
			Claimed: r.Claimed.Amount, Open: r.Open.Amount, Struck: r.Struck.Amount, Beyond: r.Beyond.Amount, Accepted: r.Accepted.Amount,
			Contested: r.Contested.Amount, Refunded: r.Refunded.Amount,
			Unfunded: minor(s.Part(claim.Unfunded)).String(), Held: minor(s.Part(claim.Held)).String(), Released: minor(s.Part(claim.Released)).String(),
		})
		out.Results, out.Rows, out.Returned = append(out.Results, r), out.Rows+api.Uint64(s.Rows), out.Returned+api.Uint64(s.Returned)
		out.Rehearsal, out.DecidedAt = out.Rehearsal || s.Part(claim.Rehearsed).Units.Sign() > 0, max(out.DecidedAt, s.DecidedAt)
	}
	for _, p := range payments {
		if p.State == "paid" {
			AddAmounts(&out.Amounts, api.ClaimAmounts{Paid: p.Amount})
		}
	}
	out.Payable = Unpaid(decimal.MustSum(out.Amounts.Released), payments).String()
	return out
}

// Unpaid subtracts the payments of a claim from its released money.
func Unpaid(released *big.Int, payments []api.ClaimPayment) *big.Int {
	for _, p := range payments {
		if p.State != "recalled" {
			released.Sub(released, decimal.MustSum(p.Amount))
		}
	}
	return released
}
