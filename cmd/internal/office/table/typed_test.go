package table

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestBuiltInFormats(t *testing.T) {
	for want, ids := range map[string][]int{
		"46343.5":             {0, 1, 2, 3, 4, 11, 12, 13, 37, 38, 39, 40, 41, 43, 48, 49, 59, 60, 61, 62, 69, 70},
		"46343.5 ¤":           {5, 6, 7, 8, 42, 44, 63, 64, 65, 66},
		"4634350%":            {9, 10, 67, 68},
		"2026-11-17 12:00:00": {14, 17, 18, 22, 27, 31, 32, 35, 36, 45, 47, 50, 58, 71, 74, 75, 77, 80, 81},
	} {
		for _, id := range ids {
			f := formats{styles: []format{builtIn(id)}, epoch: time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)}
			if got := f.text("46343.5", 0); got != want {
				t.Errorf("format %d: %s, want %s", id, got, want)
			}
		}
	}
}

func TestTypesOfOwnFormats(t *testing.T) {
	for _, c := range []struct{ code, number, want string }{
		{`0%`, "0.8", "80%"},
		{`0.00\ %`, "0.07", "7%"},
		{`[$-407]0.0%;[Red]\-0.0%`, "0.12345", "12.3450%"},
		{`0"%"`, "80", "80 %"},
		{`0\%`, "80", "80 %"},
		{`"TRUE";"TRUE";"FALSE"`, "1", "TRUE"},
		{`"WAHR";"WAHR";"FALSCH"`, "0", "FALSE"},
		{`"✓";;`, "1", "TRUE"},
		{`BOOLEAN`, "1", "TRUE"},
		{`yyyy-mm-dd`, "-412.5", "-412.5 (as a date)"},
	} {
		if got := (formats{styles: []format{formatOf(164, c.code)}}).text(c.number, 0); got != c.want {
			t.Errorf("%s as %s: %s, want %s", c.number, c.code, got, c.want)
		}
	}
}

func TestTypesOfCells(t *testing.T) {
	for cell, want := range map[string]string{
		`<c t="b"><v>1</v></c>`:                             "TRUE",
		`<c t="b"><f>A1="y"</f><v>0</v></c>`:                "FALSE",
		`<c t="b"><v>true</v></c>`:                          "TRUE",
		`<c t="e"><f>NA()</f><v>#N/A</v></c>`:               "#N/A",
		`<c t="e"><v>7</v></c>`:                             "#7",
		`<c t="d" s="1"><v>2026-11-17T00:00:00Z</v></c>`:    "2026-11-17",
		`<c t="d" s="3"><v>2026-11-17T00:00:00</v></c>`:     "2026-11-17T00:00:00",
		`<c t="d"><v>2026-11-17T06:30:00</v></c>`:           "2026-11-17T06:30:00",
		`<c t="str"><f>"a"</f><v>a_x000D_ b_x005F_</v></c>`: "a b_",
		`<c t="inlineStr"><is><r><t>m-</t></r><r><rPr><b/></rPr><t>1</t></r><rPh><t>no</t></rPh></is></c>`: "m-1",
	} {
		if got := read(workbookOf(t, "", "<row>"+firstCell+cell+"</row>")); got != fmt.Sprintf(`[{1 ["x" %q]}]`, want) {
			t.Errorf("%s: %s, want %s", cell, got, want)
		}
	}
}

// Spreadsheets disagree on a cell without a style in a column or a row of percentages.
func TestStylesOfRowsAndColumns(t *testing.T) {
	const (
		column = `</sheetData><cols><col min="2" max="2" style="7"/></cols><sheetData><row>`
		row    = `<row s="7" customFormat="1">`
	)
	for _, begin := range []string{column, row} {
		for cell, want := range map[string]string{
			`<c><v>0.8</v></c>`:       "0.8 (or a percentage)",
			`<c><v>800</v></c>`:       "800",
			`<c s="0"><v>0.8</v></c>`: "0.8",
			`<c s="7"><v>0.8</v></c>`: "80%",
		} {
			if got := read(workbookOf(t, "", begin+firstCell+cell+"</row>")); got != fmt.Sprintf(`[{1 ["x" %q]}]`, want) {
				t.Errorf("%s%s: %s, want %s", begin, cell, got, want)
			}
		}
	}
}

func TestTicksAndShares(t *testing.T) {
	for want, cells := range map[string]string{
		"ticked": "TRUE|Wahr|VRAI|ИСТИНА|✓|✔️|☑|X|yes|all",
		"empty":  "FALSE|FALSCH|faux|☐|no|None",
		"4/5":    "80%|80 %|80\u00a0%|80,0\u202f%|80.000%|%80|80 percent",
		"other":  "|1|0|0.8|✗|-80%|80%%|8 0%|80 kWh",
	} {
		for cell := range strings.SplitSeq(cells, "|") {
			got := "other"
			if share, isShare := Share(cell); isShare {
				got = share.String()
			}
			if ticked, isBox := Tick(cell); ticked {
				got = "ticked"
			} else if isBox {
				got = "empty"
			}
			if got != want {
				t.Errorf("%q: %s, want %s", cell, got, want)
			}
		}
	}
}

func TestMeterDataHaveNoNoise(t *testing.T) {
	w, err := openBytes(workbookOf(t, "", `<row><c><v>0.1249999999999091</v></c><c s="4"><v>413.30000000001746</v></c><c><v>-2.8E-14</v></c></row>`))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := w.WriteText("S0", &text); err != nil || text.String() != "0.1250\t413.3 Wh\t0\n" {
		t.Errorf("%q, %v", &text, err)
	}
}

func TestWithoutNoise(t *testing.T) {
	for number, want := range map[string]string{
		"0.100000000000023": "0.1", "-99.9999999999999": "-100", "-0.0000000000000284": "0", "123456789012.29999": "123456789012.3",
		"0.105": "0.105", "0.0999999": "0.0999999", "0.333333333333333": "0.333333333333333", "12": "12", "1.00000000001 €": "1.00000000001 €",
	} {
		if got := WithoutNoise(number, 2); got != want {
			t.Errorf("%s: %s, want %s", number, got, want)
		}
	}
}
