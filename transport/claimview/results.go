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
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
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

// PartOrZero writes a measure that is never absent.
func PartOrZero(m *claim.Measure) api.ClaimPart {
	return cmp.Or(Part(m), api.ClaimPart{Units: "0", Amount: "0"})
}

// A total adds up lines of a table. Its amount is the sum of the amounts that they show.
type total struct {
	exact claim.Measure
	shown big.Int // minor units
}

func (t *total) add(lines ...*claim.Measure) {
	for _, m := range lines {
		t.exact.Add(m)
		t.shown.Add(&t.shown, minor(m))
	}
}

func (t *total) rounded() *claim.Measure {
	m := new(claim.Measure)
	m.Units.Set(&t.exact.Units)
	m.Value.Mul(&t.shown, claim.Scale(0))
	return m
}

// amount writes minor units. Zero is absent.
func amount(n *big.Int) string {
	if n.Sign() == 0 {
		return ""
	}
	return n.String()
}

// Results divides the units of some sums. The fractions take up all rounding, so a table adds up.
func Results(market, unit string, s *claim.Sums) api.ClaimResults {
	part := func(name string) api.ClaimPart { return Part(s.Part(name)) }
	out := api.ClaimResults{
		Market: market, Unit: unit,
		Open: part(claim.Open), Stated: part(claim.OpenStated),
		Cut: part(claim.Cut), Forfeited: part(claim.Forfeited), Added: part(claim.Added),
		Repriced: amount(minor(s.Part(claim.Repriced))),
		Accepted: part(claim.Accepted), Contested: part(claim.Contested), Restored: part(claim.Restored),
		Refunded: part(claim.Refunded), Corrected: part(claim.Corrected), Owed: PartOrZero(s.Owed()),
	}

	var struck, beyond, claimed total
	for _, name := range slices.Sorted(maps.Keys(s.Parts)) {
		if reason, is := strings.CutPrefix(name, claim.Struck); is && s.Parts[name].Units.Sign() != 0 {
			out.Reasons = append(out.Reasons, api.ClaimReason{Reason: reason, ClaimPart: part(name)})
			struck.add(s.Parts[name])
			claimed.add(s.Parts[name])
		}
	}
	out.Struck = Part(struck.rounded())

	ofAgreement := []*claim.Measure{s.Part(claim.Cut), s.Part(claim.Forfeited), s.Part(claim.Added).Negative(), s.Part(claim.Repriced)}
	beyond.add(ofAgreement...)
	out.Beyond = Part(beyond.rounded())

	claimed.add(ofAgreement...)
	claimed.add(s.Part(claim.Open), s.Part(claim.Accepted))
	claimed.exact.Add(s.Part(claim.Fractions))
	out.Claimed = PartOrZero(&claimed.exact)
	out.Fractions = amount(new(big.Int).Sub(minor(&claimed.exact), &claimed.shown))
	return out
}

// The selections of struck rows.
const (
	AllStruck = "all"
	// Findings leaves out the rows that only lost the deduction from a sample, which takes a little from nearly every row.
	// It keeps those with an open or upheld contest.
	Findings = "findings"
)

// IsStruck reports whether a selection has a row, or any row of a market. Units that a contest has restored count too.
func IsStruck(r api.ClaimResults, selection string) bool {
	if r.Restored != (api.ClaimPart{}) {
		return true
	}
	if selection == AllStruck || r.Contested != (api.ClaimPart{}) {
		return len(r.Reasons) > 0
	}
	return slices.ContainsFunc(r.Reasons, func(one api.ClaimReason) bool { return one.Reason != oracle.ExcludedSample })
}
