package fund

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// Totals add up some claims.
type Totals struct {
	Net       []Net            `json:"net"` // ascending by market
	Amounts   api.ClaimAmounts `json:"amounts"`
	Payable   string           `json:"payable"`
	Undecided int              `json:"undecided"` // claims that wait for a verdict, a decision or a returned row
}

// Net is the units of a market that were accepted, and neither refunded nor corrected.
type Net struct {
	Market string `json:"market"`
	Unit   string `json:"unit"`
	api.ClaimPart
}

// AddUp returns the totals of claims that [claimview.Complete] has returned.
func AddUp(claims []api.Claim) (Totals, error) {
	t := Totals{Net: []Net{}, Payable: "0"}
	claimview.AddAmounts(&t.Amounts, api.ClaimAmounts{})
	sums, units := map[string]*claim.Measure{}, map[string]string{}
	for _, c := range claims {
		claimview.AddAmounts(&t.Amounts, c.Amounts)
		t.Payable = decimal.MustSum(t.Payable, c.Payable).String()
		if slices.Contains([]string{api.ClaimVerifying, api.ClaimReturned, api.ClaimContested}, c.Stage) {
			t.Undecided++
		}
		for _, r := range c.Results {
			owed, err := claimview.MeasureOf(r.Owed)
			if err != nil {
				return Totals{}, err
			}
			if sums[r.Market] != nil {
				owed.Add(sums[r.Market])
			}
			sums[r.Market] = owed
			units[r.Market] = r.Unit
		}
	}
	for _, market := range slices.Sorted(maps.Keys(sums)) {
		t.Net = append(t.Net, Net{market, units[market], claimview.PartOrZero(sums[market])})
	}
	return t, nil
}

// Lines returns the money of the totals, as for one claim.
func (t Totals) Lines() []api.ClaimReason {
	return api.Claim{Amounts: t.Amounts, Payable: t.Payable}.Lines()
}
