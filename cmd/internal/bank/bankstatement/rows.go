package bankstatement

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// row is a record of a CSV file.
type row struct {
	line  int
	cells []string
}

func (r row) cell(column int) string {
	if column < 0 || column >= len(r.cells) {
		return ""
	}
	return r.cells[column]
}

// hasDay and hasAmount report whether a cell could be a day or an amount.
func (r row) hasDay() bool {
	return slices.ContainsFunc(r.cells, func(cell string) bool { return isDay(cell, false) || isDay(cell, true) })
}

func (r row) hasAmount(money phrase.Money) bool {
	return slices.ContainsFunc(r.cells, func(cell string) bool {
		_, _, err := parseAmount(cell, money)
		return err == nil && !isDay(cell, false) && !isDay(cell, true)
	})
}

func isDay(cell string, monthFirst bool) bool {
	_, ok := parseDay(cell, monthFirst)
	return ok
}

// split reads the rows of a CSV file. If a quotation mark has no partner, each line is a row: else the row
// would swallow all lines up to the next mark.
func split(text string, separator rune) []row {
	if rows, err := records(text, separator, false, 0); err == nil {
		return rows
	}
	var rows []row
	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		list, err := records(line, separator, true, i)
		if err != nil {
			list = []row{{i + 1, []string{line}}}
		}
		rows = append(rows, list...)
	}
	return rows
}

func records(text string, separator rune, lazy bool, before int) (rows []row, err error) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma, reader.LazyQuotes, reader.FieldsPerRecord = separator, lazy, -1
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading a row: %w", err)
		}
		line, _ := reader.FieldPos(0)
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		rows = append(rows, row{before + line, cells})
	}
}

var errNoMovement = errors.New("no row has a date and an amount: want the CSV or camt.053 file of the bank")

// readTable reads a CSV file with the separator that gives the most rows with a day and an amount.
func readTable(text string, money phrase.Money, chosen Columns) (Statement, error) {
	var rows []row
	most := 0
	for _, separator := range ",;\t|" {
		list, count := split(text, separator), 0
		for _, r := range list {
			if r.hasDay() && r.hasAmount(money) {
				count++
			}
		}
		if count > most {
			rows, most = list, count
		}
	}
	if most == 0 {
		return Statement{}, errNoMovement
	}
	t := newTable(rows, money)
	if err := t.findColumns(chosen); err != nil {
		return Statement{}, err
	}
	s := t.statement()
	if len(s.Movements)+len(s.Unread) == 0 { // all amounts are 0
		return Statement{}, errNoMovement
	}
	return s, nil
}

// table is the part of a CSV file that has the movements.
type table struct {
	money      phrase.Money
	above      []row // before the titles
	titles     row   // in lower case; without cells if there are none
	rows       []row
	monthFirst bool

	// Columns. Below zero: there is none.
	day, amount, out, side, balance int
}

// newTable finds the titles and the column with the days.
func newTable(rows []row, money phrase.Money) *table {
	first := slices.IndexFunc(rows, func(r row) bool { return r.hasDay() && r.hasAmount(money) })
	t := &table{money: money, out: -1, side: -1, balance: -1}
	begin := first
	for begin > 0 && len(rows[begin-1].cells) == len(rows[first].cells) && len(filled(slices.Clone(rows[begin-1].cells)...)) > 1 {
		begin--
	}
	for i := first - 1; i >= 0; i-- {
		if isTitles(rows[i], money) {
			t.titles.cells, t.titles.line = make([]string, len(rows[i].cells)), rows[i].line
			for column, title := range rows[i].cells {
				t.titles.cells[column] = strings.ToLower(title)
			}
			begin = i + 1
			break
		}
	}
	t.above, t.rows = rows[:begin], rows[begin:]
	t.findDays()
	return t
}

func isTitles(r row, money phrase.Money) bool {
	return !r.hasDay() && !r.hasAmount(money) && slices.ContainsFunc(r.cells, func(cell string) bool {
		return slices.ContainsFunc([]*regexp.Regexp{titleDay, titleAmount, titleOut, titleIn}, func(title *regexp.Regexp) bool { return title.MatchString(strings.ToLower(cell)) })
	})
}

// findDays chooses the column with the most days. The order of day and month is the one in which more of
// them exist, and else the one with the shorter time between the first and the last.
func (t *table) findDays() {
	most, shortest := 0, time.Duration(0)
	for column := range t.width() {
		for _, monthFirst := range []bool{false, true} {
			var days []time.Time
			for _, r := range t.rows {
				if day, ok := parseDay(r.cell(column), monthFirst); ok {
					days = append(days, day)
				}
			}
			if len(days) == 0 {
				continue
			}
			span := slices.MaxFunc(days, time.Time.Compare).Sub(slices.MinFunc(days, time.Time.Compare))
			if len(days) > most || len(days) == most && column == t.day && span < shortest {
				t.day, t.monthFirst, most, shortest = column, monthFirst, len(days), span
			}
		}
	}
}

func (t *table) width() (most int) {
	for _, r := range t.rows {
		most = max(most, len(r.cells))
	}
	return most
}

var ownAccount = regexp.MustCompile(`^(iban )?auftragskonto|^own (account|iban)|^rekening$|^account( number| no\.?| iban)?$`)

// accounts returns the IBANs of the accounts that the file is about.
func (t *table) accounts() (list []string) {
	add := func(text string) {
		if own, err := sepa.FindRecipient(text); err == nil && !slices.Contains(list, own.IBAN) {
			list = append(list, own.IBAN)
		}
	}
	for _, r := range t.above {
		for _, cell := range r.cells {
			add(cell)
		}
	}
	for column, title := range t.titles.cells {
		for _, r := range t.rows {
			if ownAccount.MatchString(title) {
				add(r.cell(column))
			}
		}
	}
	return list
}
