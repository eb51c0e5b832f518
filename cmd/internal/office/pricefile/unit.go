package pricefile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

var (
	// priceUnit matches EUR/MWh, ct per kWh and eur_mwh.
	priceUnit = lazyregexp.New(`(?i)^(.*?)\s*(?:/|_per_|\bper\b|_)\s*(.+)$`)
	// unitInHeader finds a price for energy, as in "Price (EUR/MWh)" or price_eur_mwh, and the size alone in "price per kWh".
	unitInHeader = lazyregexp.New(`(?i)(?:^(?:price)?|[\s_(\[])([\pL\p{Sc}]*?)[\s_]*(?:/|per\b|per_)?[\s_]*([kmg]wh)(?:$|[\s_)\]])`)
	// unitInText finds a word before a size of energy, as in "ct (per kWh)" or "EUR je MWh".
	unitInText = lazyregexp.New(`(?i)([\pL\p{Sc}]+)([\s(/_.]+)(?:(?:per|je|pro)[\s_]+)?([kmg]wh)\b`)

	currencySigns = map[string]string{"€": "EUR", "euro": "EUR", "euros": "EUR", "$": "USD", "£": "GBP"}
	cents         = []string{"ct", "c", "cent", "cents", "¢", "p"}
	noMoney       = []string{"price", "prices", "preis", "vat"} // that stand before /MWh in titles
)

// powerOf returns n if 10^n converts the prices of a file to minor units for one unit of the market.
func (o Options) powerOf(labels []label) (int, error) {
	n, source := int(o.Money.Decimals), ""
	if o.PriceUnit != "" {
		ok := false
		if parts := priceUnit.FindStringSubmatch(o.PriceUnit); parts != nil {
			n, ok = o.power(parts[1], parts[2])
		}
		if !ok {
			return 0, fmt.Errorf("--price-unit %.40q: want the cluster's currency or ct, and a size of the market's unit, such as %s or ct/kWh", o.PriceUnit, o.Unit())
		}
		source = "--price-unit " + o.PriceUnit
	}
	for _, l := range labels {
		named := fmt.Sprintf("the %s %.40q", l.place, l.text)
		stated, isStated, isForeign := o.powerIn(l)
		switch {
		case isForeign && o.PriceUnit == "":
			return 0, fmt.Errorf("line %d: %s has another currency or unit than %s: convert the prices with --factor, and pass --price-unit", l.line, named, o.Unit())
		case isForeign || !isStated:
		case source != "" && stated != n:
			return 0, fmt.Errorf("line %d: %s contradicts %s: correct one of them", l.line, named, source)
		default:
			n, source = stated, cmp.Or(source, named)
		}
	}
	return n, nil
}

// powerIn is powerOf for one label. It also reports whether that names another currency or unit than the market's. A size
// without a currency counts only in the header, because elsewhere it may be that of a volume.
func (o Options) powerIn(l label) (n int, isStated, isForeign bool) {
	if stated := unitInHeader.FindStringSubmatch(l.text); stated != nil && l.place == inHeader {
		n, isStated = o.power(stated[1], stated[2])
		return n, isStated, !isStated
	}
	for _, stated := range unitInText.FindAllStringSubmatch(l.text, -1) {
		word, between, size := stated[1], stated[2], stated[3]
		isUnknownMoney := strings.Contains(between, "/") && !slices.Contains(noMoney, strings.ToLower(word))
		if o.isMoney(word) || isUnknownMoney {
			n, isStated = o.power(word, size)
			return n, isStated, !isStated
		}
	}
	words := strings.FieldsFunc(l.text, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.Sc) })
	for i, word := range words {
		// A title also has ordinary words, and initials such as (C).
		isCapitals := word == strings.ToUpper(word) && !slices.Contains(cents, strings.ToLower(word))
		isCode := l.place != inTitle || isCapitals || (i > 0 && strings.EqualFold(words[i-1], "in"))
		isForeign = isForeign || (isCode && o.isMoney(word) && !o.isOwnMoney(word))
	}
	return 0, false, isForeign
}

