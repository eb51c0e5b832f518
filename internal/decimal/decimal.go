// Package decimal reads the whole numbers that programs write as text: the amounts of the API, in minor units,
// and the facts of outcomes and receipts. No function turns a malformed text into zero.
//
// Amounts that people type, and those of bank files, have readers of their own.
package decimal

import (
	"fmt"
	"math/big"
	"strings"

	"lukechampine.com/uint128"
)

// maxDigits bounds the work for a text. A sum of amounts below 2^128 is far shorter.
const maxDigits = 80

// Int reads digits, which may follow a minus.
func Int(text string) (*big.Int, error) {
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || len(digits) > maxDigits || strings.Trim(digits, "0123456789") != "" {
		return nil, fmt.Errorf("%+.40q is not a whole number", text)
	}
	n, _ := new(big.Int).SetString(text, 10) // it accepts all digits
	return n, nil
}

// Amount reads a number from 0 to 2^128-1.
func Amount(text string) (uint128.Uint128, error) {
	n, err := Int(text)
	if err != nil {
		return uint128.Zero, err
	}
	if n.Sign() < 0 || n.BitLen() > 128 {
		return uint128.Zero, fmt.Errorf("%s is not between 0 and 2^128-1", text)
	}
	return uint128.FromBig(n), nil
}

// Sum adds numbers. An empty text counts as zero, since the API leaves out some amounts that are zero.
func Sum(texts ...string) (*big.Int, error) {
	sum := new(big.Int)
	for _, text := range texts {
		if text == "" {
			continue
		}
		n, err := Int(text)
		if err != nil {
			return nil, err
		}
		sum.Add(sum, n)
	}
	return sum, nil
}

// Check returns the error that [Sum] has for some texts. Call it where an answer arrives, if the code that
// uses its amounts cannot return an error.
func Check(texts ...string) error {
	_, err := Sum(texts...)
	return err
}

// MustSum is [Sum] for texts that this program has written or [Check] has accepted. It panics for others.
func MustSum(texts ...string) *big.Int {
	sum, err := Sum(texts...)
	if err != nil {
		panic("decimal: " + err.Error())
	}
	return sum
}
