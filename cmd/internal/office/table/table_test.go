package table

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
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
		if got := Decode([]byte(file)); got != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func cells(r Row) int { return len(r.Cells) - 1 }

// read returns the rows of a file, or the error.
func read(file []byte) string {
	table, err := Read(file, cells)
	rows := table.Rows
	if err != nil {
		return err.Error()
	}
	var got []string
	for _, r := range rows {
		got = append(got, fmt.Sprintf("{%d %q}", r.Line, r.Cells))
	}
	return fmt.Sprint(got)
}

func TestKind(t *testing.T) {
	for text, want := range map[string]string{
		"{\n \"a\": 1}": "a JSON file", "\ufeff[{}]": "a JSON file", "[[1,2]]": "a JSON file", "[Time];[kWh]\n": "", " \r\n": Empty,
		"<?xml version='1.0'?>\n<!DOCTYPE html>\n<html>": "a web page", "<feed>": "", "UNA:+.? 'UNB+UNOC": "an EDIFACT message, such as MSCONS",
		"\x00\x00\x00\x18ftyp\x00\x00\x00\x00": "binary data", "t\x00;\x00k\x00W\x00h\x00": "", "%PDF-1.7": "a PDF document",
	} {
		if got := Kind([]byte(text)); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

// TestEach compares the rows of long texts with those that the library reads alone.
func TestEach(t *testing.T) {
	letters := rapid.RuneFrom([]rune("a1 ;;;\t\n\n\u00a0ä\""))
	property.Check(t, func(t *rapid.T) {
		line := strings.ReplaceAll(rapid.StringOf(letters).Draw(t, "line"), `"`, "")
		text := strings.Repeat(line, rapid.IntRange(0, 2*HeadBytes/(len(line)+1)).Draw(t, "times")) + rapid.StringOf(letters).Draw(t, "end")
		d := Dialect{Separator: rapid.SampledFrom([]rune(";\t")).Draw(t, "separator")}
		var got, want strings.Builder
		to := func(out *strings.Builder) func(Row) error {
			return func(r Row) error {
				out.WriteString(strconv.Itoa(r.Line) + strings.Join(r.Cells, "|") + "\n")
				return nil
			}
		}
		a, b := d.Each(strings.NewReader(text), to(&got)), d.eachQuoted(strings.NewReader(text), 0, to(&want))
		if got.String() != want.String() || fmt.Sprint(a) != fmt.Sprint(b) {
			t.Fatalf("got %.200q, %v; want %.200q, %v", &got, a, &want, b)
		}
	})
}

// TestLineEndsAcrossReads has a carriage return at the end of one read and its line feed in the next.
func TestLineEndsAcrossReads(t *testing.T) {
	got, err := io.ReadAll(&lineFeeds{input: iotest.OneByteReader(strings.NewReader("a\r\n\r\nb\r\rc\n\n"))})
	if string(got) != "a\n\nb\n\nc\n\n" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

func TestRead(t *testing.T) {
	for text, want := range map[string]string{
		"a;b;1,5\n\n;;\n c ; \"d;\ne\";2\n": `[{1 ["a" "b" "1,5"]} {4 ["c" "d;\ne" "2"]}]`,
		"sep=|\na|b\n":                      `[{2 ["a" "b"]}]`,
		"a\t\tb\n":                          `[{1 ["a" "" "b"]}]`,
		"a,=\"007\"\n":                      `[{1 ["a" "007"]}]`,
		"a,\"b,1\nc,d,2\n":                  `[{1 ["a" "b,1"]} {2 ["c" "d" "2"]}]`,
		"a,\"1,0\"\t,\"b \"\" ,\" \n":       `[{1 ["a" "1,0" "b \" ,"]}]`,
		"one cell\n":                        `[]`,
	} {
		if got := read([]byte(text)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// FuzzRead requires rows in the order of their lines.
func FuzzRead(f *testing.F) {
	f.Add([]byte("a;\"b\r\nc\";1\r\nd;e\"\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		table, _ := Read(file, cells)
		rows := table.Rows
		for i := 1; i < len(rows); i++ {
			if rows[i].Line <= rows[i-1].Line {
				t.Errorf("line %d follows line %d", rows[i].Line, rows[i-1].Line)
			}
		}
	})
}
