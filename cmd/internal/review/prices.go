package review

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// usualFactor bounds the ordinary changes of a price or a capacity. A wrong unit or decimal point goes beyond it.
const usualFactor = 2

const checkUnit = "Check its unit and its decimal point"

// jump compares a value with an earlier one, such as "100 times" or "1/100 of". It returns "" for an ordinary change, and
// if the earlier value is zero, which gives no measure.
func jump(before, after *big.Rat) string {
	if before.Sign() == 0 {
		return ""
	}
	if after.Sign() == 0 {
		return "ZERO, unlike"
	}
	usual, rise, fall := big.NewRat(usualFactor, 1), new(big.Rat).Quo(after, before), new(big.Rat).Quo(before, after)
	switch {
	case rise.Cmp(usual) > 0 && factorText(rise) == factorText(usual):
		return "over " + factorText(usual) + " times"
	case rise.Cmp(usual) > 0:
		return factorText(rise) + " times"
	case fall.Cmp(big.NewRat(10, 1)) >= 0:
		return "1/" + factorText(fall) + " of"
	case fall.Cmp(usual) > 0:
		return factorText(rise.Mul(rise, big.NewRat(100, 1))) + " % of"
	}
	return ""
}

func factorText(factor *big.Rat) string {
	if factor.Cmp(big.NewRat(10, 1)) >= 0 {
		return factor.FloatString(0)
	}
	return strings.TrimSuffix(factor.FloatString(1), ".0")
}

// scaled returns a number of steps with some decimals.
func scaled(steps uint64, decimals uint8) *big.Rat {
	return new(big.Rat).SetFrac(new(big.Int).SetUint64(steps), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil))
}

// distance returns the greater of two positive values, divided by the other.
func distance(a, b *big.Rat) *big.Rat {
	if a.Cmp(b) < 0 {
		a, b = b, a
	}
	return new(big.Rat).Quo(a, b)
}

// nearest returns the one of some prices that differs from another by the smallest factor. All are above zero.
func nearest(prices []uint64, to uint64) uint64 {
	off := func(price uint64) *big.Rat { return distance(scaled(price, 0), scaled(to, 0)) }
	return slices.MinFunc(prices, func(x, y uint64) int { return cmp.Or(off(x).Cmp(off(y)), cmp.Compare(x, y)) })
}

// sizeOf returns how many of an old unit make a new one, unless they measure different things.
func sizeOf(next, old string) (size *big.Rat, isAlike bool) {
	power, isAlike := unit.Power(next, old)
	size, _ = new(big.Rat).SetString(fmt.Sprint("1e", power))
	return size, isAlike
}

func priceJump(before, after uint64) string { return jump(scaled(before, 0), scaled(after, 0)) }

// verbOf names the direction of a change by the result of a comparison of after with before.
func verbOf(order int) string {
	if order > 0 {
		return "Raise"
	}
	return "Lower"
}

// priceChange states a new price of a market's unit.
func (r *reviewer) priceChange(market, counted string, before, after uint64) brief.Change {
	per := " per " + quoted.Name(counted) + unit.Beside(unit.PerKWh(r.money(), after, counted))
	if counted == unit.KWh {
		per = " a " + counted
	}
	return brief.Change{
		Verb: verbOf(cmp.Compare(after, before)), Subject: "price of " + quoted.Name(market),
		Before: r.money().Number(strconv.FormatUint(before, 10)), After: r.money().Amount(strconv.FormatUint(after, 10)) + per,
	}
}
