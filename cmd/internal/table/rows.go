package table

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// Row is one record of a file, with the number of its first line.
type Row struct {
	Line  int
	Cells []string
}

// Cell returns the cell in a column, or "" if the row has no such column.
func (r Row) Cell(column int) string {
	if column < 0 || column >= len(r.Cells) {
		return ""
	}
	return r.Cells[column]
}

// Filled returns the cells that are not empty.
func (r Row) Filled() (cells []string) {
	for _, cell := range r.Cells {
		if cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

// Separators are the characters between cells, the most usual one first.
var Separators = []struct {
	Mark rune
	Name string
}{{',', "comma"}, {';', "semicolon"}, {'\t', "tab"}, {'|', "bar"}}

// Dialect is the way in which a text separates its cells.
type Dialect struct {
	Separator rune
	Lazy      bool // quotation marks within cells are ordinary characters
}

// Each calls do for all rows of a text, until it returns an error. The cells are reused.
func (d Dialect) Each(text io.Reader, do func(Row) error) error {
	records := csv.NewReader(text)
	records.Comma, records.LazyQuotes, records.TrimLeadingSpace = d.Separator, d.Lazy, d.Separator != '\t'
	records.FieldsPerRecord, records.ReuseRecord = -1, true
	for {
		cells, err := records.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading the file: %w", err)
		}
		line, _ := records.FieldPos(0)
		for i, cell := range cells {
			cells[i] = formulaText(cell)
		}
		if err := do(Row{line, cells}); err != nil {
			return err
		}
	}
}

// formulaText returns the text of a formula such as ="0042", which keeps spreadsheets from
// changing a number.
func formulaText(cell string) string {
	if len(cell) > 3 && strings.HasPrefix(cell, `="`) && strings.HasSuffix(cell, `"`) {
		return cell[2 : len(cell)-1]
	}
	return cell
}

// sampleBytes is the beginning of a text that shows its separator.
const sampleBytes = 256 << 10

// separatorLine matches the first line with which a file tells Excel its separator.
var separatorLine = regexp.MustCompile(`^"?sep=."?\n`)

// Read returns the rows of a text that are not empty, without spaces around their cells. The separator is the one
// with which the rows have the highest score. There are no rows if that is zero.
func Read(text string, score func(Row) int) (rows []Row, separator rune) {
	text = separatorLine.ReplaceAllString(text, "\n")
	most := 0
	for _, s := range Separators {
		sum := 0
		for _, r := range split(text[:min(len(text), sampleBytes)], s.Mark) {
			sum += score(r)
		}
		if sum > most {
			most, separator = sum, s.Mark
		}
	}
	if most == 0 {
		return nil, 0
	}
	return split(text, separator), separator
}

// split returns the rows of a text. If a quotation mark has no partner, each line is a row: else the row
// would swallow all lines up to the next mark.
func split(text string, separator rune) (rows []Row) {
	before := 0
	keep := func(r Row) error {
		kept := Row{before + r.Line, make([]string, len(r.Cells))}
		for i, cell := range r.Cells {
			kept.Cells[i] = strings.TrimSpace(cell)
		}
		if len(kept.Filled()) > 0 {
			rows = append(rows, kept)
		}
		return nil
	}
	if (Dialect{Separator: separator}).Each(strings.NewReader(text), keep) == nil {
		return rows
	}
	rows = nil
	for line := range strings.Lines(text) {
		if (Dialect{separator, true}).Each(strings.NewReader(strings.TrimSuffix(line, "\n")), keep) != nil {
			rows = append(rows, Row{before + 1, []string{line}})
		}
		before++
	}
	return rows
}
