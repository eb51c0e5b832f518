package portalcsv

import (
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

var errNumber = errors.New("not a number in the form of the others")

// isMissing reports whether a cell says that there is no value.
func isMissing(text string) bool {
	switch len(text) {
	case 0:
		return true
	case 1, 2, 3, 4, 5, 7, 11:
		return !cell.IsDigit(text[len(text)-1]) && slices.Contains(missingMarks, cell.Fold(text))
	}
	return false
}

var missingMarks = []string{
	"-", "--", "---", "n/a", "na", "n.a.", "nan", "null", "nil", "none", "(-)", "unknown", "unavailable",
	"k.a.", "n.v.", "#n/a", "#n/v", "#nv", "n/d", "n.d.", "s/d", "brak", "no data", "--,--", "--.--", "fehlt", "missing", "keine daten",
}

// splitNumeral separates a number from its unit or currency.
func splitNumeral(text string) (cell.Numeral, bool) {
	if n, is := plainNumeral(text); is {
		return n, true
	}
	n, ok := cell.Number(text)
	if !ok || len(text) > maxNumeral {
		return n, false
	}
	n.Before, n.After = cell.Fold(n.Before), cell.Fold(n.After)
	if n.Before != "" && (n.After != "" || unitOf(n.Before).reason != money) { // such as the tariff F1
		return n, false
	}
	if n.After != "" && unitOf(n.After).kind == noUnit {
		return n, false
	}
	_, asPoint := n.Plain('.')
	_, asComma := n.Plain(',')
	return n, asPoint || asComma
}

// affixOf returns the text beside a number, such as kwh or €.
func affixOf(n cell.Numeral) string { return n.Before + n.After }

// maxNumeral is more than any number with its unit needs.
const maxNumeral = 64

// plainNumeral quickly recognizes the most usual numbers: a minus, digits and one mark.
func plainNumeral(text string) (n cell.Numeral, ok bool) {
	if text != "" && text[0] == '-' {
		n.Sign, text = "-", text[1:]
	}
	marks := 0
	for i := range len(text) {
		if c := text[i]; c == '.' || c == ',' {
			marks++
		} else if !cell.IsDigit(c) {
			return n, false
		}
	}
	n.Digits = text
	return n, marks <= 1 && len(text) > marks
}

// valueOf returns the exact number, given the decimal mark of the file.
func valueOf(n cell.Numeral, mark intervals.DecimalMark) (intervals.Decimal, error) {
	text, ok := n.Digits, true
	if mark == intervals.DecimalComma {
		text, ok = n.Plain(',')
	} else if !isPlain(text) {
		text, ok = n.Plain('.')
	}
	if !ok {
		return intervals.Decimal{}, errNumber
	}
	if n.Exponent != "" {
		text += "e" + n.Exponent
	}
	return intervals.ParseDecimal(n.Sign + text)
}

// isPlain reports whether digits have no separator but one point. It spares most cells a copy.
func isPlain(digits string) bool {
	hasPoint := false
	for i := range len(digits) {
		if cell.IsDigit(digits[i]) {
			continue
		}
		if digits[i] != '.' || hasPoint || i == 0 || i == len(digits)-1 {
			return false
		}
		hasPoint = true
	}
	return digits != ""
}
