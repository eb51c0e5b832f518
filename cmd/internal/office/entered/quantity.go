// Package entered parses the quantities, prices and dates that people type into flags and sheets.
package entered

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

var (
	// divisor matches the end of a price or a rate, such as "/kWh" or "per hour".
	divisor = lazyregexp.New(`(?i)\s*(?:/|\bper\b)\s*(.*)$`)

	errNumber = errors.New("want digits with at most one decimal point, like 1234.5")
)

// SplitQuantity separates a number from the unit after it, if there is one.
func SplitQuantity(text string) (number, typed string) { return unit.Split(text) }

// NamesDivisor reports whether a price says which quantity it is for, as "0.12 EUR/kWh" does.
func NamesDivisor(price string) bool { return divisor.MatchString(price) }

// sizeOf returns n if a typed unit is 10^n times the unit of a market. No unit means that of the market.
func sizeOf(typed, market string) (int, error) {
	n, ok := unit.Power(cmp.Or(typed, market), market)
	switch {
	case ok:
		return n, nil
	case market == "":
		return 0, errors.New("the unit of the market is unknown without a node: pass --api and a key that may read, or a bare number of the market's unit")
	case strings.HasPrefix(strings.ToLower(typed), "mw") && typed[0] == 'm':
		return 0, fmt.Errorf("the market counts %s, not %s: a small m means milli, so write MWh or MW for mega", quoted.Name(market), quoted.Name(typed))
	}
	return 0, fmt.Errorf("the market counts %s, not %s", quoted.Name(market), quoted.Name(typed))
}

// Origin says whether a number may have the noise of floating point.
type Origin bool

// A flag is exact. A sheet may have calculated its cells.
const (
	FromFlag  Origin = false
	FromSheet Origin = true
)

// steps multiplies a number by 10^n, so that it counts the smallest steps of its reader.
func (o Origin) steps(number string, n int) string {
	if o == FromSheet {
		return table.WithoutNoise(unit.Shift(number, n), 0)
	}
	return unit.Shift(number, n)
}

// ParseQuantity reads a quantity such as "12.5kWh" as register units of a meter. market is the unit of its
// market, which a bare number has too. It refuses a value that the register cannot hold exactly.
func ParseQuantity(text, market string, decimals uint8) (uint64, error) {
	return FromFlag.Quantity(text, market, decimals)
}

// Quantity is [ParseQuantity] for a number of this origin.
func (o Origin) Quantity(text, market string, decimals uint8) (uint64, error) {
	number, typed := SplitQuantity(text)
	return o.registerUnits(text, number, typed, market, decimals)
}

// Capacity is like [Origin.Quantity] for the most that a meter counts in an hour: "5kW", "5 kWp" and "5 kWh/h" are the same.
func (o Origin) Capacity(text, market string, decimals uint8) (uint64, error) {
	number, typed := SplitQuantity(text)
	if _, err := sizeOf(typed, market); err != nil {
		typed = unit.InAnHour(typed)
	}
	return o.registerUnits(text, number, typed, market, decimals)
}

func (o Origin) registerUnits(text, number, typed, market string, decimals uint8) (uint64, error) {
	n, err := sizeOf(typed, market)
	if !unit.IsNumber(number) {
		err = errNumber
	}
	if err != nil {
		return 0, fmt.Errorf("%.64q: %w", text, err)
	}
	steps := o.steps(number, n+int(decimals))
	if strings.Contains(steps, ".") {
		return 0, fmt.Errorf("%.64q has more than the %d decimals of its meter, which counts steps of %s", text, decimals, unit.Quantity(1, decimals, market))
	}
	units, err := strconv.ParseUint(steps, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.64q does not fit 64 bits in units of 10^-%d", text, decimals)
	}
	return units, nil
}

// ParsePrice reads a price such as "0.0812/kWh" or "81.20 EUR per MWh" as minor units for one unit of a market, which
// a bare number is for too. Zero is a price. It refuses one that the market cannot hold exactly, or that may have thousands.
func ParsePrice(text string, money phrase.Money, market string) (uint64, error) {
	return FromFlag.Price(text, money, market)
}

