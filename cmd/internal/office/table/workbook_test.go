package table

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

// workbookOf returns a workbook with the XML of rows. The styles 1 to 7 have the formats of numberFormats.
func workbookOf(t testing.TB, properties string, sheets ...string) []byte {
	t.Helper()
	const (
		main          = ` xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`
		links         = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
		numberFormats = `<numFmts><numFmt numFmtId="164" formatCode="[$-407]dd\.mm\.yy hh:mm;@"/><numFmt numFmtId="165" formatCode="[Red]#,##0.0 &quot;Wh&quot;"/><numFmt numFmtId="166" formatCode="00000"/></numFmts>
			<cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="20"/><xf numFmtId="164"/><xf numFmtId="165"/><xf numFmtId="166"/><xf numFmtId="1"/><xf numFmtId="9"/></cellXfs>`
	)
	parts := map[string]string{"xl/styles.xml": "<styleSheet" + main + ">" + numberFormats + "</styleSheet>", "xl/sharedStrings.xml": "<sst" + main + "><si><t>1.250</t></si></sst>"}
	var names, targets string
	for i, rows := range sheets {
		names += fmt.Sprintf(`<sheet name="S%d" sheetId="%d" r:id="r%[1]d"/>`, i, i+1)
		targets += fmt.Sprintf(`<Relationship Id="r%d" Type="%s/worksheet" Target="worksheets/sheet%[1]d.xml"/>`, i, links)
		parts[fmt.Sprintf("xl/worksheets/sheet%d.xml", i)] = "<worksheet" + main + "><sheetData>" + rows + "</sheetData></worksheet>"
	}
	const relationships = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">%s</Relationships>`
	parts["xl/workbook.xml"] = "<workbook" + main + ` xmlns:r="` + links + `">` + properties + "<sheets>" + names + "</sheets></workbook>"
	parts["xl/_rels/workbook.xml.rels"] = fmt.Sprintf(relationships, targets)
	parts["_rels/.rels"] = fmt.Sprintf(relationships, `<Relationship Id="r" Type="`+links+`/officeDocument" Target="xl/workbook.xml"/>`)
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for name, text := range parts {
		part, err := archive.Create(name)
		if err == nil {
			_, err = io.WriteString(part, text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

const firstCell = `<c t="inlineStr"><is><t>x</t></is></c>`

func TestCellsOfWorkbooks(t *testing.T) {
	for cell, want := range map[string]string{
		`<c><v>0.30000000000000004</v></c>`:        "0.3",
		`<c><v>1.234</v></c>`:                      "1.2340",
		`<c t="s"><v>0</v></c>`:                    "1.250",
		`<c><v>0.10000000000002274</v></c>`:        "0.100000000000023",
		`<c><v>20261222004170000000</v></c>`:       "2.026122200417E+19",
		`<c><v>1E-7</v></c>`:                       "0.0000001",
		`<c><v>123456789012345678</v></c>`:         "123456789012345678",
		`<c s="6"><v>-0.45</v></c>`:                "-0.45",
		`<c s="1"><v>46343</v></c>`:                "2026-11-17",
		`<c s="1"><v>46343.25</v></c>`:             "2026-11-17 06:00:00",
		`<c s="3"><v>46343</v></c>`:                "2026-11-17 00:00:00",
		`<c s="3"><v>46343.04166666666</v></c>`:    "2026-11-17 01:00:00",
		`<c s="2"><v>0.010416666666666666</v></c>`: "00:15:00",
		`<c s="2"><v>1</v></c>`:                    "24:00:00",
		`<c s="4"><v>1200.25</v></c>`:              "1200.25 Wh",
		`<c s="5"><v>42</v></c>`:                   "00042",
		`<c s="99"><v>42</v></c>`:                  "42",
		`<c><f>A1*2</f><v>7</v></c>`:               "7",
		`<c t="e"><v>#DIV/0!</v></c>`:              "#DIV/0!",
		`<c s="1" t="inlineStr"><is><t>46343
 a</t></is></c>`: "46343 a",
	} {
		if got := read(workbookOf(t, "", `<row r="3">`+firstCell+cell+"</row>")); got != fmt.Sprintf(`[{3 ["x" %q]}]`, want) {
			t.Errorf("%s: %s, want %s", cell, got, want)
		}
	}
}

func TestUnitsOfFormats(t *testing.T) {
	for code, want := range map[string]string{
		`#,##0.00\ [$USD]`: "1500 USD", `[$$-409]#,##0.00;[Red]\-[$$-409]#,##0.00`: "1500 $", `"MWh "0.000`: "1500 MWh", `0\ \k\W\h`: "1500 kWh", `0.0,"kWh"`: "1.5 kWh",
		`_-* #,##0.00\ "€"_-;\-* #,##0.00\ "€"_-`: "1500 €", `£0`: "1500 £", `[$-407]#,##0.00_);\(0\)`: "1500", `\+0;"debit"0`: "1500", `0.00E+00`: "1500", `General`: "1500",
	} {
		if got := (formats{styles: []format{formatOf(164, code)}}).text("1500", 0); got != want {
			t.Errorf("%s: %s, want %s", code, got, want)
		}
	}
}

func TestWorkbooks(t *testing.T) {
	row := func(n int, cell string) string { return fmt.Sprintf(`<row r="%d">%s%s</row>`, n, firstCell, cell) }
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	const one = `<c><v>1</v></c>`
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"days from 1904":                   {workbookOf(t, `<workbookPr date1904="1"/>`, row(1, `<c s="1"><v>44881</v></c>`)), `[{1 ["x" "2026-11-17"]}]`},
		"gaps and short rows":              {workbookOf(t, "", row(1, `<c r="C1" s="2"><v>0.5</v></c>`)+`<row r="2"/>`+row(5, "")+row(6, one)), `[{1 ["x" "" "12:00:00"]} {5 ["x" "" ""]} {6 ["x" "1" ""]}]`},
		"a sheet of notes":                 {workbookOf(t, "", row(1, ""), row(1, one), ""), `[{1 ["x" "1"]}]`},
		"two tables":                       {workbookOf(t, "", row(1, one), row(1, one)), `the sheets ["S0" "S1"] all have such a table`},
		"a formula without result":         {workbookOf(t, "", row(1, one)+row(2, `<c><f>B1</f><v></v></c>`)), "the formula in row 2, column 2 has no result"},
		"a formula that nobody calculated": {workbookOf(t, `<calcPr fullCalcOnLoad="1"/>`, row(1, `<c><f>50+50</f><v>0</v></c>`)), "has no result"},
		"texts among numbers":              {workbookOf(t, "", row(1, one)+row(2, text("12,5"))+row(3, text("1.250"))), `{2 ["x" "12.5"]} {3 ["x" "1.250 (as text)"]}`},
		"texts below a title":              {workbookOf(t, "", row(1, one)+row(2, text("kWh"))+row(3, text("1,250"))), `{3 ["x" "1,250"]}`},
		"merged cells": {
			workbookOf(t, "", row(1, `<c s="1"><v>46343</v></c>`+one)+row(2, "")+row(3, "")+row(4, "")+`</sheetData><mergeCells><mergeCell ref="B1:B3"/><mergeCell ref="C1:C3"/></mergeCells><sheetData>`),
			`{3 ["x" "2026-11-17" ""]} {4 ["x" "" ""]}`,
		},
		"XML that breaks":            {workbookOf(t, "", row(1, one)+row(2, `<c t="inlineStr"><is><t>a & b</t></is></c>`)+row(3, one)), "the workbook is corrupt"},
		"rows that are not in order": {workbookOf(t, "", row(2, one)+row(1, one)), "row 1 follows row 2"},
		"a row beyond the last":      {workbookOf(t, "", row(1, one)+row(2_000_000, one)), "the workbook is corrupt"},
		"a download that broke off":  {workbookOf(t, "", row(1, one))[:400], "truncated"},
	} {
		if got := read(c.file); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestLargeWorkbooksAreRefused(t *testing.T) {
	large := &zip.File{FileHeader: zip.FileHeader{Name: "xl/worksheets/sheet1.xml", UncompressedSize64: maxWorkbook + 1}}
	if checkSize(&zip.Reader{File: []*zip.File{large}}) == nil {
		t.Errorf("a sheet may have %d bytes", large.UncompressedSize64)
	}
}

// FuzzSheet requires rows in the order of their lines.
func FuzzSheet(f *testing.F) {
	f.Add(`<row r="2">` + firstCell + `<c r="D2" s="3"><f>1</f><v>46343.5</v></c></row><row><c t="s"><v>0</v></c></row>`)
	f.Fuzz(func(t *testing.T, sheet string) {
		table, _ := Read(workbookOf(t, "", sheet), cells)
		rows := table.Rows
		for i := 1; i < len(rows); i++ {
			if rows[i].Line <= rows[i-1].Line {
				t.Errorf("line %d follows line %d", rows[i].Line, rows[i-1].Line)
			}
		}
	})
}

func TestHiddenRowsThatCountGetANote(t *testing.T) {
	const cell = `<c t="inlineStr"><is><t>a</t></is></c>`
	file := workbookOf(t, "", `<row>`+cell+`</row><row hidden="1">`+cell+cell+`</row><row hidden="1"><c s="1"/></row><row hidden="0">`+cell+`</row>`)
	got, err := Read(file, func(Row) int { return 1 })
	if err != nil || len(got.Rows) != 3 || !strings.Contains(got.Hidden, `"S0" has 1 hidden row.`) {
		t.Errorf("%d rows, %q: %v", len(got.Rows), got.Hidden, err)
	}
}

func TestAFileParsesEachSheetOnce(t *testing.T) {
	file := File{Content: workbookOf(t, "", "<row>"+firstCell+"</row>")}
	score := func(Row) int { return 1 }
	first, err := file.Read(score)
	if err != nil {
		t.Fatal(err)
	}
	first.Rows[0].Cells[0] = "changed by a reader"
	book, parsed := file.book, file.book.cells
	second, err := file.Read(score)
	if err != nil || second.Rows[0].Cell(0) != "x" || file.book != book || book.cells != parsed {
		t.Errorf("%v, after parsing %d more cells: %v", second.Rows, book.cells-parsed, err)
	}
}
