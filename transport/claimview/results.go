// Package claimview writes the sums of a claim as the API does, for nodes and for offline verifiers. It serves this
// module only: its arguments are of internal types.
package claimview

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// minor returns the whole minor units of a measure.
func minor(m *claim.Measure) *big.Int { return new(big.Int).Quo(&m.Value, claim.Scale(0)) }

func units(n *big.Int) string {
	digits, negative := strings.CutPrefix(n.String(), "-")
	if digits = unit.Shift(digits, -claim.Decimals); negative {
		return "-" + digits
	}
	return digits
}

// Part writes a measure. One without units and price is absent.
func Part(m *claim.Measure) api.ClaimPart {
	if m.Units.Sign() == 0 && minor(m).Sign() == 0 {
		return api.ClaimPart{}
	}
	return api.ClaimPart{Units: units(&m.Units), Amount: minor(m).String()}
}

// Results divides the units of some sums. The fractions take up all rounding, so a table adds up.
func Results(market, unit string, s *claim.Sums) api.ClaimResults {
	part := func(name string) api.ClaimPart { return Part(s.Part(name)) }
	out := api.ClaimResults{
		Market: market, Unit: unit, Open: part(claim.Open), Beyond: part(claim.Beyond), Accepted: part(claim.Accepted),
		Contested: part(claim.Contested), Restored: part(claim.Restored), Refunded: part(claim.Refunded),
	}
	var claimed, struck claim.Measure
	rounded := new(big.Int)
	for _, name := range slices.Sorted(maps.Keys(s.Parts)) {
		if reason, is := strings.CutPrefix(name, claim.Struck); is && s.Parts[name].Units.Sign() != 0 {
			out.Reasons = append(out.Reasons, api.ClaimReason{Reason: reason, ClaimPart: part(name)})
			struck.Add(s.Parts[name])
			rounded.Add(rounded, minor(s.Parts[name]))
		}
	}
	for _, m := range []*claim.Measure{&struck, s.Part(claim.Open), s.Part(claim.Beyond), s.Part(claim.Accepted), s.Part(claim.Fractions)} {
		claimed.Add(m)
	}
	struck.Value.Mul(rounded, claim.Scale(0))
	out.Claimed, out.Struck = cmp.Or(Part(&claimed), api.ClaimPart{Units: "0", Amount: "0"}), Part(&struck)
	if rest := minor(&claimed); rest.Sub(rest, decimal.MustSum(out.Open.Amount, out.Struck.Amount, out.Beyond.Amount, out.Accepted.Amount)).Sign() != 0 {
		out.Fractions = rest.String()
	}
	return out
}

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
