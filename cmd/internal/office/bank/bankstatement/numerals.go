package bankstatement

import (
	"math/big"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	// written matches an amount without spaces, in upper case: sign, currency, digits, currency, sign.
	written = lazyregexp.New(`^'?(\(?[-+]?)([A-Z]{3}|\p{Sc}|)([-+]?)(\d[\d.,']*|[.,]\d\d?\d?)([A-Z]{3}|\p{Sc}|)([-+]?)(DR\.?|CR\.?|DB|D|C|S|H|)\)?$`)
	// grouped matches the digits before the point.
	grouped = lazyregexp.New(`^(\d*|[1-9]\d{0,2}([.,']\d{2,3})*[.,']\d{3})$`)
	digits  = strings.NewReplacer(".", "", ",", "", "'", "")
)

// arabicPoint is never anything but a decimal mark.
const arabicPoint = '٫'

// plain returns a cell with the digits and punctuation of ASCII, and without the marks for the direction of writing.
func plain(cell string) string {
	if utf8.RuneCountInString(cell) == len(cell) {
		return cell
	}
	return strings.TrimSpace(table.Western(strings.Map(plainRune, cell)))
}

func plainRune(c rune) rune {
	switch {
	case c < utf8.RuneSelf:
		return c
	case unicode.Is(unicode.Cf, c):
		return -1
	case unicode.IsSpace(c):
		return ' '
	case c == '−', c == '–':
		return '-'
	case c == '’', c == '٬':
		return '\''
	}
	return c
}

// numeral is an amount as a table has it.
type numeral struct {
	digits     string // with points and commas
	sign       string
	currencies [2]string
	mark       byte // before the fraction, if the cell shows that
	typed      bool // it is a text among the numbers of a workbook
}

func splitAmount(cell string) (n numeral, ok bool) {
	text := plain(cell)
	if len(text) > 80 || !strings.ContainsAny(text, "0123456789") {
		return n, false
	}
	text, n.typed = strings.CutSuffix(text, " (as text)")
	text = strings.ToUpper(strings.Join(strings.Fields(text), ""))
	if utf8.RuneCountInString(text) != len(text) {
		text = localCurrencies.Replace(text)
	}
	part := written.FindStringSubmatch(text)
	if part == nil {
		return n, false
	}
	n.digits = part[4]
	n.sign = part[1] + part[3] + part[6] + part[7]
	n.currencies = [2]string{part[2], part[5]}
	n.mark = shownMark(n.digits)
	if strings.ContainsRune(cell, arabicPoint) {
		n.mark = '.'
	}
	return n, true
}

// shownMark returns the character before the fraction, as far as the digits show it, or 0. One mark before three
// digits can also separate thousands.
func shownMark(digits string) byte {
	i := strings.LastIndexAny(digits, ".,")
	switch {
	case i < 0:
		return 0
	case len(digits)-i != 4 || i == 0 || digits[0] == '0':
		return digits[i]
	case strings.IndexByte(digits, digits[i]) < i:
		return otherMark(digits[i])
	case i > 3:
		return digits[i]
	}
	return 0
}

func otherMark(mark byte) byte { return '.' + ',' - mark }

// openMark returns the mark of an amount such as 750.250, which may have a fraction or thousands, or 0.
func (n numeral) openMark() byte {
	if i := strings.IndexAny(n.digits, ".,"); i >= 0 && n.mark == 0 {
		return n.digits[i]
	}
	return 0
}

func (n numeral) isZero() bool { return strings.Trim(n.digits, "0.,'") == "" }

func (n numeral) isNegative() bool { return strings.ContainsAny(n.sign, "(-DS") }

// isCode reports whether the letters beside the digits are no currency, as in INV123.
func (n numeral) isCode(money phrase.Money) bool {
	letters := first(n.currencies[0], n.currencies[1])
	return checkCurrency(letters, money) != nil && !isCurrency(letters)
}

// minorUnits returns the value. The mark is the character before the fraction, unless the amount shows its own.
func (n numeral) minorUnits(money phrase.Money, mark byte) (*big.Int, error) {
	for _, currency := range n.currencies {
		if err := checkCurrency(currency, money); err != nil {
			return nil, err
		}
	}
	if n.mark != 0 {
		mark = n.mark
	}
	whole, fraction, _ := strings.Cut(table.WithoutNoise(n.digits, int(money.Decimals)), string(rune(mark)))
	if !grouped.MatchString(whole) || strings.ContainsAny(fraction, ".,'") {
		return nil, errNoAmount
	}
	minor, err := minorUnits(digits.Replace(whole), fraction, money)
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

func isBlank(cell string) bool { return strings.Trim(plain(cell), "-—") == "" }

func parseValue(cell string, money phrase.Money, mark byte) value {
	if isBlank(cell) {
		return value{}
	}
	n, ok := splitAmount(cell)
	if !ok {
		return value{err: errNoAmount}
	}
	minor, err := n.minorUnits(money, mark)
	return value{minor, n.sign != "", err}
}

// isAmount reports whether a cell could be an amount.
func isAmount(cell string) bool {
	_, ok := splitAmount(cell)
	return ok && !isDay(cell)
}
