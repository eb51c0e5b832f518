package intervals

import (
	"errors"
	"math/big"
)

var errOverflow = errors.New("the register would exceed 64 bits")

// register adds up the values of one meter exactly. sum is a whole number of units that are small enough for all
// values so far: 10^exponent kWh, or W x ms if the values are power. The register shows sum / denominator.
type register struct {
	sum, denominator           big.Int
	exponent                   int
	term, product, shown, rest big.Int // reused
	power                      bool
}

// newRegister returns a register that counts in units of 10^-decimals kWh.
func newRegister(power bool, decimals int) *register {
	r := &register{power: power, exponent: -decimals}
	r.denominator.SetInt64(1)
	if power {
		r.denominator.SetInt64(1_000 * 3_600_000) // W x ms are a kWh
	}
	return r
}

// count adds a value that stands for length milliseconds.
func (r *register) count(value Decimal, length int64) {
	if finer := r.exponent - int(value.exponent); finer > 0 {
		r.sum.Mul(&r.sum, powersOfTen[finer])
		r.denominator.Mul(&r.denominator, powersOfTen[finer])
		r.exponent -= finer
	}
	if coarser := int(value.exponent) - r.exponent; coarser > 0 {
		r.term.Mul(r.product.SetUint64(value.coefficient), powersOfTen[coarser])
	} else {
		r.term.SetUint64(value.coefficient)
	}
	if r.power {
		r.term.Mul(r.product.Set(&r.term), r.rest.SetInt64(length))
	}
	r.sum.Add(&r.sum, &r.term)
}

// add counts a value and returns the new register, rounded down. If the register would overflow, it stays unchanged.
func (r *register) add(value Decimal, length int64) (uint64, error) {
	r.count(value, length)
	if r.shown.QuoRem(&r.sum, &r.denominator, &r.rest); !r.shown.IsUint64() {
		r.sum.Sub(&r.sum, &r.term)
		return 0, errOverflow
	}
	return r.shown.Uint64(), nil
}
