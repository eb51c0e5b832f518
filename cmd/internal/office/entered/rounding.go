package entered

import (
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// longestCell is the length of the longest text that is read as a quantity. Floating point writes 1e-300 in full.
const longestCell = 400

// ExactQuantity reads a quantity of a sheet, such as "12.2375625 kWh", as steps of a meter with their fraction. It removes
// the noise of floating point. Add such values up, and round the sum once with [Rounding.Down].
func ExactQuantity(text, market string, decimals uint8) (*big.Rat, error) {
	digits, negative := strings.CutPrefix(text, "-")
	number, typed := SplitQuantity(digits)
	if len(text) > longestCell || !unit.IsNumber(number) {
		return nil, fmt.Errorf("%.64q: %w", text, errNumber)
	}
	n, err := sizeOf(typed, market)
	if err != nil {
		return nil, fmt.Errorf("%.64q: %w", text, err)
	}
	steps, _ := new(big.Rat).SetString(FromSheet.steps(number, n+int(decimals))) // it is a number
	if negative && steps.Sign() != 0 {
		return nil, fmt.Errorf("%.64q: %w", text, errNumber)
	}
	return steps, nil
}

// Rounding rounds the quantities of one sheet down to the steps of their meters, and adds up what that drops.
// The zero value is ready for use.
type Rounding struct {
	rounded uint64
	dropped map[string]*big.Rat // by the unit of the market, and in that unit
}

// exactDecimals of a step are enough to tell noise from a fraction.
const exactDecimals = 24

// Down returns the whole steps of an exact quantity as register units.
func (r *Rounding) Down(steps *big.Rat, market string, decimals uint8) (uint64, error) {
	if steps.Sign() < 0 {
		return 0, errors.New("it is below zero")
	}
	if !steps.IsInt() { // a sum has the noise of its rows
		steps, _ = new(big.Rat).SetString(table.WithoutNoise(steps.FloatString(exactDecimals), 0)) // it is a number
	}
	units, rest := new(big.Int).QuoRem(steps.Num(), steps.Denom(), new(big.Int))
	if !units.IsUint64() {
		return 0, fmt.Errorf("it does not fit 64 bits in units of 10^-%d", decimals)
	}
	if rest.Sign() != 0 {
		perUnit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
		r.drop(new(big.Rat).SetFrac(rest, perUnit.Mul(perUnit, steps.Denom())), market)
	}
	return units.Uint64(), nil
}

func (r *Rounding) drop(quantity *big.Rat, market string) {
	if r.dropped == nil {
		r.dropped = map[string]*big.Rat{}
	}
	if before := r.dropped[market]; before != nil {
		quantity.Add(quantity, before)
	}
	r.dropped[market] = quantity
	r.rounded++
}

// Note returns the one note for the whole sheet, or "" if nothing was rounded. noun names what has a quantity: "row".
func (r *Rounding) Note(noun string) string {
	if r.rounded == 0 {
		return ""
	}
	var sums []string
	for _, market := range slices.Sorted(maps.Keys(r.dropped)) {
		sums = append(sums, unit.ForPeople(firstDigits(r.dropped[market]), market))
	}
	return fmt.Sprintf("Rounded down to the decimals of the meter: %s, by %s in all.", phrase.Count(r.rounded, noun), phrase.List(sums, "and"))
}

// firstDigits writes a number above zero with at least four significant digits, if it has so many.
func firstDigits(n *big.Rat) string {
	const significant = 4
	zeros := len(new(big.Int).Quo(n.Denom(), n.Num()).String()) - 1
	return unit.Shift(n.FloatString(zeros+significant), 0)
}

// SumOfCells adds up quantities such as "12.5 kWh" for each unit, and leaves other cells out.
func SumOfCells(cells []string) string {
	const shownDecimals = 9
	sums := map[string]*big.Rat{}
	for _, cell := range cells {
		number, typed := SplitQuantity(cell)
		if len(cell) > longestCell || !unit.IsNumber(number) {
			continue
		}
		value, _ := new(big.Rat).SetString(number) // it is a number
		if before := sums[typed]; before != nil {
			value.Add(value, before)
		}
		sums[typed] = value
	}
	var texts []string
	for _, typed := range slices.Sorted(maps.Keys(sums)) {
		texts = append(texts, strings.TrimSpace(unit.Shift(sums[typed].FloatString(shownDecimals), 0)+" "+phrase.Escape(typed)))
	}
	if len(texts) == 0 {
		return "nothing"
	}
	return phrase.List(words.FirstOf(texts, words.ShownProblems), "and")
}
