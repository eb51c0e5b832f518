package bankstatement

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	// written matches an amount without spaces, in upper case: sign, currency, digits, currency, sign.
	written = regexp.MustCompile(`^(\(?[-+]?)([A-Z]{3}|\p{Sc}|)([-+]?)(\d[\d.,']*|[.,]\d\d?)([A-Z]{3}|\p{Sc}|)([-+]?)(DR|CR|D|C|S|H|)\)?$`)
	// grouped matches the digits before the point.
	grouped = regexp.MustCompile(`^(\d*|[1-9]\d{0,2}([.,']\d{2,3})*[.,']\d{3})$`)
	signs   = strings.NewReplacer("−", "-", "–", "-", "’", "'")
	digits  = strings.NewReplacer(".", "", ",", "", "'", "")
	// decimal matches an amount of XML, whose point is never anything else.
	decimal = regexp.MustCompile(`^\+?(\d{1,40}\.?\d{0,40}|\.\d{1,40})$`)
)

var (
	errNoAmount = errors.New("its amount cannot be read")
	errNoDate   = errors.New("its date cannot be read")
)

// otherCurrencyError is the reason for leaving out an amount that the cluster cannot keep.
type otherCurrencyError struct{ found, kept string }

// Error implements error.
func (e otherCurrencyError) Error() string {
	return fmt.Sprintf("it is in %s, and the cluster keeps %s", e.found, e.kept)
}

// currencySigns match the codes of the currencies for which a sign can stand.
var currencySigns = map[string]*regexp.Regexp{
	"€": regexp.MustCompile(`^EURO?$`), "EURO": regexp.MustCompile(`^EUR$`), "£": regexp.MustCompile(`^(GB|GI|EG)P$`),
	"$": regexp.MustCompile(`^([A-Z]{2}D|MXN|ARS|CLP|COP|BRL)$`), "¥": regexp.MustCompile(`^(JPY|CNY)$`), "₹": regexp.MustCompile(`^INR$`), "₦": regexp.MustCompile(`^NGN$`),
}

// checkCurrency returns an error unless a code or a sign means the money of the cluster. "" does.
func checkCurrency(currency string, money phrase.Money) error {
	found, kept := strings.ToUpper(strings.TrimSpace(currency)), strings.ToUpper(money.Symbol)
	stands := func(sign, code string) bool {
		return currencySigns[sign] != nil && currencySigns[sign].MatchString(code)
	}
	switch {
	case found == "" || found == kept || stands(found, kept) || stands(kept, found):
		return nil
	case !currencyCode.MatchString(found):
		return fmt.Errorf("%.40q is no currency", currency)
	}
	return otherCurrencyError{found, money.Symbol}
}

var currencyCode = regexp.MustCompile(`^([A-Z]{3}|\p{Sc})$`)

// parseDecimal returns the minor units of an amount in a format with rules: 8.850 is 8.85, and .50 is 0.50.
func parseDecimal(text, currency string, money phrase.Money) (*big.Int, error) {
	if text = strings.TrimSpace(text); !decimal.MatchString(text) {
		return nil, errNoAmount
	}
	if err := checkCurrency(currency, money); err != nil {
		return nil, err
	}
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(text, "+"), ".")
	return minorUnits(whole, fraction, money)
}

func minorUnits(whole, fraction string, money phrase.Money) (*big.Int, error) {
	if fraction = strings.TrimRight(fraction, "0"); len(fraction) > int(money.Decimals) {
		return nil, fmt.Errorf("its amount has more than the %s of the cluster's money", phrase.Count(uint64(money.Decimals), "decimal"))
	}
	minor, _ := new(big.Int).SetString("0"+whole+fraction+strings.Repeat("0", int(money.Decimals)-len(fraction)), 10)
	return minor, nil
}

// numeral is an amount as a CSV file has it.
type numeral struct {
	digits     string // with points and commas
	sign       string
	currencies [2]string
}

func splitAmount(cell string) (n numeral, ok bool) {
	if len(cell) > 80 || !strings.ContainsAny(cell, "0123456789") {
		return n, false
	}
	part := written.FindStringSubmatch(signs.Replace(strings.ToUpper(strings.Join(strings.Fields(cell), ""))))
	if part == nil {
		return n, false
	}
	return numeral{part[4], part[1] + part[3] + part[6] + part[7], [2]string{part[2], part[5]}}, true
}

// point returns the character before the fraction, as far as the digits show it, or 0. One mark before three
// digits can also separate thousands.
func (n numeral) point() byte {
	i := strings.LastIndexAny(n.digits, ".,")
	switch {
	case i < 0:
		return 0
	case len(n.digits)-i != 4 || i == 0 || n.digits[0] == '0' || i > 3 && !strings.Contains(n.digits[:i], n.digits[i:i+1]):
		return n.digits[i]
	case i > 3:
		return '.' + ',' - n.digits[i] // the other one
	}
	return 0
}

// parseAmount returns the minor units of an amount as banks write it, and whether it has a sign. point is the
// character before the fraction in the other amounts of the file, or 0.
func parseAmount(cell string, money phrase.Money, point byte) (minor *big.Int, signed bool, err error) {
	n, ok := splitAmount(cell)
	if !ok {
		return nil, false, errNoAmount
	}
	if err := cmp.Or(checkCurrency(n.currencies[0], money), checkCurrency(n.currencies[1], money)); err != nil {
		return nil, false, err
	}
	if point = cmp.Or(n.point(), point); point == 0 && strings.ContainsAny(n.digits, ".,") && money.Decimals > 0 {
		if _, err := minorUnits("", n.digits[len(n.digits)-3:], money); err == nil {
			return nil, false, fmt.Errorf("no other amount shows whether %s has a fraction or thousands: take the file as the bank wrote it", n.digits)
		}
	}
	whole, fraction, _ := strings.Cut(n.digits, string(rune(point)))
	if !grouped.MatchString(whole) || strings.ContainsAny(fraction, ".,'") {
		return nil, false, errNoAmount
	}
	if minor, err = minorUnits(digits.Replace(whole), fraction, money); err != nil {
		return nil, false, err
	}
	if strings.ContainsAny(n.sign, "(-DS") {
		minor.Neg(minor)
	}
	return minor, n.sign != "", nil
}
