// Package sheet writes CSV files that open in a spreadsheet with a double click: numbers have a decimal
// point and no separators, days are written as 2026-11-30, and no text is calculated.
package sheet

import (
	"encoding/csv"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
)

// byteOrderMark at the beginning of a file makes Excel read it as UTF-8.
const byteOrderMark = "\ufeff"

// Write writes rows, of which the first has the titles.
func Write(out io.Writer, rows [][]string) error {
	if _, err := io.WriteString(out, byteOrderMark); err != nil {
		return fmt.Errorf("write the table: %w", err)
	}
	if err := csv.NewWriter(out).WriteAll(rows); err != nil {
		return fmt.Errorf("write the table: %w", err)
	}
	return nil
}

// Text returns a cell with a text that somebody else chose, on one line. A spreadsheet calculates a cell
// that begins like a formula. In many countries it begins a new cell at each semicolon, even in
// a file with commas, so there are none.
func Text(text string) string {
	text = strings.ReplaceAll(words.Line(text), ";", ",")
	if first, _ := utf8.DecodeRuneInString(text); strings.ContainsRune("=+-@＝＋－＠", first) {
		return "'" + text
	}
	return text
}
