// Package unit converts between the sizes of a market's unit, such as kWh and MWh, and writes
// quantities and prices. All arithmetic is exact.
package unit

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// KWh is the size in which people think of energy.
const KWh = "kWh"

// energy matches the sizes of a watt-hour whose letter case leaves no doubt. A small m means milli.
var energy = regexp.MustCompile(`^([kKMgGtT]?)[wW][hH]$`)

var (
	// typedNumber matches a number that people type, and the unit after it.
	typedNumber = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)\s*([\pL\p{Sc}/].*)?$`)

	plainUnit = regexp.MustCompile(`^([kMGTP] )?[A-Za-z][A-Za-z0-9/_-]*$`)

	hourly = regexp.MustCompile(`(?i)\s*(/|\bper\b)\s*(h|hour)$`)
	watts  = regexp.MustCompile(`^(.?[wW])[pP]?$|^(.?B)$`) // and bytes: an hour of them is a Wh or a Bh
)

// IsNumber reports whether a text is digits with at most one point, which a unit may follow.
func IsNumber(text string) bool { return typedNumber.MatchString(text) }

// Split separates a number from the unit after it, if there is one.
func Split(text string) (number, typed string) {
	if m := typedNumber.FindStringSubmatch(text); m != nil {
		return m[1], strings.TrimSpace(m[2])
	}
	return text, ""
}

// InAnHour returns the unit that a rate adds in an hour: kWh for kW, kWp and kWh/h. Other units stay as they are.
func InAnHour(rate string) string {
	return hourly.ReplaceAllString(watts.ReplaceAllString(rate, "${1}${2}h"), "")
}

// spelled returns the usual spelling of a unit of energy, and any other unit unchanged.
func spelled(unit string) string {
	if unit == "Wh" || unit == "kWh" || unit == "MWh" { // A sheet asks this for each row.
		return unit
	}
	if m := energy.FindStringSubmatch(unit); m != nil {
		return strings.Replace(strings.ToUpper(m[1]), "K", "k", 1) + "Wh"
	}
	return unit
}

// Power returns n if a unit is 10^n times the unit of a market: 3 for MWh in a market of kWh.
func Power(unit, market string) (n int, ok bool) {
	if market == "mwh" { // an admin chose this name, and nobody trades milliwatt-hours
		market = "MWh"
	}
	unit, market = spelled(unit), spelled(market)
	if unit == market || unit == strings.ToLower(market) && (market == "MWh" || market[0] != 'M') {
		return 0, true
	}
	if strings.HasSuffix(unit, "2") || strings.HasSuffix(unit, "3") {
		return 0, false // a km3 is 10^9 m3
	}
	for _, p := range phrase.Prefixes {
		for _, q := range phrase.Prefixes {
			base, hasP := strings.CutPrefix(unit, p.Letter)
			same, hasQ := strings.CutPrefix(market, q.Letter)
			if hasP && hasQ && base != "" && strings.TrimSpace(base) == strings.TrimSpace(same) {
				return p.Power - q.Power, true
			}
		}
	}
	return 0, false
}

// Shift multiplies a number of digits with at most one point by 10^n. The result has no zeros at the end of its decimals.
func Shift(number string, n int) string {
	whole, part, _ := strings.Cut(number, ".")
	zeros := strings.Repeat("0", max(n, -n))
	digits, point := zeros+whole+part+zeros, len(zeros)+len(whole)+n
	whole, part = strings.TrimLeft(digits[:point], "0"), strings.TrimRight(digits[point:], "0")
	if whole == "" {
		whole = "0"
	}
	return strings.TrimSuffix(whole+"."+part, ".")
}

// Plain writes register units as a number of the market's unit that can be typed again: 1500 with 3 decimals is 1.5.
func Plain(n uint64, decimals uint8) string { return Shift(strconv.FormatUint(n, 10), -int(decimals)) }

// InKWh writes a number of a market's unit in kWh, such as "1,250.5 kWh" for 1.2505 MWh. It returns "" unless the
// unit is a larger size of energy. The number may have commas.
func InKWh(number, market string) string {
	n, ok := Power(KWh, market)
	if !ok || n >= 0 {
		return ""
	}
	return grouped(Shift(strings.ReplaceAll(number, ",", ""), -n)) + " " + KWh
}

// Connection is the unit of a house that was connected.
const Connection = "connection"

// ForPeople writes a number of a market's unit in the size in which people think of it, such as "1,250.5 kWh".
// An empty one stays empty.
func ForPeople(number, market string) string {
	if number == "" {
		return ""
	}
	digits, negative := strings.CutPrefix(number, "-")
	text := cmp.Or(InKWh(digits, market), grouped(digits)+" "+phrase.Escape(market))
	if market == Connection && digits != "1" {
		text += "s"
	}
	if negative {
		return "-" + text
	}
	return text
}

func grouped(number string) string {
	whole, part, _ := strings.Cut(number, ".")
	return strings.TrimSuffix(phrase.Group(whole)+"."+part, ".")
}

// Quantity writes register units exactly, as [ForPeople] does: "12.5 kWh", or "19 connections". The unit is "" if it is unknown.
func Quantity(n uint64, decimals uint8, market string) string {
	number := Plain(n, decimals)
	if market == "" && number == "1" {
		return "1 unit"
	}
	return ForPeople(number, Name(cmp.Or(market, "units")))
}

// Name writes the unit of a market. It quotes one that could pass for a part of the number or of the sentence.
func Name(market string) string {
	if plainUnit.MatchString(market) {
		return market
	}
	return quoted.Text(market)
}

// Fixed writes register units with all decimal places, for counters and for released results that scripts read:
// "12.500 kWh", or "0.012500 MWh (12.5 kWh)". Reviews use [Quantity].
func Fixed(n uint64, decimals uint8, market string) string {
	if market == "" {
		market = "units"
	}
	return phrase.Decimal(n, decimals) + " " + phrase.Escape(market) + Beside(InKWh(Plain(n, decimals), market))
}

// Cell writes register units in a table: as a bare number, unless people think in another size of the unit.
func Cell(n uint64, decimals uint8, market string) string {
	if InKWh("0", market) == "" {
		return phrase.Decimal(n, decimals)
	}
	return Fixed(n, decimals, market)
}

// PerKWh writes the price of a market's unit for a kWh, such as "0.0812 EUR per kWh" for 8120 minor units. It returns ""
// unless the unit is a larger size of energy.
func PerKWh(money phrase.Money, minor uint64, market string) string {
	n, ok := Power(KWh, market)
	if !ok || n >= 0 {
		return ""
	}
	if money.Symbol == "" {
		money = phrase.Money{Symbol: "minor units"}
	}
	whole, part, _ := strings.Cut(Shift(strconv.FormatUint(minor, 10), n-int(money.Decimals)), ".")
	part += strings.Repeat("0", max(0, int(money.Decimals)-len(part)))
	return grouped(whole+"."+part) + " " + money.Symbol + " per " + KWh
}

// Price writes the price of a market's unit: "0.25 EUR per kWh", or "81.20 EUR per MWh (0.0812 EUR per kWh)".
func Price(money phrase.Money, minor uint64, market string) string {
	return money.Amount(strconv.FormatUint(minor, 10)) + " per " + phrase.Escape(market) + Beside(PerKWh(money, minor, market))
}

// Beside returns a text in brackets after a space, or "" for none.
func Beside(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}
