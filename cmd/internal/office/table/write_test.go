package table

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "Müller & Co, 7": "Müller & Co, 7", "=1+1": "'=1+1", " \t=1+1": "'=1+1", "-5": "'-5", "＝1+1": "'＝1+1", "x;=1+1": "x,=1+1", "a\r\n=1+1\tb": "a =1+1 b",
		";=1+1": ",=1+1", "\x00=1+1": `\u0000=1+1`,
	} {
		if got := harmless(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// TestNoFormulas writes texts of others and reads the file with each separator that a spreadsheet could
// use. No cell may begin like a formula, and no row may be too many.
func TestNoFormulas(t *testing.T) {
	letters := rapid.RuneFrom([]rune("=+-@;,\t\r\n\v\f\u0085\u2028\"' |a1"))
	property.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(letters).Draw(t, "text")
		var file strings.Builder
		if err := (Sheet{Rows: [][]string{{"Date", "Text"}, {"2026-11-30", text}}}).CSV(&file); err != nil {
			t.Fatal(err)
		}
		for _, separator := range ",;\t" {
			rows := csv.NewReader(strings.NewReader(strings.TrimPrefix(file.String(), byteOrderMark)))
			rows.Comma, rows.LazyQuotes, rows.FieldsPerRecord = separator, true, -1
			for n := 0; ; n++ {
				row, err := rows.Read()
				if errors.Is(err, io.EOF) && n == 2 {
					break
				}
				if err != nil || n == 2 {
					t.Fatalf("%q: row %d, %v", file.String(), n, err)
				}
				for _, cell := range row {
					if cell != "" && strings.ContainsRune("=+-@", rune(cell[0])) {
						t.Fatalf("%q has the formula %q with the separator %q", file.String(), cell, separator)
					}
				}
			}
		}
	})
}

func TestWrite(t *testing.T) {
	s := Sheet{Numbers: []string{"Amount"}, Rows: [][]string{{"Text", "Amount"}, {"=1+1", "-12.50"}, {"-5", "=A1"}, {"007", "12345678901234567.89"}}}
	var text, book bytes.Buffer
	if err := errors.Join(s.Write(&text, "a.csv"), s.Write(&book, "a.XLSX")); err != nil {
		t.Fatal(err)
	}
	if want := byteOrderMark + "Text,Amount\n'=1+1,-12.50\n'-5,'=A1\n007,12345678901234567.89\n"; text.String() != want {
		t.Errorf("got %q", &text)
	}
	if got, want := read(book.Bytes()), `[{1 ["Text" "Amount"]} {2 ["=1+1" "-12.5"]} {3 ["-5" "=A1"]} {4 ["007" "12345678901234567.89"]}]`; got != want {
		t.Errorf("got %s", got)
	}
	file, err := excelize.OpenReader(&book)
	if err != nil {
		t.Fatal(err)
	}
	for _, cell := range []string{"A2", "A3", "B3"} {
		if formula, err := file.GetCellFormula("Sheet1", cell); formula != "" || err != nil {
			t.Errorf("%s has the formula %q, %v", cell, formula, err)
		}
	}
}
