package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
)

func openBytes(file []byte) (*Workbook, error) {
	return OpenWorkbook(bytes.NewReader(file), int64(len(file)))
}

// allocated returns the bytes that a function allocates.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestMemoryFollowsFilledCells(t *testing.T) {
	const (
		rows  = 2_000
		near  = firstCell + `<c><v>1</v></c>`
		far   = `<c r="XFD%d"><v>7</v></c>`
		whole = `</sheetData><mergeCells><mergeCell ref="A1:XFD1048576"/></mergeCells><sheetData>`
	)
	plain := strings.Repeat("<row>"+near+"</row>", rows)
	for name, sheet := range map[string]string{
		"a far title":           "<row>" + near + fmt.Sprintf(far, 1) + "</row>" + plain,
		"a far column":          strings.Repeat("<row>"+near+fmt.Sprintf(far, 1)+"</row>", rows),
		"far cells with styles": strings.Repeat("<row>"+near+`<c r="XFD1" s="1"/></row>`, rows),
		"a full row of titles":  "<row>" + strings.Repeat(`<c><v>1</v></c>`, sheetColumns) + "</row>" + plain,
		"the last row":          plain + `<row r="1048576">` + near + "</row>",
		"one merged cell":       plain + whole,
	} {
		file := workbookOf(t, "", sheet)
		size := allocated(func() {
			if table, err := Read(file, cells); err != nil || len(table.Rows) < rows {
				t.Errorf("%s: %d rows, %v", name, len(table.Rows), err)
			}
		})
		if size > 32<<20 { // rows up to the last column have 500 MiB
			t.Errorf("%s takes %d MiB", name, size>>20)
		}
	}
}

func TestAWideGapShrinks(t *testing.T) {
	file := workbookOf(t, "", `<row>`+firstCell+`<c/><c><v>1</v></c><c r="XFD1"><v>2</v></c></row><row><c r="E2"><v>3</v></c></row>`)
	w, err := openBytes(file)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := w.WriteText("S0", &text); err != nil || text.String() != "x\t\t1\t\t\t\t2\n\t\t\t\t3\t\t\n" {
		t.Errorf("%q, %v", &text, err)
	}
	w.cells = maxWorkbookCells - sheetColumns - 10
	if err := w.WriteText("S0", io.Discard); !errors.Is(err, ErrTooLarge) {
		t.Errorf("beyond the limit of the workbook: %v", err)
	}
}

func TestLimitsOfXML(t *testing.T) {
	for sheet, want := range map[string]string{
		strings.Repeat("<a>", maxNesting):                       "more than 64 levels",
		"<!--" + strings.Repeat(" ", maxPart+HeadBytes) + "-->": "needs too much memory",
	} {
		if got := read(workbookOf(t, "", sheet)); !strings.Contains(got, want) {
			t.Errorf("%.20s: %s, want %s", sheet, got, want)
		}
	}
}

func TestEmptyCellsAtTheEndOfCSV(t *testing.T) {
	commas := strings.Repeat(",", sheetColumns-3)
	l, err := (ListOptions{}).ReadList([]byte("meter,size,"+commas+"\na,1,"+commas+"\nb,2,"+commas+"x\n"), []Column{{Title: "meter"}, {Title: "size"}})
	if err != nil || len(l.Rows) != 2 || len(l.Whole[0].Cells) != paddedCells || l.Short != 0 {
		t.Errorf("%v, %v", l.Rows, err)
	}
}

func TestTheLimitOfCells(t *testing.T) {
	line := strings.Repeat(",", 1<<15) + "x\n"
	_, err := Read([]byte(strings.Repeat(line, 300)), cells)
	if !errors.Is(err, ErrTooLarge) || !strings.Contains(err.Error(), "up to line 256") {
		t.Errorf("got %v", err)
	}
}
