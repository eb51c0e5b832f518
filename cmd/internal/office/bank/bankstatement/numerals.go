package bankstatement

import (
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	// beforeAmount and afterAmount match the texts beside an amount without spaces, in upper case: a currency, and a sign in letters.
	beforeAmount = lazyregexp.New(`^([A-Z]{3}|\p{Sc}|)$`)
	afterAmount  = lazyregexp.New(`^([A-Z]{3}|\p{Sc}|)(DR\.?|CR\.?|DB|D|C|S|H|)$`)
)

// arabicPoint is never anything but a decimal mark.
const arabicPoint = '٫'

// numeral is an amount as a table has it.
type numeral struct {
	cell.Numeral      // its sign may be in letters, and its other texts are currencies
	mark         byte // before the fraction, if the cell shows that
	open         byte // the mark of an amount such as 750.250, which may have a fraction or thousands
	typed        bool // it is a text among the numbers of a workbook
}

func splitAmount(text string) (n numeral, ok bool) {
	isArabic := strings.ContainsRune(text, arabicPoint)
	text, n.typed = strings.CutSuffix(text, " (as text)")
	if n.Numeral, ok = cell.Number(text); !ok || len(text) > 80 || n.Exponent != "" {
		return n, false
	}
	if n.Before+n.After != "" {
		n.Before = currencyText(n.Before)
		after := afterAmount.FindStringSubmatch(currencyText(n.After))
		if after == nil || !beforeAmount.MatchString(n.Before) {
			return n, false
		}
		n.After, n.Sign = after[1], n.Sign+after[2]
	}
	if mark, isOpen := n.Mark(); isOpen && !isArabic {
		n.open = mark
	} else {
		n.mark = mark
	}
	return n, true
}

func currencyText(text string) string {
	return localCurrencies.Replace(strings.ToUpper(strings.ReplaceAll(text, " ", "")))
}

func (n numeral) isNegative() bool { return strings.ContainsAny(n.Sign, "-DS") }

// isCode reports whether the letters beside the digits are no currency, as in INV123.
func (n numeral) isCode(money phrase.Money) bool {
	letters := first(n.Before, n.After)
	return checkCurrency(letters, money) != nil && !isCurrency(letters)
}

// minorUnits returns the value. The mark is the character before the fraction, unless the amount shows its own.
func (n numeral) minorUnits(money phrase.Money, mark byte) (*big.Int, error) {
	for _, currency := range []string{n.Before, n.After} {
		if err := checkCurrency(currency, money); err != nil {
			return nil, err
		}
	}
	if n.mark != 0 {
		mark = n.mark
	}
	n.Digits = table.WithoutNoise(n.Digits, int(money.Decimals))
	digits, ok := n.Plain(mark)
	if !ok {
		return nil, errNoAmount
	}
	whole, fraction, _ := strings.Cut(digits, ".")
	minor, err := minorUnits(whole, fraction, money)
	if err == nil && n.isNegative() {
		minor.Neg(minor)
	}
	return minor, err
}

// value is a cell in a column of amounts. A blank one has neither a number nor an error.
type value struct {
	minor  *big.Int
	signed bool
	err    error
}

func (v value) isBlank() bool { return v.minor == nil && v.err == nil }

func isBlank(text string) bool { return strings.Trim(cell.Normal(text), "-—") == "" }

func parseValue(cell string, money phrase.Money, mark byte) value {
	if isBlank(cell) {
		return value{}
	}
	n, ok := splitAmount(cell)
	if !ok {
		return value{err: errNoAmount}
	}
	minor, err := n.minorUnits(money, mark)
	return value{minor, n.Sign != "", err}
}

// isAmount reports whether a cell could be an amount.
func isAmount(text string) bool {
	_, ok := splitAmount(text)
	return ok && !cell.IsDay(text)
}
