package bankstatement

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// isDay and isAmount report whether a cell could be a day or an amount.
func isDay(cell string) bool {
	_, dayFirst := table.ParseDay(cell, false)
	_, monthFirst := table.ParseDay(cell, true)
	return dayFirst || monthFirst
}

func isAmount(cell string) bool {
	_, ok := splitAmount(cell)
	return ok && !isDay(cell)
}

// isData reports whether a row could be a movement.
func isData(r table.Row) bool {
	return slices.ContainsFunc(r.Cells, isDay) && slices.ContainsFunc(r.Cells, isAmount)
}

// rounded matches a long number that a spreadsheet has written as a power of ten.
var rounded = regexp.MustCompile(`^[1-9]([.,][0-9]+)?E\+[0-9]{2}$`)

var errNoMovement = errors.New("no row has a date and an amount, so it is empty, or a spreadsheet has changed them: " + wanted)

// readTable reads a CSV file or a workbook, with the separator that gives the most rows with a day and an amount.
func readTable(file []byte, o Options) (page, error) {
	all, err := table.Read(file, func(r table.Row) int {
		switch {
		case isTitles(r):
			return 2 // a decimal comma separates the rows too, but not their titles
		case isData(r):
			return 1
		}
		return 0
	})
	if err != nil {
		return page{}, err
	}
	rows := all.Rows
	if len(rows) > 2*maxBookings {
		return page{}, errTooMany
	}
	if i := slices.IndexFunc(rows, func(r table.Row) bool { return len(r.Cells) > maxColumns }); i >= 0 {
		return page{}, fmt.Errorf("line %d has more than %d columns, so it is no table of movements: %s", rows[i].Line, maxColumns, wanted)
	}
	if !slices.ContainsFunc(rows, isData) {
		return page{}, errNoMovement
	}
	t := newSheet(rows, o)
	t.commas = all.Separator == ','
	if err := t.findColumns(); err != nil {
		return page{}, err
	}
	if i := slices.IndexFunc(t.rows, func(r table.Row) bool { return rounded.MatchString(r.Cell(t.reference)) }); i >= 0 {
		return page{}, fmt.Errorf("line %d: a spreadsheet has rounded the reference to %s, so two payments could pass for one: take the file as the bank wrote it", t.rows[i].Line, t.rows[i].Cell(t.reference))
	}
	p, err := t.page()
	for _, name := range all.Unread {
		p.Notes = append(p.Notes, fmt.Sprintf("The sheet %q is not read: check that it names your account and currency.", name))
	}
	if err == nil && len(p.Movements)+len(p.Unread)+len(p.Unbooked) == 0 && p.Closing == nil { // all amounts are 0
		return page{}, errNoMovement
	}
	return p, err
}

// sheet is the part of a CSV file that has the movements.
type sheet struct {
	Options
	above      []table.Row // before the titles
	titles     table.Row   // in lower case; without cells if there are none
	rows       []table.Row
	width      int
	commas     bool // they separate the cells
	point      byte // before the fraction of an amount, or 0
	monthFirst bool
	undecided  bool // the days exist in both orders

	columns
}

// newSheet finds the titles: the row before the movements that has most of their words, and as many cells. Balances
// with their days may stand above it.
func newSheet(rows []table.Row, o Options) *sheet {
	t, widths, usual := &sheet{Options: o}, map[int]int{}, 0
	for _, r := range rows {
		if n := len(r.Cells); isData(r) {
			if widths[n]++; widths[n] >= widths[usual] {
				usual = n
			}
		}
	}
	first := slices.IndexFunc(rows, isData)
	begin := first
	for begin > 0 && len(rows[begin-1].Cells) == len(rows[first].Cells) && len(rows[begin-1].Filled()) > 1 {
		begin--
	}
	best := 0
	for i, r := range rows[:min(len(rows), first+headLines)] {
		score := titleScore(r)
		if score < 0 || i > first && score < 2 {
			continue
		}
		if len(r.Cells) >= usual && len(r.Filled()) > usual/2 {
			score += 2
		}
		if score > best {
			t.titles, begin, best = table.Row{Line: r.Line}, i+1, score
			for _, title := range r.Cells {
				t.titles.Cells = append(t.titles.Cells, fold(title))
			}
		}
	}
	t.above, t.rows = rows[:begin], rows[begin:]
	for _, r := range t.rows {
		t.width = max(t.width, len(r.Cells))
	}
	return t
}

// headLines is how far below the first row with a day and an amount the titles can be.
const headLines = 20

// fold returns a title or a word as it is compared.
func fold(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(text, "#")), "_", " ")), " ")
}

func isTitles(r table.Row) bool { return len(r.Cells) > 1 && titleScore(r) > 1 }

// titleScore counts the cells of a row that look like titles of days and amounts. It is below zero if one is either.
func titleScore(r table.Row) (score int) {
	if slices.ContainsFunc(r.Cells, isDay) || slices.ContainsFunc(r.Cells, isAmount) {
		return -1
	}
	for _, cell := range r.Cells {
		if slices.ContainsFunc([]*regexp.Regexp{titleDay, titleAmount, titleOut, titleIn}, func(title *regexp.Regexp) bool { return title.MatchString(fold(cell)) }) {
			score++
		}
	}
	return score
}

// findDays chooses the column with the day of the booking, or else that with the most days.
func (t *sheet) findDays() {
	most := 0
	for column := range t.width {
		days := 0
		for _, r := range t.rows {
			if isDay(r.Cell(column)) {
				days++
			}
		}
		if days > 0 && titleBooked.MatchString(t.titles.Cell(column)) && !t.ignored[column] {
			t.day = column
			break
		}
		if days > most && !t.ignored[column] {
			t.day, most = column, days
		}
	}
	t.findOrder()
}

// findOrder chooses the order of day and month in which more of the days exist, and else the one with the shorter
// time between the first and the last.
func (t *sheet) findOrder() {
	var days [2][]time.Time
	slashes := false
	for _, r := range t.rows {
		for order := range days {
			if day, ok := table.ParseDay(r.Cell(t.day), order == 1); ok {
				days[order], slashes = append(days[order], day), slashes || strings.Contains(r.Cell(t.day), "/")
			}
		}
	}
	span := func(list []time.Time) time.Duration {
		return slices.MaxFunc(list, time.Time.Compare).Sub(slices.MinFunc(list, time.Time.Compare))
	}
	switch {
	case t.Dates != "":
		t.monthFirst = t.Dates == MonthFirst
	case len(days[0]) != len(days[1]):
		t.monthFirst = len(days[1]) > len(days[0])
	case slashes && !slices.Equal(days[0], days[1]): // nobody writes the month first with points
		t.monthFirst, t.undecided = span(days[1]) < span(days[0]), true
	}
}

var (
	ownAccount = regexp.MustCompile(`^(iban )?(auftragskonto|kontoinhaber)|^own (account|iban)|^rekening(nummer)?$|^numéro de compte$|^iban/bban$|^account( number| no\.?| iban)?$`)
	// headCurrency matches a cell above the titles that may name the account's currency.
	headCurrency = regexp.MustCompile(`(?:^|: *|\d )([A-Z]{3})$`)
)

// ibanIn returns the one IBAN in a cell, or "".
func ibanIn(cell string) string {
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
