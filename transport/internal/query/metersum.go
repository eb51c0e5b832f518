package query

import (
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
)

// meterSum adds up, over one provider's meters in one market, the credited readings that wait for
// their settlement, and the excluded units.
type meterSum struct {
	unsettled big.Int // without the fee; a rehearsal costs nothing
	readings  uint64
	settles   uint64  // height of the first settlement, or 0
	excluded  big.Int // in 10^-MaxDecimals of the market's unit
	measured  big.Int // about what the open readings earn
}

// meterSums returns the sums of a provider by market.
func meterSums(s State, provider string) map[string]*meterSum {
	sums := map[string]*meterSum{}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if m.Provider == provider && (m.Span.Readings > 0 || m.Excluded > 0 || m.Pending > 0) {
			if sums[m.Market] == nil {
				sums[m.Market] = &meterSum{}
			}
			sums[m.Market].add(m)
			sums[m.Market].measured.Add(&sums[m.Market].measured, priceOfOpen(s, m))
		}
		return true
	})
	return sums
}

func (sum *meterSum) add(m oracle.Meter) {
	excluded := new(big.Int).SetUint64(m.Excluded)
	sum.excluded.Add(&sum.excluded, excluded.Mul(excluded, tenTo(oracle.MaxDecimals-m.Decimals)))
	if m.Span.Readings == 0 {
		return
	}
	sum.readings += uint64(m.Span.Readings)
	if sum.settles == 0 || m.Span.Settles < sum.settles {
		sum.settles = m.Span.Settles
	}
	if !m.Span.Rehearsal {
		sum.unsettled.Add(&sum.unsettled, m.Span.Net.Big())
	}
}

// priceOfOpen estimates what the open readings of a meter earn: the units since the last reading that counts,
// at the present price without the fee.
func priceOfOpen(s State, m oracle.Meter) *big.Int {
	newest, open := s.Oracle().NewestReadingOfMeter(m.ID)
	market, _ := s.Oracle().Market(m.Market)
	if !open || !m.HasBase || newest.Register < m.BaseRegister || market.Stage != oracle.StageLive {
		return new(big.Int)
	}
	const wholeBps = 10_000
	price := new(big.Int).SetUint64(newest.Register - m.BaseRegister)
	price.Mul(price, new(big.Int).SetUint64(market.UnitPrice)).Mul(price, big.NewInt(int64(wholeBps-market.FeeBps)))
	return price.Quo(price, new(big.Int).Mul(tenTo(m.Decimals), big.NewInt(wholeBps)))
}

// excludedUnits writes the excluded units in the market's unit, without trailing zeros.
func (sum *meterSum) excludedUnits() string {
	return plainDecimal(new(big.Rat).SetFrac(&sum.excluded, tenTo(oracle.MaxDecimals)))
}

// plainDecimal writes units without trailing zeros.
func plainDecimal(units *big.Rat) string {
	return strings.TrimSuffix(strings.TrimRight(units.FloatString(oracle.MaxDecimals), "0"), ".")
}

func tenTo(decimals uint8) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
}
