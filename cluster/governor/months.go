package governor

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
)

// recentMonths is how many months before the present one the newer of two compared months may be. A claim has two weeks
// to come, and two more for its verdict.
const recentMonths = 3

// A Claim has the readings of one payer and provider in one market and month.
type Claim struct {
	Pair, Market string
	Month        int  // counted from any beginning
	Open         bool // some readings wait for their verdict
	PriceVaries  bool // a series sets some of its prices
	// Rows is the number of meters with a reading, and Returned that of those whose reading was rejected.
	Rows, Returned int64
	// Units are the accepted ones, Value is their price in minor units, and Refunded a part of it. All have the same scale.
	Units, Value, Refunded *big.Int
}

// CompareMonths judges the two newest months of a market that have ended, and whose claims are all decided. An empty market stands
// for all. Prices are compared for each pair, since the parts of the providers differ from month to month.
func CompareMonths(claims []Claim, market string, present int, tolerance int64) Judgement {
	claims = slices.DeleteFunc(slices.Clone(claims), func(c Claim) bool { return cmp.Or(market, c.Market) != c.Market })
	var months []int
	for _, c := range claims {
		months = append(months, c.Month)
	}
	slices.Sort(months)
	months = slices.DeleteFunc(slices.Compact(months), func(month int) bool {
		return month >= present || slices.ContainsFunc(claims, func(c Claim) bool { return c.Month == month && c.Open })
	})
	out := Judgement{Sample: SampleOf(statements.NewSettled())}
	if len(months) < 2 || months[len(months)-1] < present-recentMonths {
		return out
	}
	months = months[len(months)-2:]
	sums, prices := [2]statements.Settled{statements.NewSettled(), statements.NewSettled()}, map[[2]string]*big.Int{}
	var changed []Change
	for i, month := range months {
		for _, c := range claims {
			if c.Month != month {
				continue
			}
			sums[i].Add(statements.Settled{
				Gross: c.Value, Net: new(big.Int).Sub(c.Value, c.Refunded),
				Credited: big.NewInt((c.Rows - c.Returned) * Million), Rejected: big.NewInt(c.Returned * Million),
			})
			if c.PriceVaries {
				out.PriceVaries = true
				continue
			}
			key, price := [2]string{c.Pair, c.Market}, ratio(c.Value, c.Units)
			changed, prices[key] = append(changed, compare(Price, prices[key], price, tolerance)...), price
		}
	}
	now := SampleOf(sums[1])
	out.Known, out.Streak, out.Margin, out.Accepted = true, 1, now.Margin, now.Accepted
	out.Changes = append(greatest(changed), shareChanges(sums[0], sums[1], tolerance)...)
	out.Steady = len(out.Changes) == 0
	return out
}
