package fund

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// claimOfWh returns the answers with one claim, whose meters m-1000, m-1001 and so on claim so many Wh.
func claimOfWh(claimed ...uint64) Answers {
	var rows []api.ClaimRow
	for i, wh := range claimed {
		r := api.ClaimRow{Meter: fmt.Sprint("m-", 1000+i), Decimals: 6}
		r.Unit = "MWh"
		r.Claimed.Units = unit.Plain(wh, 6)
		rows = append(rows, r)
	}
	return Answers{Rows: map[claim.Name][]api.ClaimRow{december: rows}}
}

// eligibleIn returns the Wh that a file makes eligible, in order of meter, and its notes.
func eligibleIn(a Answers, file []byte, flags []doubt.Flag) (eligible []uint64, notes []string, err error) {
	sheet, err := ReadSheet("check", file, VerdictColumns, must(table.ListOptions{}.With(flags)))
	if err != nil {
		return nil, nil, err
	}
	var f Findings
	for _, w := range slices.Concat(f.match(a, sheet)...) {
		units, _ := f.quantity(w, "eligible", w.claimed)
		eligible = append(eligible, units)
	}
	if f.noteRounding(); len(f.Problems) > 0 {
		return nil, nil, errors.New(f.Problems[0].String())
	}
	return eligible, f.Notes, nil
}

func TestCellsOfEligible(t *testing.T) {
	for _, c := range []struct{ title, cell, want string }{
		{"Eligible", "80%", "[33200] []"},
		{"Eligible", "12,5 %", "[5187] [Rounded down to the decimals of the meter: 1 row, by 0.0005 kWh in all.]"},
		{"Eligible", "33.333%", "[13833] [Rounded"},
		{"Eligible", "38,7333333333333", "[38733] [Rounded"},
		{"Eligible", "12.299999999999997", "[12300] []"},
		{"Eligible", "-2.8E-14", "[0] []"},
		{"Eligible（kWh）", "１２，５", "[12500] []"},
		{"Eligible", "٨٠٪", "[33200] []"},
		{"Eligible", "WAHR", "[41500] []"},
		{"Eligible", "FALSE", "[0] []"},
		{"Eligible", "101%", "101% is more than all"},
		{"Eligible", "20 ¤", "the market counts MWh, not"},
		{"Eligible", "#DIV/0!", "want digits"},
		{"Eligible", "ü", "write a number, a percentage, or x for all"},
		{"Eligible", "2026-03-01", "want digits"},
		{"Eligible", "0.8 (or a percentage)", "want digits"},
		{"Eligible (%)", "80", "[33200] []"},
		{"Eligible %", "80%", "[33200] []"},
		{"Eligible in percent", "0", "[0] []"},
		{"Eligible [%]", "20 kWh", "[20000] []"},
		{"Eligible (%)", "0,8", "may be a percentage or a part of 1"},
	} {
		file := "Claim;Meter;Unit;Claimed;Reason;" + c.title + "\nGRANT/Sola/2027-12;1000;kWh;41,5;sample;" + c.cell + "\n"
		eligible, notes, err := eligibleIn(claimOfWh(41_500), []byte(file), nil)
		if got := fmt.Sprint(eligible, notes, err); !strings.Contains(got, c.want) {
			t.Errorf("%s below %s: %s, want %s", c.cell, c.title, got, c.want)
		}
	}
}

func TestRowsThatNameNoMeter(t *testing.T) {
	for row, want := range map[string]string{
		"Total,,,41.5,20,":  "[20000]",
		",Sum,kWh,41.5,20,": "[20000]",
		",,,41.5,20,":       "[20000]",
		"Total,,,41.5,25,":  `line 3 has the total "25" in the column "Eligible", but all rows add up to 20`,
		",,,50,20,":         `line 3 has the total "50" in the column "Claimed"`,
		",,,kWh,%,":         `line 3: "" is no claim`,
	} {
		file := "Claim,Meter,Unit,Claimed,Eligible,Reason\ngrant/sola/2027-12,m-1000,kWh,41.5,20,sample\n" + row + "\n"
		eligible, _, err := eligibleIn(claimOfWh(41_500), []byte(file), nil)
		if got := fmt.Sprint(eligible, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", row, got, want)
		}
	}
}

