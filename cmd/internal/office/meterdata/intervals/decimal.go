package intervals

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
)

const (
	// maxDigits is the number of digits that always fit 64 bits. A float printed in full
	// has 17.
	maxDigits = 19

	// minExponent and maxExponent bound the exponent of a value. Otherwise a short text such
	// as 1e999999999 would need a gigabyte of digits.
	minExponent = -40
	maxExponent = 20
)

var (
	errEmpty    = errors.New("empty value")
	errNotExact = errors.New("not a decimal number")
	errNegative = errors.New("negative value: a register cannot run backwards")
	errRange    = errors.New("too many digits or too large an exponent")
)

// Decimal is the exact number coefficient x 10^exponent, or the same below zero.
type Decimal struct {
	coefficient uint64
	exponent    int8
	negative    bool
}

// ParseDecimal parses digits with an optional point and an optional exponent, such as 0.5,
// 12, .5, 1e-07 or -1.66E-06. It returns the exact value or an error, and never rounds.
func ParseDecimal(text string) (Decimal, error) {
	if d, is := parsePlain(text); is {
		return d, nil
	}
	text = strings.Trim(text, " \t")
	if text == "" {
		return Decimal{}, errEmpty
	}
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text, _ = strings.CutPrefix(text, "+")
	}
	mantissa, exponent := text, 0
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		var err error
		if exponent, err = parseExponent(text[at+1:]); err != nil {
			return Decimal{}, err
		}
		mantissa = text[:at]
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if whole+fraction == "" || strings.Trim(whole+fraction, "0123456789") != "" {
		return Decimal{}, errNotExact
	}
	digits := strings.TrimLeft(whole+fraction, "0")
	exponent -= len(fraction)
	if kept := strings.TrimRight(digits, "0"); len(kept) < len(digits) {
		exponent += len(digits) - len(kept)
		digits = kept
	}
	switch {
	case digits == "":
		return Decimal{}, nil // Zero has one form for all signs and exponents.
	case len(digits) > maxDigits || exponent < minExponent || exponent > maxExponent:
		return Decimal{}, errRange
	}
	coefficient, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return Decimal{}, errNotExact
	}
	return Decimal{coefficient: coefficient, exponent: int8(exponent), negative: negative}, nil
}

// parsePlain quickly parses a short number that has only digits and a point.
func parsePlain(text string) (d Decimal, ok bool) {
	point := false
	for i := range len(text) {
		switch c := text[i]; {
		case c >= '0' && c <= '9' && i < maxDigits:
			d.coefficient, ok = d.coefficient*10+uint64(c-'0'), true
			if point {
				d.exponent--
			}
		case c == '.' && !point:
			point = true
		default:
			return d, false
		}
	}
	return d.trimmed(), ok
}

// trimmed returns the one form of a number, without zeros at the end of its coefficient.
func (d Decimal) trimmed() Decimal {
	if d.coefficient == 0 {
		return Decimal{}
	}
	for d.coefficient%10 == 0 {
		d.coefficient /= 10
		d.exponent++
	}
	return d
}

func parseExponent(text string) (int, error) {
	digits := strings.TrimLeft(text, "+-")
	if len(text)-len(digits) > 1 || digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, errNotExact
	}
	exponent, err := strconv.Atoi(text)
	if err != nil || exponent < -maxWrittenExponent || exponent > maxWrittenExponent {
		return 0, errRange
	}
	return exponent, nil
}

// maxWrittenExponent bounds the exponent in a text. The zeros of the mantissa can offset a
// large exponent, but not one above this bound, because a line is too short for them.
const maxWrittenExponent = 2 * MaxLineBytes

// TimesTenTo returns the number times 10^power.
func (d Decimal) TimesTenTo(power int) (Decimal, error) {
	exponent := int(d.exponent) + power
	switch {
	case d.coefficient == 0:
		return d, nil
	case exponent < minExponent || exponent > maxExponent:
		return d, errRange
	}
	d.exponent = int8(exponent)
	return d, nil
}

// String writes the number without an exponent, with all its digits.
func (d Decimal) String() string {
	text := strconv.FormatUint(d.coefficient, 10)
	if places := -int(d.exponent); d.exponent < 0 {
		if len(text) <= places {
			text = strings.Repeat("0", places-len(text)+1) + text
		}
		text = text[:len(text)-places] + "." + text[len(text)-places:]
	} else if d.coefficient > 0 {
		text += strings.Repeat("0", int(d.exponent))
	}
	if d.negative {
		text = "-" + text
	}
	return text
}

// WithUnit writes energy in kWh, or power in W.
func (d Decimal) WithUnit(power bool) string {
	if power {
		return d.String() + " W"
	}
	return d.String() + " kWh"
}

// Sign returns -1, 0 or 1.
func (d Decimal) Sign() int {
	switch {
	case d.coefficient == 0:
		return 0
	case d.negative:
		return -1
	}
	return 1
}

// Abs returns the number without its sign.
func (d Decimal) Abs() Decimal {
	d.negative = false
	return d
}

// Minus returns the exact difference, or an error if it has too many digits.
func (d Decimal) Minus(other Decimal) (Decimal, error) {
	var a, b big.Int
	low := min(d.exponent, other.exponent)
	a.SetUint64(d.coefficient)
	a.Mul(&a, powersOfTen[int(d.exponent)-int(low)])
	b.SetUint64(other.coefficient)
	b.Mul(&b, powersOfTen[int(other.exponent)-int(low)])
	if d.negative {
		a.Neg(&a)
	}
	if other.negative {
		b.Neg(&b)
	}
	a.Sub(&a, &b)
	return ParseDecimal(a.String() + "e" + strconv.Itoa(int(low)))
}

// FromMicros returns a number of millionths.
func FromMicros(micros int64) Decimal {
	return Decimal{coefficient: uint64(max(micros, -micros)), exponent: -6, negative: micros < 0}.trimmed()
}

// Micros returns the number in millionths, cut to a whole number and to the range of int64.
// It is for comparisons of magnitude.
func (d Decimal) Micros() int64 {
	const decimals = 6
	size := d.coefficient
	power := int(d.exponent) + decimals
	for ; power < 0 && size > 0; power++ {
		size /= 10
	}
	for ; power > 0 && size > 0 && size <= math.MaxInt64/10; power-- {
		size *= 10
	}
	if power > 0 && size > 0 || size > math.MaxInt64 {
		size = math.MaxInt64
	}
	if d.negative {
		return -int64(size)
	}
	return int64(size)
}

// powersOfTen holds 10^0 to 10^(maxExponent-minExponent). They are read-only.
var powersOfTen = func() []*big.Int {
	powers := make([]*big.Int, maxExponent-minExponent+1)
	for i := range powers {
		powers[i] = new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(i)), nil)
	}
	return powers
}()
