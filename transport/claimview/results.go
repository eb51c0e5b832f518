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