func TestSharesFromVerdictToDecision(t *testing.T) {
	w := newWorld(t, "vera")
	w.passUntil(december)
	carryOut(w, "sola", w.submit(december, "Meter,kWh", "e-1,1000", "e-2,100", "e-3,100"))
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=80% Reason=sample", "e-2 Eligible=FALSE Reason=not_found", "e-3 Eligible=TRUE"))
	carryOut(w, "sola", w.contest(december, "e-1 Contest=50%", "e-2 Contest=TRUE", "e-3 Contest=FALSE"))
	decisions := []string{"e-1 Upheld=25%", "e-2 Upheld=✓", "e-3 Upheld=FALSE"}
	contested := w.answers().rowsOf(december)
	carryOut(w, "ann", w.decide(december, decisions...))
	var got []uint64
	for i, r := range w.answers().rowsOf(december) {
		got = append(got, contested[i].contested/kWh, r.restored/kWh)
	}
	if want := []uint64{100, 25, 100, 100, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("contested and restored kWh: %d, want %d", got, want)
	}
	if again := w.decide(december, decisions...); len(again.Problems)+len(again.Payloads) > 0 {
		t.Errorf("the same sheet again: %+v", again)
	}
}

// A spelling is the way in which a spreadsheet saves numbers.
type spelling struct {
	separator rune // 0 for a workbook
	mark      string
	thousands string
	yes, no   string
}

var spellings = []spelling{
	{},
	{',', ".", "", "TRUE", "FALSE"},
	{',', ".", ",", "✓", "☐"},
	{';', ",", "", "WAHR", "FALSCH"},
	{';', ",", ".", "WAHR", "FALSCH"},
	{';', ",", "\u202f", "VRAI", "FAUX"},
	{';', ".", "'", "TRUE", "FALSE"},
	{'\t', ".", ",", "TRUE", "FALSE"},
	{'\t', ",", ".", "x", "no"},
}

type percent int

func (s spelling) text(value any) string {
	switch v := value.(type) {
	case bool:
		if v {
			return s.yes
		}
		return s.no
	case percent:
		return fmt.Sprint(int(v), " %")
	case float64:
		whole, fraction, _ := strings.Cut(strconv.FormatFloat(v, 'f', -1, 64), ".")
		for at := len(whole) - 3; at > 0; at -= 3 {
			whole = whole[:at] + s.thousands + whole[at:]
		}
		return strings.TrimSuffix(whole+s.mark+fraction, s.mark)
	}
	return fmt.Sprint(value)
}

func (s spelling) file(rows [][]any) []byte {
	if s.separator == 0 {
		return workbookWith(rows)
	}
	var text strings.Builder
	lines := csv.NewWriter(&text)
	lines.Comma = s.separator
	for _, values := range rows {
		var cells []string
		for _, value := range values {
			cells = append(cells, s.text(value))
		}
		must(0, lines.Write(cells))
	}
	lines.Flush()
	return []byte(text.String())
}

func workbookWith(rows [][]any) []byte {
	book := excelize.NewFile()
	inPercent := must(book.NewStyle(&excelize.Style{NumFmt: 9}))
	for r, values := range rows {
		for c, value := range values {
			name := must(excelize.CoordinatesToCellName(c+1, r+1))
			if share, isShare := value.(percent); isShare {
				value = float64(share) / 100
				must(0, book.SetCellStyle("Sheet1", name, name, inPercent))
			}
			must(0, book.SetCellValue("Sheet1", name, value))
		}
	}
	return must(book.WriteToBuffer()).Bytes()
}

// drawEligible returns a cell, and the Wh that it means.
func drawEligible(t *rapid.T, claimed uint64) (any, uint64) {
	wh := rapid.Uint64Range(0, claimed).Draw(t, "Wh")
	switch rapid.IntRange(0, 5).Draw(t, "type") {
	case 0:
		return true, claimed
	case 1:
		return false, 0
	case 2:
		share := rapid.Uint64Range(0, 100).Draw(t, "percent")
		return percent(share), claimed * share / 100
	case 3: // the difference of two registers
		start := rapid.Uint64Range(0, 1e10).Draw(t, "start")
		return float64(start+wh)/kWh - float64(start)/kWh, wh
	case 4:
		return float64(claimed) / kWh * 14 / 15, claimed * 14 / 15
	}
	return float64(wh) / kWh, wh
}

