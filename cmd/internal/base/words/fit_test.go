package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

func TestTableFitsTheTerminal(t *testing.T) {
	id, reference := strings.Repeat("f78a692afca6d26b", 4), strings.Repeat("12345678", 4)
	table := Table{
		Header: []string{"ID", "TIME", "AMOUNT", "REFERENCE", "TITLE"},
		Rows:   [][]string{{id, "2026-11-30 14:00:00.123 UTC", "1,025.00 EUR", reference, "New inverter for 1,000.00 EUR net"}},
		Right:  []int{2}, IDs: []string{"ID"}, Prose: "TITLE", Optional: []string{"REFERENCE", "TIME"},
		Piped: map[string]string{"ID": "DISBURSEMENT"},
	}
	for width, want := range map[terminal.Width]string{
		terminal.None: Columns([][]string{{"DISBURSEMENT", "TIME", "AMOUNT", "REFERENCE", "TITLE"}, table.Rows[0]}, 2),
		200:           Columns([][]string{table.Header, table.Rows[0]}, 2),
		120: "" +
			"ID            TIME                           AMOUNT  REFERENCE                         TITLE\n" +
			"f78a692afca6  2026-11-30 14:00:00 UTC  1,025.00 EUR  " + reference + "  New inverter for 1,000.00 EUR net\n",
		80: "" +
			"ID            TIME                           AMOUNT  TITLE\n" +
			"f78a692afca6  2026-11-30 14:00:00 UTC  1,025.00 EUR  New inverter for\n" +
			"                                                     1,000.00 EUR net\n" +
			"Hidden to fit the terminal: REFERENCE. Add | cat to see all.\n",
		43: "" +
			"ID         f78a692afca6\n" +
			"TIME       2026-11-30 14:00:00 UTC\n" +
			"AMOUNT     1,025.00 EUR\n" +
			"REFERENCE  " + reference + "\n" +
			"TITLE      New inverter for 1,000.00 EUR\n" +
			"  net\n",
	} {
		if got := table.Fit(width); got != want {
			t.Errorf("%d columns:\n%s\nwant\n%s", width, got, want)
		}
	}
}

func TestLabelledValuesWrapTheirLastColumn(t *testing.T) {
	table := Table{Rows: [][]string{{"free", "5.00 EUR", "the balance less all reserved money"}, {"held"}}}
	want := "free  5.00 EUR  the balance less all\n                reserved money\nheld\n"
	if got := table.Fit(40); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestEmptyTableKeepsItsHeaderInAPipe(t *testing.T) {
	table := Table{Header: []string{"ID", "STATE"}, Empty: "There are no withdrawals."}
	if piped, shown := table.Fit(terminal.None), table.Fit(80); piped != "ID  STATE\n" || shown != table.Empty+"\n" {
		t.Errorf("a pipe gets %q, and a terminal %q", piped, shown)
	}
}

func TestAnAccountNumberIsNeverWrapped(t *testing.T) {
	const iban = "DE89 3704 0044 0532 0130 00"
	table := Table{Header: []string{"PAYEE", "ADDRESS"}, Rows: [][]string{{"acme", `"Acme GmbH, ` + iban + `"`}}, Prose: "ADDRESS"}
	if got := table.Fit(40); !strings.Contains(got, iban) || !terminal.Width(40).Fits(got) {
		t.Errorf("got\n%s", got)
	}
}

func TestWideScriptsAlignAndWrap(t *testing.T) {
	table := Table{
		Header: []string{"TO", "AMOUNT", "TITLE"}, Right: []int{1}, Prose: "TITLE", Optional: []string{"TITLE"},
		Rows: [][]string{{"太陽光", "5.00 EUR", "パネルの交換と屋根の修理"}, {"sola", "25.00 EUR", "https://example.org/2027/123.pdf"}},
	}
	want := "" +
		"TO         AMOUNT  TITLE\n" +
		"太陽光   5.00 EUR  パネルの交換と屋根の\n" +
		"                   修理\n" +
		"sola    25.00 EUR  https://example.org/2\n" +
		"                   027/123.pdf\n"
	if got := table.Fit(40); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got, want := table.Fit(terminal.None), Columns(table.lines(), 1); got != want {
		t.Errorf("a pipe gets\n%s\nwant\n%s", got, want)
	}
}
