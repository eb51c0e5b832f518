package conditions

import (
	"math"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	// minCovered is the part of the dispute window, a quarter, over which a payer's rate is measured at least.
	minCovered = 4
	// fewSettlements can be walked in some milliseconds.
	fewSettlements = 10_000
)

// rateScale makes rates whole numbers: they are in minor units for this many milliseconds.
var rateScale = big.NewInt(1 << 50)

// spending is what the meters of a payer cost, according to the settlements that are not released yet.
type spending struct {
	rate    big.Int // the sum of its meters' rates
	longest int64   // the most ms that the settlements of one meter cover
	window  uint64  // the longest dispute window of the markets
}

// metered is the price of a meter's units, and the time in which it counted them.
type metered struct {
	gross fsm.Amount
	ms    int64
}

func (m metered) plus(set *oracle.Settlement) metered {
	return metered{m.gross.AddWrap(set.Rest().Gross), m.ms + set.ToMeasuredAt - set.FromMeasuredAt}
}

// spendings returns the spending of the payers that match.
func spendings(v *fsm.View, match func(payer string) bool) map[string]*spending {
	all, meters := map[string]*spending{}, map[string]map[string]metered{}
	for market := range v.Oracle().Markets {
		v.Oracle().Settlements(market.ID, 0, func(set oracle.Settlement) bool {
			if !match(set.Payer) || set.Rehearsal {
				return true
			}
			r := all[set.Payer]
			if r == nil {
				r = new(spending)
				all[set.Payer], meters[set.Payer] = r, map[string]metered{}
			}
			r.window = max(r.window, market.DisputeWindowBlocks)
			own := meters[set.Payer]
			own[set.Meter] = own[set.Meter].plus(&set)
			return true
		})
	}
	for payer, r := range all {
		r.addRates(meters[payer])
	}
	return all
}

func (r *spending) addRates(meters map[string]metered) {
	var gross, scaled, ms, rate, rest big.Int // reused: a fleet has a million meters
	var bytes [16]byte
	for _, m := range meters {
		if r.longest = max(r.longest, m.ms); m.ms > 0 {
			m.gross.PutBytesBE(bytes[:])
			rate.QuoRem(scaled.Mul(gross.SetBytes(bytes[:]), rateScale), ms.SetInt64(m.ms), &rest)
			r.rate.Add(&r.rate, &rate)
		}
	}
}

// lasts returns for how many blocks a balance lasts. It is unknown if the settlements of all meters cover too
// little time. The time is that of the measurements: many days can be settled at once.
func (r *spending) lasts(balance *big.Int, blockMs int64) (blocks uint64, known bool) {
	if r == nil || r.rate.Sign() == 0 || uint64(r.longest/blockMs) < max(r.window/minCovered, 1) {
		return 0, false
	}
	left := new(big.Int).Mul(balance, rateScale)
	if left.Quo(left, new(big.Int).Mul(&r.rate, big.NewInt(blockMs))); !left.IsUint64() {
		return math.MaxUint64, true
	}
	return left.Uint64(), true
}

// MoneyLasts returns for how many blocks the balances of the payers that match last at their present rates.
// Payers without a known rate are absent.
func MoneyLasts(v *fsm.View, match func(payer string) bool) map[string]uint64 {
	return lastingAt(spendings(v, match), v, match)
}

// MoneyLasts is like the function of that name. With many settlements it takes the rates from the last check. Otherwise it
// walks them, unless charge returns an error for their number.
func (w *Watcher) MoneyLasts(v *fsm.View, match func(payer string) bool, charge func(rows int) error) (map[string]uint64, error) {
	_, settlements := v.Oracle().CountOpen()
	if settlements > w.walkUpTo {
		return lastingAt(w.Latest().spendings, v, match), nil
	}
	if err := charge(settlements); err != nil {
		return nil, err
	}
	return MoneyLasts(v, match), nil
}

func lastingAt(rates map[string]*spending, v *fsm.View, match func(payer string) bool) map[string]uint64 {
	out := map[string]uint64{}
	for payer, rate := range rates {
		if !match(payer) {
			continue
		}
		balance := waiting.Balance(v, treasury.Payer(payer))
		if blocks, known := rate.lasts(balance.Big(), int64(v.Genesis().BlockMs)); known {
			out[payer] = blocks
		}
	}
	return out
}
