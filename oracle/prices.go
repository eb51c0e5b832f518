package oracle

import (
	"math"
	"slices"
)

// MaxPrices bounds the prices that a market keeps. When another one is added, the two oldest
// become one: the lower of them.
const MaxPrices = 16

// priceSince is the price and the fee of a market from a time on.
type priceSince struct {
	since     int64
	unitPrice uint64
	feeBps    uint32
}

// worstTerms returns the terms for the units that a meter counted between two readings: the lowest
// price and the highest fee that were valid at any time from the first to the second. So nobody
// earns more by holding a reading back.
func worstTerms(prices []priceSince, from, to int64) (unitPrice uint64, feeBps uint32) {
	unitPrice = math.MaxUint64
	for i, p := range prices {
		if i > 0 && p.since > to {
			break
		}
		if i+1 < len(prices) && prices[i+1].since <= from {
			continue
		}
		unitPrice, feeBps = min(unitPrice, p.unitPrice), max(feeBps, p.feeBps)
	}
	return unitPrice, feeBps
}

// addPrice adds the price and the fee of the market's row, which are valid from now on. It
// replaces the slice, which copies of the state share. Neighbours always differ.
func (b *book) addPrice(now int64) {
	added := append(slices.Clone(b.prices), priceSince{now, b.row.UnitPrice, b.row.FeeBps})
	if last := len(added) - 1; added[last-1].since >= now {
		added = slices.Delete(added, last-1, last) // it was valid for no time
	}
	added = compactPrices(added)
	if len(added) > MaxPrices {
		added[1] = priceSince{added[0].since, min(added[0].unitPrice, added[1].unitPrice), max(added[0].feeBps, added[1].feeBps)}
		added = compactPrices(added[1:])
	}
	b.prices = added
}

// compactPrices joins neighbours with equal terms.
func compactPrices(prices []priceSince) []priceSince {
	return slices.CompactFunc(prices, func(a, b priceSince) bool { return a.unitPrice == b.unitPrice && a.feeBps == b.feeBps })
}
