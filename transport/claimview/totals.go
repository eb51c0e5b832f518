package claimview

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
)

// AddUp returns the totals of claims that [Complete] has returned.
func AddUp(claims []api.Claim) (api.ClaimTotals, error) {
	t := api.ClaimTotals{Net: []api.ClaimNet{}, Payable: "0"}
	AddAmounts(&t.Amounts, api.ClaimAmounts{})
	sums, units := map[string]*claim.Measure{}, map[string]string{}
	for _, c := range claims {
		AddAmounts(&t.Amounts, c.Amounts)
		t.Payable = decimal.MustSum(t.Payable, c.Payable).String()
		if slices.Contains([]string{api.ClaimVerifying, api.ClaimReturned, api.ClaimContested}, c.Stage) {
			t.Undecided++
		}
		for _, r := range c.Results {
			owed, err := MeasureOf(r.Owed)
			if err != nil {
				return api.ClaimTotals{}, err
			}
			if sums[r.Market] != nil {
				owed.Add(sums[r.Market])
			}
			sums[r.Market] = owed
			units[r.Market] = r.Unit
		}
	}
	for _, market := range slices.Sorted(maps.Keys(sums)) {
		t.Net = append(t.Net, api.ClaimNet{Market: market, Unit: units[market], ClaimPart: PartOrZero(sums[market])})
	}
	return t, nil
}

// Overview returns the totals of claims, and those of each month. The claims of a month must follow each other.
func Overview(claims []api.Claim) (*api.ClaimOverview, error) {
	all, err := AddUp(claims)
	if err != nil {
		return nil, err
	}
	out := &api.ClaimOverview{ClaimTotals: all, Months: []api.MonthTotals{}}
	for len(claims) > 0 {
		month := claims[0].Month
		end := slices.IndexFunc(claims, func(c api.Claim) bool { return c.Month != month })
		if end < 0 {
			end = len(claims)
		}
		totals, err := AddUp(claims[:end])
		if err != nil {
			return nil, err
		}
		out.Months = append(out.Months, api.MonthTotals{Month: month, ClaimTotals: totals})
		claims = claims[end:]
	}
	return out, nil
}

// Eligible returns the claimed units that are not struck out.
func Eligible(r api.ClaimResults) (string, error) {
	eligible, err := MeasureOf(r.Claimed)
	if err != nil {
		return "", err
	}
	struck, err := MeasureOf(r.Struck)
	if err != nil {
		return "", err
	}
	eligible.Add(struck.Negative())
	return PartOrZero(eligible).Units, nil
}
