package bankstatement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// none stands for a column that a table lacks.
const none = -1

// columns are those of a sheet that have neither amounts nor signs.
type columns struct {
	day, currency, account, reference, order, party int
	texts, statuses                                 []int
	ignored                                         map[int]bool
	wordsOf                                         map[int][]string // what words has found
}

// findColumns finds the columns by their titles, unless a flag names them.
func (t *sheet) findColumns() error {
	t.columns = columns{day: none, currency: none, ignored: map[int]bool{}, wordsOf: map[int][]string{}}
	flags := lookup{sheet: t}
	for _, column := range flags.all(t.Ignore) {
		t.ignored[column] = true
	}
	t.day = flags.or(t.Date, none)
	t.currency = flags.or(t.Currency, none)
	t.reference = flags.or(t.Reference, t.one(titleBank))
	t.party = flags.or(t.Party, t.one(titleParty))
	t.order = t.one(titleOrder)
	t.account = t.one(titleAccount)
	t.texts = flags.all(t.Texts)
	t.statuses = flags.all(t.Statuses)
	if flags.err != nil {
		return flags.err
	}
	if t.day == none {
		t.findDays()
	}
	t.findOrderOfDays()
	if t.currency == none {
		t.findCurrency()
	}
	t.findStatuses()
	return t.checkReferences()
}

// lookup finds the columns that flags name. It keeps the first error.
type lookup struct {
	sheet *sheet
	err   error
}

// or returns the column with a title or number, or another column for "".
func (l *lookup) or(name string, otherwise int) int {
	if name == "" {
		return otherwise
	}
	t := l.sheet
	if column := slices.Index(t.titles.Cells, fold(name)); column >= 0 {
		return column
	}
	if number, err := strconv.Atoi(fold(name)); err == nil && number >= 1 && number <= t.width {
		return number - 1
	}
	if l.err == nil {
		l.err = fmt.Errorf("there is no column %q. There are %s", name, strings.Join(t.names(), ", "))
	}
	return none
}

func (l *lookup) all(names []string) (list []int) {
	for _, name := range names {
		if column := l.or(name, none); column != none && !slices.Contains(list, column) {
			list = append(list, column)
		}
	}
	return list
}

// names returns the titles of the columns, or their numbers.
func (t *sheet) names() []string {
	names := make([]string, t.width)
	for i := range names {
		names[i] = t.name(i)
	}
	return names
}

// name returns the title of a column, or its number if a flag could not name it by that. A comma separates the values of a flag.
func (t *sheet) name(column int) string {
	title := t.titles.Cell(column)
	if title == "" || strings.Contains(title, ",") || slices.Index(t.titles.Cells, title) != column {
		return strconv.Itoa(column + 1)
	}
	return title
}

// titled returns the columns with such a title.
func (t *sheet) titled(title *lazyregexp.Regexp) (list []int) {
	for column, text := range t.titles.Cells {
		if title.MatchString(text) && !t.ignored[column] {
			list = append(list, column)
		}
	}
	return list
}

// one returns the first column with such a title, or none.
func (t *sheet) one(title *lazyregexp.Regexp) int { return append(t.titled(title), none)[0] }

func (t *sheet) hasTitle(column int, title *lazyregexp.Regexp) bool {
	return title.MatchString(t.titles.Cell(column))
}

// fewWords is the number of different cells of a column that show what it means.
const fewWords = 12

// words returns the first different cells of a column in the rows with a day.
func (t *sheet) words(column int) (list []string) {
	if list, known := t.wordsOf[column]; known {
		return list
	}
	before := ""
	for _, r := range t.rows {
		cell := r.Cell(column)
		if cell == before || len(list) > fewWords {
			continue
		}
		if word := fold(cell); word == "" || slices.Contains(list, word) {
			before = cell
		} else if isData(r) {
			list = append(list, word)
		}
	}
	t.wordsOf[column] = list
	return list
}

// only reports whether a list has words, and all of them pass a test.
func only(list []string, test func(word string) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(word string) bool { return !test(word) })
}

// hasRole reports whether a column is ignored, or is one of [columns].
func (t *sheet) hasRole(column int) bool {
	taken := []int{t.day, t.reference, t.order, t.party, t.account, t.currency}
	return t.ignored[column] || slices.Contains(taken, column) || slices.Contains(t.statuses, column) || slices.Contains(t.texts, column)
}

// isFree reports whether a column has no meaning yet, and no title of a text that people write.
func (t *sheet) isFree(column int) bool { return !t.hasRole(column) && !t.hasTitle(column, titleText) }

// findCurrency finds the column with the currency of the amounts. Another one may have the currency that was sent.
func (t *sheet) findCurrency() {
	for _, column := range t.titled(titleMoney) {
		if t.hasTitle(column, titleSent) || slices.ContainsFunc(t.words(column), cell.IsDay) {
			continue
		}
		if t.currency == none || t.isTitleOfAmounts(column-1) && !t.hasTitle(t.currency-1, exactAmount) {
			t.currency = column
		}
	}
	for column := range t.width {
		if t.currency != none || !t.isFree(column) || t.hasTitle(column, titleSent) {
			continue
		}
		list := t.words(column)
		if only(list, isCurrency) || slices.Contains(list, fold(t.Money.Symbol)) {
			t.currency = column
		}
	}
}

func (t *sheet) isTitleOfAmounts(column int) bool {
	if t.Amount != "" {
		return column == (&lookup{sheet: t}).or(t.Amount, none)
	}
	return t.hasTitle(column, titleAmount) && !t.hasTitle(column, titleSent) && !t.hasTitle(column, titleFee)
}

// findStatuses finds the columns that say whether a row is booked.
func (t *sheet) findStatuses() {
	for column := range t.width {
		if t.hasRole(column) {
			continue
		}
		list := t.words(column)
		hasStatuses := only(list, t.isBooked) || slices.ContainsFunc(list, t.isUnbooked)
		if t.hasTitle(column, titleStatus) || t.isFree(column) && hasStatuses {
			t.statuses = append(t.statuses, column)
		}
	}
}

func (t *sheet) isBooked(word string) bool {
	return statusBooked.MatchString(word) || hasWord(t.Booked, first(word, emptyWord)) || hasWord(t.Booked, word)
}

func (t *sheet) isUnbooked(word string) bool {
	return statusUnbooked.MatchString(word) || hasWord(t.Unbooked, word)
}

// hasWord reports whether the values of a flag have a word that fold has returned.
func hasWord(list []string, word string) bool {
	return slices.ContainsFunc(list, func(own string) bool { return fold(own) == word })
}

// rounded matches a long number that a spreadsheet has written as a power of ten.
var rounded = lazyregexp.New(`^[1-9]([.,][0-9]+)?E\+[0-9]{2}$`)

func (t *sheet) checkReferences() error {
	for _, r := range t.rows {
		if cell := r.Cell(t.reference); rounded.MatchString(cell) {
			return fmt.Errorf("line %d: a spreadsheet has rounded the reference to %s, so two payments could pass for one: "+
				"take the file as the bank wrote it", r.Line, cell)
		}
	}
	return nil
}