// drawSheet returns the rows of a filled sheet with its columns in any order.
func drawSheet(t *rapid.T, claimed []uint64) (rows [][]any, eligible []uint64) {
	rows = [][]any{{"Claim", "Meter", "Unit", "Claimed", "Eligible", "Reason", "Visited by"}}
	for i, wh := range claimed {
		cell, units := drawEligible(t, wh)
		meter := rapid.SampledFrom([]any{1000 + i, fmt.Sprint("M-", 1000+i), fmt.Sprint("m-", 1000+i)}).Draw(t, "meter")
		name := rapid.SampledFrom([]string{december.String(), strings.ToUpper(december.String())}).Draw(t, "claim")
		rows = append(rows, []any{name, meter, "kWh", float64(wh) / kWh, cell, "sample", "team 2"})
		eligible = append(eligible, units)
	}
	order := rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6}).Draw(t, "order")
	for i, values := range rows {
		rows[i] = nil
		for _, at := range order {
			rows[i] = append(rows[i], values[at])
		}
	}
	return rows, eligible
}

// A filled sheet gives the truth or a question. The right answer is among those offered, and gives the truth.
func TestFilledSheetsWithTypedCells(t *testing.T) {
	var sheets, questions int
	property.Check(t, func(t *rapid.T) {
		step := rapid.SampledFrom([]uint64{1, 100, kWh}).Draw(t, "step")
		claimed := rapid.SliceOfN(rapid.Map(rapid.Uint64Range(1, 20_000), func(n uint64) uint64 { return n * step }), 1, 100).Draw(t, "claimed")
		rows, want := drawSheet(t, claimed)
		s := rapid.SampledFrom(spellings).Draw(t, "spelling")
		file, right := s.file(rows), doubt.With("decimal", "point")
		if s.mark == "," {
			right = doubt.With("decimal", "comma")
		}
		sheets++
		got, _, err := eligibleIn(claimOfWh(claimed...), file, nil)
		if q, asks := errors.AsType[*doubt.Question](err); asks {
			questions++
			if !slices.ContainsFunc(q.Answers, func(a doubt.Answer) bool { return slices.Equal(a.Flags, right.Flags) }) {
				t.Fatalf("%v does not offer %s", q, right)
			}
		} else if !slices.Equal(got, want) {
			t.Fatalf("without flags: %d, %v; want %d", got, err, want)
		}
		if got, _, err := eligibleIn(claimOfWh(claimed...), file, right.Flags); !slices.Equal(got, want) {
			t.Fatalf("with %s: %d, %v; want %d", right, got, err, want)
		}
	})
	if questions > sheets/4 {
		t.Errorf("%d of %d sheets need an answer", questions, sheets)
	}
}

// unknownMeters returns a claim of so many meters, and a sheet with as many others in as many unknown claims.
func unknownMeters(n int) (Answers, Sheet) {
	a := claimOfWh(make([]uint64, n)...)
	var file strings.Builder
	file.WriteString("Claim,Meter,Unit,Claimed,Eligible,Reason\n")
	for i := range n {
		a.Open = append(a.Open, api.Reading{Meter: fmt.Sprint("m-", 1000+i)})
		fmt.Fprintf(&file, "%s,other-%d,kWh,1,1,\ngrant/other-%[2]d/2027-12,m-1000,kWh,1,1,\n", december, i)
	}
	return a, must(ReadSheet("check.csv", []byte(file.String()), VerdictColumns, table.ListOptions{}))
}

func TestUnknownMetersTakeLinearWork(t *testing.T) {
	allocations := func(n int) float64 {
		a, sheet := unknownMeters(n)
		return testing.AllocsPerRun(1, func() { Sign(a, sheet, Sampled{}, "vera", unlimited) })
	}
	if few, many := allocations(200), allocations(800); many > 6*few {
		t.Errorf("%.0f allocations for 200 meters, and %.0f for 800", few, many)
	}
}

func BenchmarkSignUnknownMeters(b *testing.B) {
	a, sheet := unknownMeters(2_000)
	for b.Loop() {
		Sign(a, sheet, Sampled{}, "vera", unlimited)
	}
}
