package portalcsv

import (
	"errors"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

var errNumber = errors.New("not a number in the form of the others")

// numeral is a number as a cell has it. affix is the text before or after it, such as kwh or €.
type numeral struct {
	digits string // with its sign, separators and exponent
	affix  string
}

// isMissing reports whether a cell says that there is no value.
func isMissing(cell string) bool {
	switch len(cell) {
	case 0:
		return true
	case 1, 2, 3, 4, 5, 7, 11:
		return (cell[len(cell)-1] < '0' || cell[len(cell)-1] > '9') && slices.Contains(missingMarks, fold(cell))
	}
	return false
}

var missingMarks = []string{
	"-", "--", "---", "n/a", "na", "n.a.", "nan", "null", "nil", "none", "(-)", "unknown", "unavailable",
	"k.a.", "n.v.", "#n/a", "#n/v", "#nv", "n/d", "n.d.", "s/d", "brak", "no data", "--,--", "--.--", "fehlt", "missing", "keine daten",
}

// splitNumeral separates a number from its unit.
func splitNumeral(cell string) (numeral, bool) {
	if n, is := plainNumeral(cell); is {
		return n, true
	}
	text := fold(strings.TrimSpace(cell))
	first := strings.IndexAny(text, "0123456789")
	if first < 0 || len(text) > maxNumeral || isRegisterNumber(text) {
		return numeral{}, false
	}
	for first > 0 && strings.IndexByte("+-.,", text[first-1]) >= 0 {
		first--
	}
	end := first
	for end < len(text) && isNumeric(text, end) {
		end++
	}
	n := numeral{digits: strings.TrimRight(text[first:end], " '")}
	before, after := strings.TrimSpace(text[:first]), strings.TrimSpace(text[end:])
	// A sign may stand before the currency.
	if sign, rest, _ := strings.Cut(before, " "); rest == "" && len(sign) > 1 && sign[0] == '-' {
		before, n.digits = before[1:], "-"+n.digits
	}
	// Accountants write -1 as (1) or 1-.
	if before == "(" && after == ")" || before == "" && after == "-" {
		before, after, n.digits = "", "", "-"+n.digits
	}
	if before != "" && after != "" || strings.ContainsAny(before+after, "0123456789") && !slices.Contains(unitsWithDigits, after) {
		return numeral{}, false
	}
	if before != "" && unitOf(before).reason != money {
		return numeral{}, false // such as the tariff F1
	}
	n.affix = before + after
	if n.affix != "" && unitOf(n.affix).kind == noUnit {
		return n, false
	}
	_, asPoint := n.parse(intervals.DecimalPoint)
	_, asComma := n.parse(intervals.DecimalComma)
	return n, !errors.Is(asPoint, errNumber) || !errors.Is(asComma, errNumber)
}

// isRegisterNumber reports whether a text is a number such as 1.8.0. The last digits after two points
// would be three if they were thousands.
func isRegisterNumber(text string) bool {
	last := strings.LastIndexByte(text, '.')
	return last >= 0 && len(text)-last <= 3 && strings.IndexByte(text, '.') < last
}

// maxNumeral is more than any number with its unit needs.
const maxNumeral = 64

var unitsWithDigits = []string{"m3", "ft3"}

// plainNumeral recognizes the most usual numbers quickly.
func plainNumeral(cell string) (numeral, bool) {
	return numeral{digits: cell}, hasDigitsOnly(cell, '.') || hasDigitsOnly(cell, ',') && len(cell) <= maxNumeral
}

func isDigits(text string) bool { return hasDigitsOnly(text, '0') && text[0] != '-' }

// hasDigitsOnly reports whether a cell has only digits, one decimal mark and a sign.
func hasDigitsOnly(cell string, mark byte) bool {
	digits, points := 0, 0
	for i := range len(cell) {
		switch c := cell[i]; {
		case c >= '0' && c <= '9':
			digits++
		case c == mark:
			points++
		case c != '-' || i > 0:
			return false
		}
	}
	return digits > 0 && points <= 1
}

// isNumeric reports whether a character continues a number: digits, separators and exponents.
func isNumeric(text string, at int) bool {
	switch c := text[at]; {
	case c >= '0' && c <= '9', c == '.', c == ',':
		return true
	case c == ' ' || c == '\'':
		return at+1 < len(text) && text[at+1] >= '0' && text[at+1] <= '9'
	case c == '-' || c == '+':
		return at == 0 || text[at-1] == 'e' || text[at-1] < '0' || text[at-1] > '9'
	case c == 'e':
		rest := strings.TrimLeft(text[at+1:], "+-")
		return at > 0 && rest != "" && rest[0] >= '0' && rest[0] <= '9'
	}
	return false
}

// parse returns the exact number, given the decimal mark of the file. The other mark, spaces
// and apostrophes may separate thousands, but only in groups of three digits.
func (n numeral) parse(mark intervals.DecimalMark) (intervals.Decimal, error) {
	text := n.digits
	if whole, fraction, is := strings.Cut(text, ","); is && isDigits(whole) && isDigits(fraction) {
		if mark == intervals.DecimalComma {
			return intervals.ParseDecimal(whole + "." + fraction)
		} else if whole == "0" || len(fraction) != 3 {
			return intervals.Decimal{}, errNumber
		}
	}
	if mark != intervals.DecimalComma && (hasDigitsOnly(text, '.') || !strings.ContainsAny(text, ", '")) {
		return intervals.ParseDecimal(text)
	}
	decimal, thousands := ".", ","
	if mark == intervals.DecimalComma {
		decimal, thousands = ",", "."
	}
	whole, fraction, hasFraction := strings.Cut(text, decimal)
	groups := strings.FieldsFunc(whole, func(r rune) bool { return strings.ContainsRune(thousands+" '", r) })
	if strings.ContainsAny(fraction, ",. '") {
		return intervals.Decimal{}, errNumber
	}
	for i, group := range groups {
		first := strings.TrimLeft(group, "+-")
		if i > 0 && len(group) != 3 || i == 0 && len(groups) > 1 && (len(first) > 3 || first == "0" && !hasFraction) {
			return intervals.Decimal{}, errNumber
		}
	}
	text = strings.Join(groups, "")
	if hasFraction {
		text += "." + fraction
	}
	return intervals.ParseDecimal(text)
}
