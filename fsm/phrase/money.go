package phrase

import (
	"fmt"
	"strings"
)

// Money says how people write amounts of an asset. The zero value writes minor units and says so.
type Money struct {
	Symbol   string // behind the amount, such as EUR
	Decimals uint8  // digits behind the point
	Unproven bool   // only one node vouches for Decimals: Amount also writes the minor units
}

// Amount writes minor units with the symbol: 150000 is "1,500.00 EUR".
func (m Money) Amount(minor string) string {
	switch text := m.Number(minor) + " " + m.Symbol; {
	case m.Symbol == "":
		return Group(minor) + " minor units"
	case m.Unproven && m.Decimals == 0:
		return text + " (minor units)"
	case m.Unproven:
		return text + " (" + Group(minor) + " minor units)"
	default:
		return text
	}
}

// Number writes minor units without the symbol, for tables.
func (m Money) Number(minor string) string {
	sign, digits := "", minor
	if strings.HasPrefix(minor, "-") {
		sign, digits = "-", minor[1:]
	}
	if m.Decimals == 0 {
		return sign + Group(digits)
	}
	if short := int(m.Decimals) + 1 - len(digits); short > 0 {
		digits = strings.Repeat("0", short) + digits
	}
	point := len(digits) - int(m.Decimals)
	return sign + Group(digits[:point]) + "." + digits[point:]
}

// Plain is Number without commas: Parse, spreadsheets and other programs read it.
func (m Money) Plain(minor string) string { return strings.ReplaceAll(m.Number(minor), ",", "") }

// Parse returns the minor units of an amount that a person typed, such as 12.5 or 12.50. It refuses
// commas, since "1,500" is one thing in Dublin and another in Berlin.
func (m Money) Parse(text string) (minor string, err error) {
	whole, part, _ := strings.Cut(text, ".")
	part = strings.TrimRight(part, "0")
	digits := strings.TrimLeft(whole+part+strings.Repeat("0", max(int(m.Decimals)-len(part), 0)), "0")
	example := m.Plain("1250" + strings.Repeat("0", int(m.Decimals)))
	switch {
	case whole == "" || strings.Trim(whole+part, "0123456789") != "" || strings.HasSuffix(text, "."):
		return "", fmt.Errorf("want an amount in digits without commas, such as %s", example)
	case len(part) > int(m.Decimals):
		return "", fmt.Errorf("%s has more than %s", text, Count(uint64(m.Decimals), "decimal place"))
	case digits == "":
		return "", fmt.Errorf("want an amount above zero, such as %s", example)
	}
	return digits, nil
}
