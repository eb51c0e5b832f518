package bankstatement

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// decimal matches an amount of XML, whose point is never anything else.
var decimal = lazyregexp.New(`^\+?(\d{1,40}\.?\d{0,40}|\.\d{1,40})$`)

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
var currencySigns = map[string]*lazyregexp.Regexp{
	"€": lazyregexp.New(`^EURO?$`), "EURO": lazyregexp.New(`^EUR$`), "£": lazyregexp.New(`^(GB|GI|EG)P$`),
	"$": lazyregexp.New(`^([A-Z]{2}D|MXN|ARS|CLP|COP|BRL)$`), "¥": lazyregexp.New(`^(JPY|CNY)$`), "₹": lazyregexp.New(`^INR$`), "₦": lazyregexp.New(`^NGN$`),
	"₽": lazyregexp.New(`^RU[BR]$`), "₴": lazyregexp.New(`^UAH$`), "₪": lazyregexp.New(`^ILS$`), "₺": lazyregexp.New(`^TRY$`),
	"₩": lazyregexp.New(`^KRW$`), "฿": lazyregexp.New(`^THB$`), "₸": lazyregexp.New(`^KZT$`),
	table.AnyCurrency: lazyregexp.New(`.`),
}

// checkCurrency returns an error unless a code or a sign means the money of the cluster. "" does.
func checkCurrency(currency string, money phrase.Money) error {
	if currency == "" {
		return nil
	}
	found, kept := strings.ToUpper(strings.TrimSpace(currency)), strings.ToUpper(money.Symbol)
	if found != kept {
		found = localCurrencies.Replace(found)
	}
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

var currencyCode = lazyregexp.New(`^([A-Z]{3}|\p{Sc})$`)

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

// localCurrencies turns the names of currencies in their own languages into signs or codes.
var localCurrencies = strings.NewReplacer("РУБ.", "₽", "РУБ", "₽", "ГРН.", "₴", "ГРН", "₴", "ЛВ.", "BGN", "ZŁ", "PLN", "KČ", "CZK",
	"人民币", "CNY", "元", "¥", "円", "¥", "￥", "¥", "원", "₩")

func isCurrency(word string) bool {
	_, err := currency.ParseISO(word)
	return err == nil || currencySigns[word] != nil
}
