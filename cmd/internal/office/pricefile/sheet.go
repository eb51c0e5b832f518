package pricefile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// The places of the cells in a row of a sheet, and in a file without known headers.
const (
	startColumn = iota
	endColumn
	priceColumn
)

var columns = []table.Column{{Title: "start", Also: []string{"from"}}, {Title: "end", Also: []string{"until", "to"}}, {Title: "price"}}

// sheet has the cells of a file. Its prices have a decimal point.
type sheet struct {
	rows   []table.Row
	labels []label
}

// A label is a text of a file that may state the unit of its prices.
type label struct {
	line  int
	place string // one of the constants below
	text  string
}

// The places of labels, as messages name them.
const (
	inTitle  = "title"
	inHeader = "header" // of the prices
	inCells  = "unit"   // the columns currency and unit
)

func readSheet(content []byte, decimal string) (s sheet, err error) {
	t, err := table.Read(content, timesIn)
	if err != nil && table.KindOf(content) != table.Empty {
		return s, err
	}
	first := slices.IndexFunc(t.Rows, func(r table.Row) bool { return timesIn(r) > 1 || (timesIn(r) == 1 && len(r.Filled()) >= len(columns)) })
	if first < 0 {
		return s, noRows(content)
	}
	header, places, err := findColumns(t.Rows[:first], t.Rows[first])
	if err != nil {
		return s, err
	}
	s.addTitles(t.Rows[:first], header)
	s.labels = append(s.labels, label{line: header.Line, place: inHeader, text: header.Cell(places[priceColumn])})
	t.Rows = append([]table.Row{header}, t.Rows[first:]...)
	list, err := t.Below(0, decimal)
	if err != nil {
		return s, err
	}
	if len(list.Rows) == 0 {
		return s, noRows(content)
	}
	for _, r := range list.Whole {
		if header.Line == 0 && len(r.Filled()) > len(columns) {
			return s, fmt.Errorf("line %d has more than three cells: name the columns start, end and price in a header", r.Line)
		}
		s.rows = append(s.rows, table.Row{Line: r.Line, Cells: []string{r.Cell(places[startColumn]), r.Cell(places[endColumn]), r.Cell(places[priceColumn])}})
	}
	if last := s.rows[len(s.rows)-1]; list.Short > 0 || s.mayBeCut(content) {
		return s, fmt.Errorf("line %d may be cut off: download the file again, or complete the line and end it with a line break", last.Line)
	}
	s.addUnitColumns(header, list.Whole)
	return s, s.settlePrices(list, slices.Index(list.Places, places[priceColumn]))
}

// addTitles adds the labels of the lines above the header.
func (s *sheet) addTitles(above []table.Row, header table.Row) {
	for _, r := range above {
		if r.Line != header.Line {
			s.labels = append(s.labels, label{line: r.Line, place: inTitle, text: strings.Join(r.Filled(), " ")})
		}
	}
}

// addUnitColumns adds a label for each row in which the columns currency and unit change.
func (s *sheet) addUnitColumns(header table.Row, rows []table.Row) {
	var places []int
	for _, c := range []table.Column{{Title: "currency", Also: []string{"währung"}}, {Title: "unit", Also: []string{"units", "einheit"}}} {
		if at := slices.IndexFunc(header.Cells, c.Has); at >= 0 {
			places = append(places, at)
		}
	}
	var before string
	for _, r := range rows {
		var cells []string
		for _, at := range places {
			cells = append(cells, r.Cell(at))
		}
		if text := strings.TrimSpace(strings.Join(cells, " ")); text != before {
			s.labels, before = append(s.labels, label{line: r.Line, place: inCells, text: text}), text
		}
	}
}

// timesIn counts the cells of a row that have a date.
func timesIn(r table.Row) (count int) {
	for _, text := range r.Cells {
		if m, _, isSpan, ok := cell.Span(text); ok && !isSpan && m.HasDate {
			count++
		}
	}
	return count
}

func noRows(content []byte) error {
	text := strings.TrimSpace(table.Decode(content))
	if text == "" {
		return errors.New("the file is empty: check that its download succeeded")
	}
	first, _, _ := strings.Cut(text, "\n")
	return fmt.Errorf("no line has a start, an end and a price, and the first is %.60q: check the download, and write rows like 2026-10-25T12:00:00Z,2026-10-25T12:15:00Z,80.50", first)
}

// findColumns returns the header among the rows above the prices, and the places of start, end and price. It makes up a
// header, in line 0, for a file that has none.
func findColumns(above []table.Row, first table.Row) (header table.Row, places []int, err error) {
	inOrder := []int{startColumn, endColumn, priceColumn}
	if len(above) == 0 || len(above[len(above)-1].Filled()) < len(columns) {
		return table.Row{Cells: []string{"start", "end", "price"}}, inOrder, nil
	}
	header = above[len(above)-1]
	if slices.ContainsFunc(header.Cells, func(text string) bool { return text != "" && cell.IsDigit(text[0]) }) {
		return header, nil, fmt.Errorf("line %d is neither a header nor a row with times like 2026-10-25T02:00:00+01:00: correct or delete it", header.Line)
	}
	for _, c := range columns {
		// A header may continue with a zone or a unit, as in start_utc or price_eur_mwh.
		names := func(title string) bool {
			word, _, _ := strings.Cut(strings.ReplaceAll(title, "_", " "), " ")
			return c.Has(title) || c.Has(word)
		}
		if at := slices.IndexFunc(header.Cells, names); at >= 0 && !slices.ContainsFunc(header.Cells[at+1:], names) {
			places = append(places, at)
		}
	}
	switch {
	case len(places) == len(columns):
		return header, places, nil
	case len(header.Filled()) == len(columns) && len(first.Filled()) == len(columns):
		return header, inOrder, nil
	}
	return header, nil, fmt.Errorf("line %d: the header must name each of the columns start, end and price once", header.Line)
}

// mayBeCut reports whether a text ends within its last price. Without a line break, only the decimal places show that a
// number is whole.
func (s sheet) mayBeCut(content []byte) bool {
	last := s.rows[len(s.rows)-1].Cells[priceColumn]
	if table.KindOf(content) != "" || last == "" || !strings.HasSuffix(table.Decode(content), last) {
		return false
	}
	usual := 2
	for _, r := range s.rows {
		usual = max(usual, decimalPlaces(r.Cells[priceColumn]))
	}
	return decimalPlaces(last) < usual
}

func decimalPlaces(number string) int {
	if at := strings.LastIndexAny(number, ".,"); at >= 0 {
		return len(number) - at - 1
	}
	return 0
}

// settlePrices rewrites the prices as -1234.5. A list has no negative numbers, so it gets them without their signs.
func (s sheet) settlePrices(list table.List, column int) error {
	signs := make([]string, len(s.rows))
	for i, r := range list.Rows {
		if number, unit, ok := table.SplitUnit(r.Cells[column]); ok && unit == "" {
			var negative bool
			if r.Cells[column], negative = cutSign(number); negative {
				signs[i] = "-"
			}
		}
	}
	err := list.SettleNumbers(column)
	for i, r := range list.Rows {
		s.rows[i].Cells[priceColumn] = signs[i] + r.Cells[column]
	}
	return err
}

func cutSign(number string) (digits string, negative bool) { return strings.CutPrefix(number, "-") }
