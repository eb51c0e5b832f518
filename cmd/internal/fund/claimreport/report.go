// Package claimreport adds up the proofs of a period's claims for a donor.
//
// A report is a folder. It has the proof of each claim as a file and as a page, and one page of totals. That page has no
// script and proves nothing by itself. [VerifyFolder] computes the totals again from the proofs, and compares each figure
// that the page shows. No report can show that the period has no further claim: nodes seal single claims.
package claimreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// A Proof has the facts of a verified proof that a report needs. It keeps no receipt, so a report can have many.
type Proof struct {
	Claim api.Claim `json:"claim"`
	claimproof.Completeness
	Gaps         claimproof.Gaps   `json:"gaps,omitzero"`
	Visits       claimproof.Visits `json:"visits"`
	SampleDoubts []string          `json:"sample_doubts,omitempty"`
	Warnings     []string          `json:"warnings,omitempty"` // about its units
}

// ProofOf returns those facts.
func ProofOf(r claimproof.Report) Proof {
	return Proof{Claim: r.Claim, Completeness: r.Completeness, Gaps: r.Gaps, Visits: r.Visits, SampleDoubts: r.SampleDoubts(), Warnings: r.Warnings}
}

// A Group is the totals of one company or one month.
type Group struct {
	Name string `json:"name"`
	api.ClaimTotals
}

// A Report has the totals of some proofs. Their payable amount is all money that was not paid under the claims.
type Report struct {
	Proofs    []Proof         `json:"proofs"` // by month and name
	Companies []Group         `json:"companies"`
	Months    []Group         `json:"months"`
	Totals    api.ClaimTotals `json:"totals"`
	// Completeness is that of the weakest proof.
	claimproof.Completeness
}

// AddUp returns the report of one proof or more, each of another claim.
func AddUp(proofs []Proof) (r Report, err error) {
	r.Proofs = slices.SortedFunc(slices.Values(proofs), func(a, b Proof) int {
		return cmp.Or(strings.Compare(a.Claim.Month, b.Claim.Month), strings.Compare(a.Claim.Name(), b.Claim.Name()))
	})
	var claims []api.Claim
	for _, p := range r.Proofs {
		claims = append(claims, p.Claim)
	}
	if err := checkUnits(claims); err != nil {
		return r, err
	}
	weakest := slices.MinFunc(proofs, func(a, b Proof) int { return cmp.Compare(a.UpTo, b.UpTo) })
	r.Complete, r.UpTo = weakest.Complete, weakest.UpTo

	if r.Companies, err = groups(claims, func(c api.Claim) string { return c.Provider }); err != nil {
		return r, err
	}
	if r.Months, err = groups(claims, func(c api.Claim) string { return c.Month }); err != nil {
		return r, err
	}
	r.Totals, err = claimview.AddUp(claims)
	return r, err
}

// checkUnits refuses claims whose units cannot be added up.
func checkUnits(claims []api.Claim) error {
	units := map[string]string{}
	for _, c := range claims {
		for _, r := range c.Results {
			if first := cmp.Or(units[r.Market], r.Unit); first != r.Unit {
				return fmt.Errorf("the proof of %s has market %s in %.40q, and another one in %.40q: write all again, with seals", c.Name(), r.Market, r.Unit, first)
			}
			units[r.Market] = r.Unit
		}
	}
	return nil
}

func groups(claims []api.Claim, nameOf func(api.Claim) string) (list []Group, err error) {
	byName := map[string][]api.Claim{}
	for _, c := range claims {
		byName[nameOf(c)] = append(byName[nameOf(c)], c)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		totals, err := claimview.AddUp(byName[name])
		if err != nil {
			return nil, err
		}
		list = append(list, Group{name, totals})
	}
	return list, nil
}
