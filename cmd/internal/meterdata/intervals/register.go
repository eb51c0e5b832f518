package intervals

import (
	"errors"
	"math/big"
)

var errOverflow = errors.New("the register would exceed 64 bits")

// register adds up the values of one meter exactly. sum is a whole number of very small
// units, chosen so that it can hold every possible value: 10^-minExponent of them are a
// kWh, or a W x ms if the values are power. The register shows sum x factor / denominator.
type register struct {
	sum, factor, denominator big.Int
	term, quotient           big.Int // reused by add
	power                    bool
}

// newRegister returns a register that counts in units of 10^-decimals kWh.
func newRegister(power bool, decimals int) *register {
	r := &register{power: power}
	r.factor.Set(powerOfTen(max(0, decimals)))
	r.denominator.Mul(powerOfTen(-minExponent), powerOfTen(max(0, -decimals)))
	if power {
		// W x ms / (1,000 W x 3,600,000 ms) is a kWh.
		r.denominator.Mul(&r.denominator, big.NewInt(1_000*3_600_000))
	}
	return r
}

// add adds a value that stands for length milliseconds and returns the new register, rounded
// down. If the register would overflow, it stays unchanged.
func (r *register) add(value Decimal, length int64) (uint64, error) {
	before := new(big.Int).Set(&r.sum)
	value.scaled(&r.term)
	if r.power {
		r.term.Mul(&r.term, big.NewInt(length))
	}
	r.sum.Add(&r.sum, &r.term)
	r.term.Mul(&r.sum, &r.factor)
	r.quotient.Quo(&r.term, &r.denominator)
	if !r.quotient.IsUint64() {
		r.sum.Set(before)
		return 0, errOverflow
	}
	return r.quotient.Uint64(), nil
}
