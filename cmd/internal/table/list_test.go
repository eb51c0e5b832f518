package table

import (
	"fmt"
	"strings"
	"testing"
)

// listOf returns the rows of a list with names and numbers, or the error.
func listOf(text string) string {
	l, err := ReadList([]byte(text), []Column{{Title: "meter", Also: []string{"meter id"}}, {Title: "size"}, {Title: "place", Optional: true}})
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
		"meter,size\na,6,5\n":                  "line 2 has more cells than the titles",
		"meter,size\na,4E+00\n":                "[{2 [a 4 ]}]",
		"meter,size,a,b\na,4\nTotal,4\n":       "[{2 [a 4 ]}]",
		"a,1\nmeter,size\nb,2\n":               "line 1 looks like a row of the list",
		"meter,size,Size\na,1,2\n":             `line 1: two columns can be "size"`,
		"meter,place\na,1\n":                   `line 1: no column has the title "size": want meter, size`,
		"a,1\nb,2\n":                           "no line has the titles of the columns",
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
		l, err := ReadList(file, []Column{{Title: "meter"}, {Title: "size"}})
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
