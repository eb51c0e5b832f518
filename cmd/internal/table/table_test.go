package table

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

func TestDecode(t *testing.T) {
	const want = "Gebühr;12,50 €\nx\n"
	encode := func(e interface{ String(string) (string, error) }) string {
		text, err := e.String(want)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for name, file := range map[string]string{
		"UTF-8":                 want,
		"with a mark":           "\ufeff" + want,
		"Windows":               strings.ReplaceAll(want, "\n", "\r\n"),
		"an old Mac":            strings.ReplaceAll(want, "\n", "\r"),
		"Windows-1252":          encode(charmap.Windows1252.NewEncoder()),
		"UTF-16":                encode(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()),
		"UTF-16 without a mark": encode(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder()),
		"the other byte first":  encode(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder()),
	} {
		if got, err := Decode([]byte(file)); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func cells(r Row) int { return len(r.Cells) - 1 }

func TestRead(t *testing.T) {
	for text, want := range map[string]string{
		"a;b;1,5\n\n;;\n c ; \"d;\ne\";2\n": `[{1 ["a" "b" "1,5"]} {4 ["c" "d;\ne" "2"]}]`,
		"sep=|\na|b\n":                      `[{2 ["a" "b"]}]`,
		"a\t\tb\n":                          `[{1 ["a" "" "b"]}]`,
		"a,=\"007\"\n":                      `[{1 ["a" "007"]}]`,
		"a,\"b,1\nc,d,2\n":                  `[{1 ["a" "b,1"]} {2 ["c" "d" "2"]}]`,
		"one cell\n":                        `[]`,
	} {
		rows, _ := Read(text, cells)
		var got []string
		for _, r := range rows {
			got = append(got, fmt.Sprintf("{%d %q}", r.Line, r.Cells))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// FuzzRead requires rows in the order of their lines.
func FuzzRead(f *testing.F) {
	f.Add([]byte("a;\"b\r\nc\";1\r\nd;e\"\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		text, err := Decode(file)
		if err != nil {
			t.Fatal(err)
		}
		rows, _ := Read(text, cells)
		for i := 1; i < len(rows); i++ {
			if rows[i].Line <= rows[i-1].Line {
				t.Errorf("line %d follows line %d", rows[i].Line, rows[i-1].Line)
			}
		}
	})
}
