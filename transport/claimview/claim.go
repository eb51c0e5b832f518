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
	return []*string{
		&a.Claimed, &a.Open, &a.Struck, &a.Beyond, &a.Forfeited, &a.Accepted, &a.Contested, &a.Refunded, &a.Corrected, &a.Owed,
		&a.Rehearsed, &a.Fee, &a.Unfunded, &a.Held, &a.Released, &a.SetOff, &a.Sent, &a.Paid, &a.Overpaid,
	}
}

// CheckAmounts returns an error if an amount of a node's answer is no number.
func CheckAmounts(a api.ClaimAmounts) error {
	for _, amount := range amountsOf(&a) {
		if err := decimal.Check(*amount); err != nil {
			return err
		}
	}
	return decimal.Check(a.Recovered)
}

// AddAmounts adds the amounts of b to a. Both must pass [CheckAmounts].
func AddAmounts(a *api.ClaimAmounts, b api.ClaimAmounts) {
	more := amountsOf(&b)
	for i, amount := range amountsOf(a) {
		if addsNothing := *more[i] == "" || *more[i] == "0"; !addsNothing || *amount == "" { // most are zero
			*amount = decimal.MustSum(*amount, *more[i]).String()
		}
	}
	if b.Recovered != "" { // an older node omits it, which does not mean zero
		a.Recovered = decimal.MustSum(a.Recovered, b.Recovered).String()
	}
}

// Recovered returns the part of a claim's corrections that the payer has got back, or "" if it has none.
// uncollected is the sum of those that are still open.
func Recovered(a api.ClaimAmounts, uncollected *big.Int) string {
	corrected := decimal.MustSum(a.Corrected)
	if corrected.Sign() <= 0 {
		return ""
	}
	return corrected.Sub(corrected, uncollected).String()
}

// Claim returns the figures of a claim from its sums by market and its money, without its stage.
func Claim(n claim.Name, markets map[string]*claim.Sums, m *claim.Money, unitOf func(market string) string) api.Claim {
	out := decided(n, markets, unitOf)
	addPayments(&out, n, m.Payments)
	AddAmounts(&out.Amounts, api.ClaimAmounts{SetOff: m.SetOff().String(), Overpaid: m.Overpaid().String()})
	out.Amounts.Recovered = Recovered(out.Amounts, m.Correcting.Big())
	out.Payable = m.Payable.String()
	for _, s := range m.SetOffs {
		one := api.ClaimSetOff{Cause: s.Kind, Amount: s.Amount.String()}
		if s.Claim.Payer == n.Payer { // the readers of this claim may not know the other payers
			one.Claim = s.Claim.String()
		}
		out.SetOffs = append(out.SetOffs, one)
	}
	return out
}

// Proven is [Claim] for a proof, which lacks the provider's other transfers. Its payable amount is all money that was not
// paid under the claim, with the set-offs.
func Proven(n claim.Name, markets map[string]*claim.Sums, payments claim.Payments, unitOf func(market string) string) api.Claim {
	out := decided(n, markets, unitOf)
	addPayments(&out, n, payments)
	a := out.Amounts
	setPayable(&out, difference(a.Released, a.Corrected, a.Sent, a.Paid))
	return out
}

// setPayable sets a claim's payable amount, or its overpaid one for a rest below zero.
func setPayable(c *api.Claim, rest *big.Int) {
	c.Payable = rest.String()
	if rest.Sign() < 0 {
		c.Payable = "0"
		c.Amounts.Overpaid = new(big.Int).Neg(rest).String()
	}
}

// difference subtracts some amounts from one.
func difference(from string, less ...string) *big.Int {
	return new(big.Int).Sub(decimal.MustSum(from), decimal.MustSum(less...))
}

// decided returns the figures of a claim up to the release.
func decided(n claim.Name, markets map[string]*claim.Sums, unitOf func(market string) string) api.Claim {
	out := api.Claim{Payer: n.Payer, Provider: n.Provider, Month: n.Month.String(), Results: []api.ClaimResults{}}
	for _, market := range slices.Sorted(maps.Keys(markets)) {
		s := markets[market]
		r := Results(market, unitOf(market), s)
		value := func(part string) string { return minor(s.Part(part)).String() }
		AddAmounts(&out.Amounts, api.ClaimAmounts{
			Claimed: r.Claimed.Amount, Open: r.Open.Amount, Struck: r.Struck.Amount, Beyond: r.Beyond.Amount,
			Forfeited: r.Forfeited.Amount, Accepted: r.Accepted.Amount, Contested: r.Contested.Amount,
			Refunded: r.Refunded.Amount, Corrected: r.Corrected.Amount, Owed: r.Owed.Amount,
			Rehearsed: value(claim.Rehearsed), Fee: value(claim.Fee), Unfunded: value(claim.Unfunded),
			Held: value(claim.Held), Released: value(claim.Released),
		})
		out.Results = append(out.Results, r)
		out.Rows += api.Uint64(s.Rows)
		out.Returned += api.Uint64(s.Returned)
		out.Rehearsal = out.Rehearsal || s.Part(claim.Rehearsed).Units.Sign() > 0
		out.DecidedAt = max(out.DecidedAt, s.DecidedAt)
	}
	return out
}

func addPayments(c *api.Claim, n claim.Name, payments claim.Payments) {
	c.Payments = []api.ClaimPayment{}
	for _, p := range payments {
		one := api.ClaimPayment{
			Part: p.Part, Withdrawal: p.Withdrawal.String(), Reference: p.Reference, Amount: p.Amount.String(), State: p.State,
		}
		if one.Reference == "" { // a proof may end with the payment's first receipt
			one.Reference = n.Reference(p.Part)
		}
		for _, reference := range p.Failed {
			c.Failures = append(c.Failures, api.ClaimFailure{Part: p.Part, Reference: reference})
		}
		if p.IsReturned() {
			one.Returned = p.Returned().String()
			c.Returns = append(c.Returns, one)
		} else {
			c.Payments = append(c.Payments, one)
		}
	}
	sent, paid := payments.Sums()
	AddAmounts(&c.Amounts, api.ClaimAmounts{Sent: sent.String(), Paid: paid.String()})
}
