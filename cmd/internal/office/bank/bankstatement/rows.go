package bankstatement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// isData reports whether a row could be a movement.
func isData(r table.Row) bool {
	return slices.ContainsFunc(r.Cells, cell.IsDay) && slices.ContainsFunc(r.Cells, isAmount)
}

var errNoMovement = errors.New("no row has a date and an amount, so it is empty, or a spreadsheet has changed them: " + wanted)

// readTable reads a CSV file or a workbook.
func readTable(file *table.File, o Options) (page, error) {
	all, err := readRows(file, o)
	if err != nil {
		return page{}, err
	}
	mapped, isShipped, err := newSheet(all, o).mapped()
	if err != nil {
		return page{}, err
	}
	if len(mapped.CurrencyWords) > len(o.CurrencyWords) { // they change the spelling of cells
		if all, err = readRows(file, mapped); err != nil {
			return page{}, err
		}
	}
	t := newSheet(all, mapped)
	t.workbook = table.KindOf(file.Content) == table.Excel
	if err := t.prepare(); err != nil {
		return page{}, err
	}
	r, err := t.decide()
	if err != nil {
		return page{}, err
	}
	p := t.page(r)
	layout := t.layoutOf(r)
	layout.IsKnown = layout.IsKnown || isShipped
	p.Layouts = []doubt.Layout{layout}
	p.Notes = append(p.Notes, filled(all.Hidden)...)
	for _, r := range all.Rows {
		if t.isIgnored(r) {
			p.Notes = append(p.Notes, fmt.Sprintf("Line %d is left out: %q.", r.Line, strings.Join(r.Filled(), " | ")))
		}
	}
	for _, name := range all.Unread {
		p.Notes = append(p.Notes, fmt.Sprintf("The sheet %q is not read: check that it names your account and currency.", name))
	}
	if len(p.Movements)+len(p.Unread)+len(p.Unbooked) == 0 && p.Closing == nil { // all amounts are 0
		return page{}, errNoMovement
	}
	return p, nil
}

// readRows splits a file into rows, of which some have a day and an amount.
func readRows(file *table.File, o Options) (table.Table, error) {
	s := spellingOf(o)
	all, err := splitRows(file, s)
	if errors.Is(err, errNoMovement) {
		s.packedDays = true
		all, err = splitRows(file, s)
	}
	if errors.Is(err, errNoMovement) {
		err = rewriteNumberedDays(all.Rows, o)
	}
	if errors.Is(err, errNoMovement) {
		err = askForCurrency(all.Rows, o)
	}
	return all, err
}

// splitRows splits a file with the separator that gives the most rows with a day and an amount.
func splitRows(file *table.File, s spelling) (table.Table, error) {
	all, err := file.Read(func(r table.Row) int {
		switch r = s.usual(r); {
		case isTitles(r):
			return 2 // a decimal comma separates the rows too, but not their titles
		case isData(r):
			return 1
		}
		return 0
	})
	if err != nil {
		return all, err
	}
	if len(all.Rows) > 2*maxBookings {
		return all, errTooMany
	}
	for i, r := range all.Rows {
		all.Rows[i] = s.usual(r)
		if len(r.Cells) > maxColumns {
			return all, fmt.Errorf("line %d has more than %d columns, so it is no table of movements: %s", r.Line, maxColumns, wanted)
		}
	}
	if !slices.ContainsFunc(all.Rows, isData) {
		return all, errNoMovement
	}
	return all, nil
}

// sheet is a table with all that is known of it before a reading is chosen.
type sheet struct {
	Options
	above     []table.Row // before the titles
	titles    table.Row   // in lower case; without cells if there are none
	written   table.Row   // the titles as the file has them
	rows      []table.Row
	width     int
	commas    bool   // they separate the cells
	separator string // its name
	workbook  bool

	monthFirst  bool
	undecided   bool   // the days exist in both orders
	provenDates string // the order that a flag or a day shows

	columns
	ownAccount  string
	ownCurrency string // as the rows above the titles name it
	lines       []line
	sequences   []sequence
	profiles    []profile // of each column
	money       moneyColumns

	statesBalances bool  // a line has the name of a balance
	statedMarks    marks // of the balances outside the columns

	// Cached results.
	values     map[valuesKey][]value
	partnersOf map[int][]int
	totalled   map[int]bool
	classes    map[int]classes
}

// prepare finds all that does not depend on the reading of the amounts.
func (t *sheet) prepare() error {
	if t.shape != "" && t.shape != t.describeShape() {
		return fmt.Errorf("the saved format is for a table with %s, and this one has %s", t.shape, t.describeShape())
	}
	if err := t.findColumns(); err != nil {
		return err
	}
	if err := t.findLines(); err != nil {
		return err
	}
	t.profileColumns()
	t.findSequences()
	return t.findMoney()
}

// describeShape returns what two tables must have in common, so that the number of a column means the same in both.
func (t *sheet) describeShape() string {
	if t.titles.Cells == nil {
		return fmt.Sprintf("%d columns and no titles", t.width)
	}
	return fmt.Sprintf("the titles %q", t.titles.Cells)
}

