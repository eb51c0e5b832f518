package bankstatement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/currency"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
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
		s.given = filled(append(s.given, strings.TrimSuffix(fold(word), "."))...)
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

var packedDay = lazyregexp.New(`^([0-3]\d)([0-3]\d)(20\d\d)$`)

func (s spelling) usualCell(content string) string {
	text := strings.ToLower(cell.Normal(content))
	if slices.Contains(s.given, strings.TrimSuffix(text, ".")) {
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
	return content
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

// amountWithWord matches an amount behind or before one word.
var amountWithWord = lazyregexp.New(`^[-+(]?([\pL\pM.$/]{0,8}) ?[-+]?\d[\d.,' ]*?(?: ?(\pL[\pL\pM.]{0,7}))?[-)]?$`)

// askForCurrency returns a question if a row has a day and an amount with an unknown word, or else errNoMovement.
func askForCurrency(rows []table.Row, o Options) error {
	for _, r := range rows[:min(len(rows), 2*headLines)] {
		for _, text := range slices.Backward(r.Cells) {
			part := amountWithWord.FindStringSubmatch(cell.Normal(text))
			if part == nil || cell.IsDay(text) || !slices.ContainsFunc(r.Cells, cell.IsDay) {
				continue
			}
			if word := first(part[1], part[2]); word != "" && !hasWord(o.CurrencyWords, fold(word)) {
				problem := fmt.Sprintf("line %d has %q, and %q is no known word for a currency", r.Line, text, word)
				return doubt.Ask(problem, doubt.With("currency-word", word).Means("it is "+o.Money.Symbol))
			}
		}
	}
	return errNoMovement
}

// numberedDay returns the day that a number of five or six digits stands for in a form of --dates.
func numberedDay(text, form string) (time.Time, bool) {
	const earliest, latest = 36526, 73050 // the serial numbers of the years 2000 to 2099
	text = cell.Normal(text)
	number, err := strconv.Atoi(text)
	switch {
	case err != nil || number < 0:
		return time.Time{}, false
	case form == serialDays:
		return time.Date(2000, 1, 1+number-earliest, 0, 0, 0, 0, time.UTC), number >= earliest && number <= latest
	case len(text) != len("261221"):
		return time.Time{}, false
	case form == yearFirst:
		return cell.DayOf(text[:2], text[2:4], text[4:])
	case form == MonthFirst:
		return cell.DayOf(text[4:], text[:2], text[2:4])
	}
	return cell.DayOf(text[4:], text[2:4], text[:2])
}

// columnOfDays returns the column that --date-column or a title names for the days, and the index of the row below the titles.
func columnOfDays(rows []table.Row, o Options) (column, begin int) {
	if number, err := strconv.Atoi(o.Date); err == nil {
		return number - 1, 0
	}
	for i, r := range rows[:min(len(rows), 2*headLines)] {
		column := slices.IndexFunc(r.Cells, func(cell string) bool {
			if o.Date != "" {
				return fold(cell) == fold(o.Date)
			}
			return titleDay.MatchString(fold(cell))
		})
		if column >= 0 && titleScore(r) >= 0 && len(r.Filled()) > 1 {
			return column, i + 1
		}
	}
	return 0, 0
}

// rewriteNumberedDays rewrites the days of a table that has them only as numbers. It returns a question unless --dates
// names their form, and errNoMovement if there are none.
func rewriteNumberedDays(rows []table.Row, o Options) error {
	column, begin := columnOfDays(rows, o)
	for _, r := range rows[begin:] {
		if day, ok := numberedDay(r.Cell(column), o.Dates); ok && o.Dates != "" {
			r.Cells[column] = day.Format(time.DateOnly)
		}
	}
	if slices.ContainsFunc(rows, isData) {
		return nil
	}
	for _, r := range rows[begin:] {
		var answers []doubt.Answer
		for _, form := range []string{DayFirst, MonthFirst, yearFirst, serialDays} {
			if day, ok := numberedDay(r.Cell(column), form); ok {
				answers = append(answers, doubt.With("dates", form).Means(day.Format(time.DateOnly)))
			}
		}
		if len(answers) > 0 {
			return doubt.Ask(fmt.Sprintf("line %d has the number %s for its day", r.Line, r.Cell(column)), answers...)
		}
	}
	return errNoMovement
}
