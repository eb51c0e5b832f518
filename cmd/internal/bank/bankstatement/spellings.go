package bankstatement

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// spelling rewrites the cells that are days or amounts only in the files of some banks.
type spelling struct {
	symbol     string   // of the cluster's money
	given      []string // other words for it, in lower case
	local      string   // the letters that stand for it in its own country, such as kr, or ""
	packedDays bool     // 03122026 is a day, because the file has no other
}

func spellingOf(o Options) spelling {
	s := spelling{symbol: o.Money.Symbol}
	for _, word := range o.CurrencyWords {
		s.given = filled(append(s.given, fold(word))...)
	}
	if unit, err := currency.ParseISO(o.Money.Symbol); err == nil {
		if local := fmt.Sprint(currency.NarrowSymbol(unit)); checkCurrency(local, o.Money) != nil {
			s.local = strings.ToLower(local)
		}
	}
	return s
}

// usual returns a row in the usual spelling. It shares the cells of a row that has that already.
func (s spelling) usual(r table.Row) table.Row {
	if s.given == nil && s.local == "" && !s.packedDays {
		return r
	}
	cells := make([]string, len(r.Cells))
	for i, cell := range r.Cells {
		cells[i] = s.usualCell(cell)
	}
	r.Cells = cells
	return r
}

var packedDay = regexp.MustCompile(`^([0-3]\d)([0-3]\d)(20\d\d)$`)

func (s spelling) usualCell(cell string) string {
	text := strings.ToLower(plain(cell))
	if slices.Contains(s.given, text) {
		return s.symbol
	}
	for _, word := range s.given {
		if amount, found := withoutWord(text, word); found {
			return amount
		}
	}
	// Without a mark, R12 is rather the number of an invoice.
	if amount, found := withoutWord(text, s.local); found && strings.ContainsAny(amount, ".,") {
		return amount
	}
	if s.packedDays && packedDay.MatchString(text) {
		return packedDay.ReplaceAllString(text, "$1/$2/$3")
	}
	return cell
}

// withoutWord returns the amount in a text that has nothing else but a word for its currency.
func withoutWord(text, word string) (amount string, found bool) {
	before, after, found := strings.Cut(text, word)
	if !found || word == "" {
		return "", false
	}
	amount = strings.TrimSpace(before + strings.TrimPrefix(after, "."))
	return amount, isAmount(amount)
}