func newSheet(all table.Table, o Options) *sheet {
	rows := all.Rows
	t := &sheet{Options: o, values: map[valuesKey][]value{}, partnersOf: map[int][]int{}, totalled: map[int]bool{}}
	t.classes = map[int]classes{}
	t.commas, t.separator = all.Separator == ',', table.SeparatorName(all.Separator)
	at, begin := findTitles(rows)
	if at >= 0 {
		t.written, t.titles.Line = rows[at], rows[at].Line
		for _, title := range rows[at].Cells {
			t.titles.Cells = append(t.titles.Cells, fold(title))
		}
	}
	t.above, t.rows = rows[:begin], rows[begin:]
	if len(o.IgnoreLines) > 0 {
		t.above = slices.DeleteFunc(slices.Clone(t.above), t.isIgnored)
		t.rows = slices.DeleteFunc(slices.Clone(t.rows), t.isIgnored)
	}
	t.width = len(t.titles.Cells)
	for _, r := range t.rows {
		t.width = max(t.width, len(r.Cells))
	}
	return t
}

func (t *sheet) isIgnored(r table.Row) bool {
	return len(t.IgnoreLines) > 0 && slices.Contains(t.IgnoreLines, strconv.Itoa(r.Line))
}

// headLines is how far below the first row with a day and an amount the titles can be.
const headLines = 20

// findTitles returns the index of the titles, or -1, and that of the table's first row. The titles are the row before the
// movements that has most of their words, and as many cells. Balances with their days may stand above it.
func findTitles(rows []table.Row) (at, begin int) {
	first := slices.IndexFunc(rows, isData)
	usual := usualWidth(rows[first:])
	at = -1
	best, fullest := 0, 0 // the score of the titles, and the most cells of a row with a day and an amount above
	for i, r := range rows[:min(len(rows), first+headLines)] {
		known := titleScore(r)
		cells := len(r.Filled())
		if isData(r) {
			fullest = max(fullest, cells)
		}
		belowHead := fullest < cells && fullest <= headCells && i+1 < len(rows) && isData(rows[i+1])
		if known < 0 || i > first && known < 2 && !belowHead {
			continue
		}
		score := known
		if len(r.Cells) >= usual && cells > usual/2 {
			score += 2
		}
		if score > best || score == best && score > 0 && cells > len(rows[at].Filled()) {
			at, best = i, score
		}
	}
	if at >= 0 {
		return at, at + 1
	}
	begin = first
	for begin > 0 && len(rows[begin-1].Cells) == len(rows[first].Cells) && len(rows[begin-1].Filled()) > 1 {
		begin--
	}
	return -1, begin
}

// headCells is the number of cells of a row that states a balance: its name, its day and its amount.
const headCells = 3

// usualWidth returns the most frequent number of cells among the first rows with a day and an amount.
func usualWidth(rows []table.Row) (usual int) {
	widths := map[int]int{}
	for _, r := range rows[:min(len(rows), 10*headLines)] {
		if n := len(r.Cells); isData(r) {
			if widths[n]++; widths[n] >= widths[usual] {
				usual = n
			}
		}
	}
	return usual
}

// fold returns a title or a word as it is compared.
func fold(text string) string {
	text = strings.ToLower(strings.TrimPrefix(cell.Normal(text), "#"))
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "_", " ")), " ")
}

func isTitles(r table.Row) bool { return len(r.Cells) > 1 && titleScore(r) > 1 }

// titleScore counts the cells of a row that look like titles of days and amounts. It is below zero if one is either.
func titleScore(r table.Row) (score int) {
	if slices.ContainsFunc(r.Cells, cell.IsDay) || slices.ContainsFunc(r.Cells, isNoTitle) {
		return -1
	}
	for _, text := range r.Cells {
		title := fold(text)
		if titleDay.MatchString(title) || titleAmount.MatchString(title) || titleOut.MatchString(title) || titleIn.MatchString(title) {
			score++
		}
	}
	return score
}

// numberedTitle matches a title that looks like an amount behind its currency, such as VWZ1.
var numberedTitle = lazyregexp.New(`^\pL{3} ?\d\d?$`)

func isNoTitle(cell string) bool { return isAmount(cell) && !numberedTitle.MatchString(cell) }

// headCurrency matches a cell above the titles that may name the account's currency.
var headCurrency = lazyregexp.New(`(?:^|: *|\d )([A-Z]{3})$`)

// ibanIn returns the one IBAN in a cell, or "".
func ibanIn(cell string) string {
	if cell == "" {
		return ""
	}
	own, _ := sepa.FindRecipient(cell) // most cells have none
	return own.IBAN
}

// readHead returns the account and the currency that the rows above the titles name.
func (t *sheet) readHead() (account, currency string) {
	for _, r := range t.above {
		for _, cell := range r.Cells {
			account = cmp.Or(account, ibanIn(cell))
			if code := headCurrency.FindStringSubmatch(cell); code != nil && isCurrency(code[1]) && (currency == "" || checkCurrency(code[1], t.Money) == nil) {
				currency = code[1]
			}
		}
	}
	return account, currency
}
