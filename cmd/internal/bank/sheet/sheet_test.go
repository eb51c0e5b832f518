package sheet

import (
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "Müller & Co, 7": "Müller & Co, 7", "=1+1": "'=1+1", " \t=1+1": "'=1+1", "-5": "'-5", "＝1+1": "'＝1+1", "x;=1+1": "x,=1+1", "a\r\n=1+1\tb": "a =1+1 b",
		";=1+1": ",=1+1", "\x00=1+1": `\u0000=1+1`,
	} {
		if got := Text(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// TestNoFormulas writes texts of others and reads the file with each separator that a spreadsheet could
// use. No cell may begin like a formula, and no row may be too many.
func TestNoFormulas(t *testing.T) {
	letters := rapid.RuneFrom([]rune("=+-@;,\t\r\n\v\f\u0085\u2028\"' |a1"))
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(letters).Draw(t, "text")
		var file strings.Builder
		if err := Write(&file, [][]string{{"Date", "Text"}, {"2026-11-30", Text(text)}}); err != nil {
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