// Price is [ParsePrice] for a number of this origin.
func (o Origin) Price(text string, money phrase.Money, market string) (uint64, error) {
	number, rest := SplitQuantity(text)
	var typed string
	if m := divisor.FindStringSubmatch(rest); m != nil && m[1] != "" {
		rest, typed = strings.TrimSuffix(rest, m[0]), m[1]
	}
	if !unit.IsNumber(number) || rest != "" && !strings.EqualFold(rest, money.Symbol) {
		return 0, fmt.Errorf("%.64q: want an amount in digits without commas, of %s, such as %s or %[3]s/%s", text,
			cmp.Or(money.Symbol, "minor units"), money.Plain("25"), phrase.Escape(cmp.Or(market, unit.KWh)))
	}
	n, err := sizeOf(typed, market)
	if err != nil {
		return 0, fmt.Errorf("%.64q: %w", text, err)
	}
	minor := o.steps(number, int(money.Decimals)-n)
	if strings.Contains(minor, ".") {
		return 0, newFinePriceError(text, minor, money, market)
	}
	price, err := strconv.ParseUint(minor, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.64q: this is too much for a market", text)
	}
	return price, words.CheckThousands(number, money)
}

// FinePriceError refuses a price that has a fraction of a minor unit. Its text is for a running cluster.
type FinePriceError struct {
	Cause string
	// Unit is a larger unit of energy that holds the price exactly, as Price. Both are "" if there is none.
	Unit, Price string
}

func newFinePriceError(text, minor string, money phrase.Money, market string) *FinePriceError {
	e := &FinePriceError{Cause: fmt.Sprintf("%s has more than %s as a price for one %s", phrase.Escape(text),
		phrase.Count(uint64(money.Decimals), "decimal place"), quoted.Name(cmp.Or(market, "unit")))}
	for _, larger := range []string{"MWh", "GWh"} {
		if n, ok := unit.Power(larger, market); ok && !strings.Contains(unit.Shift(minor, n), ".") {
			e.Unit, e.Price = larger, money.Plain(unit.Shift(minor, n))
			break
		}
	}
	return e
}

func (e *FinePriceError) Error() string {
	if e.Unit == "" {
		return e.Cause + ": round it, or add a market with a larger unit"
	}
	return e.Cause + fmt.Sprintf(". A market in %[1]s holds it as %[2]s. If tallyvault market list shows none, add one:\n"+
		"  tallyvault market set --market %[3]s --noun meter --unit %[1]s --unit-price %[2]s --post\n"+
		"  tallyvault oracle weight --market %[3]s --oracle ORACLE --weight 1 --post\n"+
		"Register the meters in that market, or move them:\n  tallyvault meter move --meter METER --to-market MARKET --post",
		e.Unit, e.Price, strings.ToLower(e.Unit))
}

// SettleQuantities rewrites a column of quantities or prices as people type them, such as "1234.5 kWh". A cell without a
// unit gets that of the title, as in "Price (EUR/kWh)".
func SettleQuantities(list table.List, column int) error {
	title := strings.TrimPrefix(list.Remarks[column], "in ")
	units := make([]string, len(list.Rows))
	for i, r := range list.Rows {
		var isNumber bool
		r.Cells[column], units[i], isNumber = table.SplitUnit(cell.Western(r.Cells[column]))
		switch {
		case !isNumber:
		case strings.HasPrefix(title, units[i]):
			units[i] = title
		case !divisor.MatchString(units[i]):
			units[i] += " " + divisor.FindString(title)
		}
	}
	err := list.SettleNumbers(column)
	for i, r := range list.Rows {
		if words.MayHaveThousands(r.Cells[column]) { // the sheet has shown that these are decimals
			r.Cells[column] += "0"
		}
		r.Cells[column] = strings.TrimSpace(r.Cells[column] + " " + units[i])
	}
	return err
}

// NameIn returns the name of a principal or a market in a cell, which may have capitals. Any other text stays as it is.
func NameIn(text string) string {
	if name := strings.ToLower(cell.Western(text)); oracle.ValidID(name) {
		return name
	}
	return text
}
