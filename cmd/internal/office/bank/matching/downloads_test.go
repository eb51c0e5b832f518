package matching

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
)

func tableOf(t *testing.T, lines ...string) bankstatement.Statement {
	t.Helper()
	s, err := bankstatement.Parse([]byte(strings.Join(lines, "\n")), bankstatement.Options{Money: euros})
	if err != nil || s.Check() != nil {
		t.Fatal(lines, err, s.Check())
	}
	return s
}

// TestCellsOfTwoDownloads records one table, and gives another whose first row has the same day and amount. A row is
// its time, and the cells below the further titles.
func TestCellsOfTwoDownloads(t *testing.T) {
	const payer = "AT611904300234573201;MD2024000001;KD10023456;VT20249911;"
	for name, test := range map[string]struct {
		titles, first, second string
		want                  Outcome
	}{
		"a fifth code":             {"Payer IBAN;Mandate;Customer;Contract;Receipt", ";" + payer + "R10417", ";" + payer + "R10562", Open},
		"in the same second":       {"Payer IBAN;Mandate;Customer;Contract;Receipt", "06:00:03;" + payer + "R10417", "06:00:03;" + payer + "R10562", Open},
		"a fifth code and a time":  {"Payer IBAN;Mandate;Customer;Contract;Receipt", "09:01:10;" + payer + "R10417", "09:07:45;" + payer + "R10562", Now},
		"a dotted receipt":         {"Receipt", ";2026.101", ";2026.102", Open},
		"receipts that count":      {"Kod", ";101\n;102", ";103\n;104", Open},
		"a receipt":                {"Receipt", ";R10417", ";R10562", Now},
		"a receipt that is empty":  {"Receipt;Kod", ";;K77120", ";R10562;K77120", Open},
		"an unknown code":          {"Kod", ";R10417", ";R10562", Open},
		"that and a time":          {"Kod", "09:01:10;R10417", "10:30:00;R10562", Now},
		"a name in one second":     {"Remitter", "06:00:03;Acme", "06:00:03;Bolt", Open},
		"a time beside midnight":   {"Godzina", "00:00:00;09:01:10", "00:00:00;09:07:45", Open},
		"a placeholder":            {"Kod", "14:03:11;", "00:00:00;", Open},
		"a nightly run":            {"Kod", "14:03:11;", "22:00:00;", Open},
		"a statement's number":     {"Statement", ";PROV-0000", ";2026/0012", Open},
		"that and a placeholder":   {"Statement", "14:03:11;PROV-0001", "23:59:59;2026/0012", Open},
		"a provisional receipt":    {"Receipt", ";PROV-0000", ";R10562", Open},
		"one receipt at two times": {"Receipt", "14:03:11;R10417", "14:05:52;R10417", Open},
		"exported later":           {"Exported at", ";2026-12-24 08:00:00", ";2026-12-25 09:30:11", Before},
		"exported on its day":      {"Exported at", ";2026-12-23 18:02:03", ";2026-12-25 09:30:11", Before},
		"twice on its day":         {"Exported at", ";2026-12-23 08:02:03", ";2026-12-23 19:31:11", Open},
		"another available sum":    {"Kod;Available balance", ";K77120;1005.00", ";K77120;1010.00", Before},
		"an export with a number": {
			"Export;Exported at", ";X50017;2026-12-23 08:02:03", ";X50018;2026-12-23 19:31:11\n;X50018;2026-12-23 19:31:11", Open,
		},
	} {
		download := func(rows string) bankstatement.Statement {
			lines := []string{"Description;Amount;Date;" + test.titles}
			for i, row := range strings.Split(rows, "\n") {
				lines = append(lines, fmt.Sprintf("payer/city;+%d.00;2026-12-23 %s", 45+7*i, row))
			}
			return tableOf(t, lines...)
		}
		a := &admins{t, ledgerOf(nil)}
		a.finish(download(test.first))
		results := a.give(download(test.second))
		if r := results[slices.IndexFunc(results, func(r *Result) bool { return r.Amount.Int64() == 4500 })]; r.Outcome != test.want {
			t.Errorf("%s: %v", name, r)
		}
	}
}

// A column gives a cell to a payment in a download.
type column struct {
	title string
	cell  func(payment, download int) string
}

// Columns that identify a payment, that change with the download, and that do neither.
var (
	identifying = []column{
		{"Receipt", func(p, _ int) string { return fmt.Sprintf("R%05d", 10417+131*p) }},
		{"Kod", func(p, _ int) string { return fmt.Sprintf("2026.%d", 101+p) }},
		{"Numer", func(p, _ int) string { return fmt.Sprint(101 + p) }},
		{"Godzina", func(p, _ int) string { return fmt.Sprintf("09:%02d:17", 1+p) }},
	}
	changing = []column{
		{"Statement", func(_, d int) string { return []string{"PROV-0001", "2026/0012"}[d] }},
		{"Exported at", func(_, d int) string { return fmt.Sprintf("2026-12-%d 08:1%d:21", 24+d, d) }},
		{"Position", func(p, d int) string { return fmt.Sprintf("S%d-%03d", 70+d, p+1) }},
	}
	constant = []string{"AT611904300234573201", "MD2024000001", "KD10023456", "VT20249911", "ZZ55512345"}
)

// TestRandomDownloads gives two downloads of equal payments on one day, which may overlap. Either the books have each
// payment once, or a decision is needed.
func TestRandomDownloads(t *testing.T) {
	tables, asked := 5*int(*banks), 0
	for seed := range tables {
		random := rand.New(rand.NewPCG(*firstBank+uint64(seed), 2))
		columns := []column{identifying[random.IntN(len(identifying))]}
		if random.IntN(2) == 0 {
			columns = append(columns, changing[random.IntN(len(changing))])
		}
		for i, code := range constant[:random.IntN(len(constant)+1)] {
			columns = append(columns, column{"Pole " + string(rune('A'+i)), func(_, _ int) string { return code }})
		}
		random.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
		end := 1 + random.IntN(3)
		begin := random.IntN(end + 1)
		all := max(end, begin+1+random.IntN(3))
		a := &admins{t, ledgerOf(nil)}
		a.finish(tableOf(t, rowsOf(columns, 0, 0, end)...))
		second := rowsOf(columns, 1, begin, all)
		results := a.give(tableOf(t, second...))
		if slices.ContainsFunc(results, func(r *Result) bool { return r.Outcome == Open }) {
			asked++
		} else if a.money("") != int64(4550*all) {
			t.Fatalf("seed %d: want %d payments\n%s\n%s", seed, all, strings.Join(second, "\n"), listing(a.Ledger, results))
		}
	}
	if asked > tables*3/4 {
		t.Errorf("%d of %d tables needed a decision", asked, tables)
	}
}

func rowsOf(columns []column, download, begin, end int) []string {
	lines := []string{"Date;Description;Amount"}
	for _, c := range columns {
		lines[0] += ";" + c.title
	}
	for p := begin; p < end; p++ {
		line := "2026-12-23;payer/city;+45.50"
		for _, c := range columns {
			line += ";" + c.cell(p, download)
		}
		lines = append(lines, line)
	}
	return lines
}