// isMoney reports whether a word names a currency or its cents. ALL and TOP are codes too, but far more often words.
func (o Options) isMoney(word string) bool {
	word = strings.ToLower(word)
	_, err := currency.ParseISO(word)
	return (err == nil && word != "all" && word != "top") || currencySigns[word] != "" || slices.Contains(cents, word) || o.isOwnMoney(word)
}

func (o Options) isOwnMoney(word string) bool {
	return strings.EqualFold(cmp.Or(currencySigns[strings.ToLower(word)], word), o.Money.Symbol)
}

// power is powerOf for a currency, which may be omitted, and a size of the market's unit.
func (o Options) power(money, size string) (int, bool) {
	money = strings.ToLower(money)
	if strings.EqualFold(size, "MWh") { // Nobody has a price for a milliwatt-hour.
		size = "MWh"
	}
	n, ok := unit.Power(size, o.MarketUnit)
	n = int(o.Money.Decimals) - n
	if slices.Contains(cents, money) {
		return n - 2, ok
	}
	return n, ok && (money == "" || o.Money.Symbol == "" || o.isOwnMoney(money))
}

// Unit returns the unit of the market's prices, such as EUR/MWh.
func (o Options) Unit() string { return o.Money.Symbol + "/" + o.MarketUnit }

const (
	// Recent is the time before the end of a series from which [File.CheckUnit] takes its usual price.
	Recent = 7 * 24 * time.Hour

	// Cents for a kWh are a tenth of the right numbers, and even a sunny day has some hours near the usual price.
	timesTooLow = 4
	// Cents for a MWh are a hundred times the right numbers.
	timesTooHigh = 20
)

// CheckUnit refuses a file whose prices are so far from those of a series, or of its market, that they seem to have
// another unit. An unusual day passes if the file also repeats a price of the series, or if the options state the unit.
func (f File) CheckUnit(series oracle.Series, marketPrice uint64) error {
	o := f.options
	repeats := func(r Row) bool {
		step, priced := series.At(r.Until)
		return priced && step.UnitPrice == r.UnitPrice && r.UnitPrice > 1 && r.size > 1
	}
	if o.PriceUnit != "" || (o.Factor != nil && o.Factor.Sign() == 0) || slices.ContainsFunc(f.Rows, repeats) {
		return nil
	}
	bySize := slices.SortedStableFunc(slices.Values(f.Rows), func(a, b Row) int { return cmp.Compare(a.size, b.size) })
	median, high := bySize[len(bySize)/2], bySize[len(bySize)*3/4] // not the peak, since one spike would hide a wrong unit
	usual := cmp.Or(recentMean(series), marketPrice)
	refuse := func(r Row, what, guess string) error {
		return fmt.Errorf("line %d: %s of the file is read as %s per %s, but about %s is usual in this market, so the file may be %s: "+
			"state its unit with --price-unit, such as %s or ct/kWh", r.Line, what, o.Money.Amount(strconv.FormatFloat(r.size, 'f', 0, 64)),
			unit.Name(o.MarketUnit), o.Money.Amount(strconv.FormatUint(usual, 10)), guess, o.Unit())
	}
	switch {
	case high.size*timesTooLow < float64(usual)-float64(o.Markup):
		return refuse(high, "one of the higher prices", "for a smaller unit, such as a kWh")
	case median.size > timesTooHigh*float64(max(usual, marketPrice)):
		return refuse(median, "the median price", "in cents")
	}
	return nil
}

// recentMean returns the mean price at the end of a series, or 0 if it has no steps.
func recentMean(series oracle.Series) uint64 {
	end := series.PricedUntil()
	begin := max(series.Start, end-Recent.Milliseconds())
	mean, before := 0.0, begin
	for _, s := range oracle.StepsAfter(series.Steps, begin) {
		mean += float64(s.UnitPrice) * float64(s.Until-before) / float64(end-begin)
		before = s.Until
	}
	return uint64(mean + 0.5)
}
