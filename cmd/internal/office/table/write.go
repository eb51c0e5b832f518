package table

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Sheet is a table to write. All cells are text, except the numbers in the columns that Numbers names.
type Sheet struct {
	Rows    [][]string // the first has the titles
	Numbers []string   // titles of columns with numbers such as -12.50
	// Unmarked leaves out the byte order mark of CSV, which Excel needs for letters beyond ASCII.
	Unmarked bool
}

const byteOrderMark = "\ufeff"

var plainNumber = lazyregexp.New(`^-?[0-9]+(\.[0-9]+)?$`)

func (s Sheet) isNumber(column int, cell string) bool {
	return slices.Contains(s.Numbers, s.Rows[0][column]) && plainNumber.MatchString(cell)
}

// Write writes a workbook if the name of the file ends in .xlsx, and otherwise CSV.
func (s Sheet) Write(out io.Writer, name string) error {
	if strings.EqualFold(filepath.Ext(name), ".xlsx") {
		return s.workbook(out)
	}
	return s.CSV(out)
}

// CSV writes a file that opens in a spreadsheet with a double click.
func (s Sheet) CSV(out io.Writer) error {
	if !s.Unmarked {
		if _, err := io.WriteString(out, byteOrderMark); err != nil {
			return fmt.Errorf("write the table: %w", err)
		}
	}
	records := csv.NewWriter(out)
	for _, row := range s.Rows {
		row = slices.Clone(row)
		for i, cell := range row {
			if !s.isNumber(i, cell) {
				row[i] = harmless(cell)
			}
		}
		_ = records.Write(row) // Error returns it
	}
	if records.Flush(); records.Error() != nil {
		return fmt.Errorf("write the table: %w", records.Error())
	}
	return nil
}

// harmless returns a cell of CSV for a text. A spreadsheet calculates a cell that begins like a formula. In many
// countries it begins a new cell at each semicolon, even in a file with commas, so there are none.
func harmless(text string) string {
	text = strings.ReplaceAll(oneLine(text), ";", ",")
	if first, _ := utf8.DecodeRuneInString(text); strings.ContainsRune("=+-@＝＋－＠", first) {
		return "'" + text
	}
	return text
}

func oneLine(text string) string { return phrase.Escape(strings.Join(strings.Fields(text), " ")) }

// textFormat is the built-in format with which a cell stays text when somebody edits it.
const textFormat = 49

// workbook writes an xlsx file. A number with more digits than a spreadsheet keeps is written as text.
func (s Sheet) workbook(out io.Writer) (err error) {
	book := excelize.NewFile(excelize.Options{TmpDir: os.DevNull}) // no folder, so the names in a long sheet stay in memory
	defer func() { err = errors.Join(err, book.Close()) }()
	text, err := book.NewStyle(&excelize.Style{NumFmt: textFormat})
	if err != nil {
		return err
	}
	rows, err := book.NewStreamWriter(book.GetSheetName(0))
	if err != nil {
		return err
	}
	const width = 18 // characters
	if err := rows.SetColWidth(1, len(s.Rows[0]), width); err != nil {
		return err
	}
	for n, row := range s.Rows {
		cells := make([]any, len(row))
		for i, cell := range row {
			cells[i] = excelize.Cell{StyleID: text, Value: oneLine(cell)}
			if s.isNumber(i, cell) && len(strings.Trim(strings.Replace(cell, ".", "", 1), "-0")) <= keptDigits {
				cells[i], _ = strconv.ParseFloat(cell, 64) // it is a number
			}
		}
		if err := rows.SetRow("A"+strconv.Itoa(n+1), cells); err != nil {
			return err
		}
	}
	if err := rows.Flush(); err != nil {
		return err
	}
	return book.Write(out)
}
