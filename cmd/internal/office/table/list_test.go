package table

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// listOf returns the rows of a list with names and numbers, or the error.
func listOf(text string) string {
	l, err := (ListOptions{}).ReadList([]byte(text), []Column{{Title: "meter", Also: []string{"meter id"}}, {Title: "size"}, {Title: "place", Optional: true}})
	if err == nil {
		err = l.SettleNumbers(1)
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(l.Rows, l.Remarks, l.Ignored)
}

func TestReadList(t *testing.T) {
	for text, want := range map[string]string{
		"meter,size\na,1.250\n": "[{2 [a 1.250 ]}] [  ] []",
		"Our meters\n\n Size (kW) ;Notes;METER_ID;\n1,250;south;a\n;;;\n;a note;\nSize (kW);Notes;METER_ID\n3;;b\n": "[{4 [a 1.250 ]} {8 [b 3 ]}] [ kW ] [Notes]",
		"meter;size\na;1.250\nb;6,5\n":         "[{2 [a 1250 ]} {3 [b 6.5 ]}]",
		"meter;size\na;1.250\nb;6.5\n":         "[{2 [a 1.250 ]} {3 [b 6.5 ]}]",
		"meter,size\na,\"1,250.5\"\n":          "[{2 [a 1250.5 ]}]",
		"meter\tsize\na\t1 250\nb\tbig\n":      "[{2 [a 1250 ]} {3 [b big ]}]",
		"meter;size\na;4.000\n":                `line 2: "4.000" may have decimals or thousands`,
		"meter,size\na,\"4,000\"\n":            `line 2: "4,000" may have decimals or thousands`,
		"meter\tsize\na\t4,000\n":              `line 2: "4,000" may have decimals or thousands`,
		"meter;size\na;1,5\nb;1.5\n":           "line 3: the column has decimal points and decimal commas",
		"meter,size\na,1.234\nb,\"41,5\"\n":    `line 2: "1.234" may have decimals or thousands`,
		"meter,size\na,1.234\nb,\"1.041,5\"\n": "[{2 [a 1234 ]} {3 [b 1041.5 ]}]",
		"ï»¿meter,size\na,1\n":                 "[{2 [a 1 ]}]",
		"meter,size\na,6,5\n":                  "line 2 has more cells than the header",
		"meter,size\na,4E+00\n":                "[{2 [a 4 ]}]",
		"meter,size,a,b\na,4\nTotal,4\n":       "[{2 [a 4 ]}]",
		"a,1\nmeter,size\nb,2\n":               "line 1 looks like a row of the list",
		"meter,size,Size\na,1,2\n":             `line 1: two columns can be "size"`,
		"meter,place\na,1\n":                   `line 1: no column has the header "size": want meter, size`,
		"a,1\nb,2\n":                           "no line has the column headers",
		`[{"meter": "a"}]`:                     "it is a JSON file",
	} {
		if got := listOf(text); !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// FuzzList requires a cell for each column.
func FuzzList(f *testing.F) {
	f.Add([]byte("x\nSize;meter\n1.250,5;a\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		l, err := (ListOptions{}).ReadList(file, []Column{{Title: "meter"}, {Title: "size"}})
		if err != nil || l.SettleNumbers(1) != nil {
			return
		}
		for _, r := range l.Rows {
			if len(r.Cells) != 2 {
				t.Errorf("line %d has the cells %q", r.Line, r.Cells)
			}
		}
	})
}

// sizesOf returns the numbers of a list's second column after the check of its totals, or the error.
func sizesOf(file []byte, flags ...doubt.Flag) string {
	o, err := ListOptions{}.With(flags)
	if err != nil {
		return err.Error()
	}
	l, err := o.ReadList(file, []Column{{Title: "meter"}, {Title: "size", Units: []string{}}, {Title: "other", Units: []string{}, Optional: true}})
	if err != nil {
		return err.Error()
	}
	l.MoveTotals(func(r Row) bool { return cell.IsTotal(r.Cells[0]) })
	if err := l.SettleNumbers(1); err != nil {
		return err.Error()
	}
	if err := l.CheckTotals(1); err != nil {
		return err.Error()
	}
	var sizes []string
	for _, r := range l.Rows {
		sizes = append(sizes, r.Cells[1])
	}
	return strings.Join(sizes, " ")
}

func TestTheDecimalMarkIsProvenOrAsked(t *testing.T) {
	const asks = "answer with --decimal point (1,250.5) or --decimal comma (1.250,5)"
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	book := workbookOf(t, "", "<row>"+text("meter")+text("size")+"</row><row>"+firstCell+"<c><v>2.125</v></c></row><row>"+firstCell+text("1.250")+"</row>")
	for _, c := range []struct{ file, plain, point, comma string }{
		{"meter;size\na;4.000\n", asks, "4.000", "4000"},
		{"meter;size;other\na;4.000;2,5 kW\n", "4000", "4.000", "4000"},
		{"meter;size;other\na;1,250;2.5\n", asks, "1250", "1.250"},
		{"meter;size;other\na;1.250;2.5\n", asks, "1.250", "1250"},
		{"meter\tsize\na\t1.250\nb\t750\nTotal\t2000\n", "1250 750", "but all rows add up to 751.25", "1250 750"},
		{"meter\tsize\na\t1.250\nTotal\t1.250\n", asks, "1.250", "1250"},
		{"meter;size\na;1.250\nb;6,5\n", "1250 6.5", "line 3 has another decimal mark than --decimal point: correct the number, or leave the flag out", "1250 6.5"},
		{string(book), asks, "2.1250 1.250", "2.1250 1250"},
	} {
		for want, flags := range map[*string][]doubt.Flag{
			&c.plain: nil, &c.point: doubt.With("decimal", "point").Flags, &c.comma: doubt.With("decimal", "comma").Flags,
		} {
			got := sizesOf([]byte(c.file), flags...)
			if isMessage := strings.HasPrefix(got, "line "); got != *want && (!isMessage || !strings.Contains(got, *want)) {
				t.Errorf("%.60q with %v: %s, want %s", c.file, flags, got, *want)
			}
		}
	}
}

func TestTotals(t *testing.T) {
	for rows, fits := range map[string]bool{
		"a,1|b,2|Total,3": true,
		"Total,3|a,1|b,2": true,
		"a,1|Subtotal,1|b,2|Subtotal,2|Grand total,3": true,
		"a,1.26|b,2.26|Total,3.5":                     true,
		"a,1.3|b,2.3|c,0.3|Total,3.8":                 true,
		"a,x|b,2|Total,2":                             true,
		"a,1|b,2|Total,":                              true,
		"a,1|b,2|Total,4":                             false,
		"a,1|b,2|Total,0":                             false,
		"a,1.5|b,2.5|Summe:,4.5":                      false,
		"a,1|b,2|Total,\"3,000.0\"":                   false,
	} {
		got := sizesOf([]byte("meter,size\n" + strings.ReplaceAll(rows, "|", "\n") + "\n"))
		if strings.Contains(got, "has the total") == fits {
			t.Errorf("%s: %s", rows, got)
		}
	}
}
