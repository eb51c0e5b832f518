package statement

import (
	"bytes"
	"encoding/csv"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// november is the statement of a provider with names that try to be a formula or a script.
func november() Data {
	at := func(day int) int64 { return time.Date(2026, 11, day, 12, 0, 0, 0, time.UTC).UnixMilli() }
	sums := []api.StatementSum{
		{Reason: "settlement", Movements: 1, In: "123456", Out: "0"},
		{Reason: "refund", Movements: 1, In: "0", Out: "456"},
		{Reason: "withdrawal", Movements: 1, In: "0", Out: "50000"},
	}
	return Data{
		Statement: api.Statement{
			Page: api.Page{Facts: api.Facts{Index: 1_234, Final: true}}, Account: "sunny", Role: "provider", Asset: "BLOCK",
			From: "2026-11-01", Until: "2026-12-01", Now: at(30) + 30*24*3_600_000,
			Opening: api.StatementBalance{Total: "1000", Held: "0"}, Closing: api.StatementBalance{Total: "74000", Held: "3000"}, Sums: sums,
			Days: []api.StatementPart{{Period: "2026-11-02", Closing: api.StatementBalance{Total: "124456"}, Sums: sums[:1]}},
			Movements: []api.Movement{
				{Leaf: 41, At: at(2), Reason: "settlement", Amount: "123456", Balance: "124456", Text: "3 kWh of <script>", Meter: "=1+1"},
				{Leaf: 42, At: at(3), Reason: "refund", Amount: "-456", Balance: "124000", Text: "=HYPERLINK(1)"},
				{Leaf: 43, At: at(4), Reason: "withdrawal", Amount: "-50000", Balance: "74000", Text: "to A, B", Reference: "+49"},
			},
		},
		Money: phrase.Money{Symbol: "EUR", Decimals: 2},
	}
}

func TestTextAnswersTheQuestion(t *testing.T) {
	var out bytes.Buffer
	if err := Text(&out, november(), terminal.None); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Statement of provider sunny, November 2026\n", "Complete up to log entry 1,234,", "opening balance 2026-11-01 ", "closing balance 2026-11-30 ",
		"of which 30.00 held", "2026-11-02  +1,234.56  1,244.56", "\nsunny earned 1,230.00 EUR in November 2026.\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the text lacks %q:\n%s", want, out.String())
		}
	}
}

func TestPeriods(t *testing.T) {
	for _, test := range []struct{ from, until, now, want string }{
		{"2026-11-01", "2026-12-01", "2026-12-05", "November 2026"},
		{"2026-12-01", "2026-12-06", "2026-12-05", "December 2026 so far"},
		{"2026-12-01", "2026-12-04", "2026-12-05", "2026-12-01 to 2026-12-03"},
		{"2026-10-01", "2027-01-01", "2027-02-01", "2026-10-01 to 2026-12-31"},
		{"2026-11-05", "2026-11-06", "2026-12-05", "2026-11-05"},
	} {
		d := Data{Statement: api.Statement{From: test.from, Until: test.until, Now: date(test.now).UnixMilli()}}
		if got := d.period(); got != test.want {
			t.Errorf("%s until %s: %q, want %q", test.from, test.until, got, test.want)
		}
	}
}

// The table has plain numbers, and no text that a spreadsheet would calculate.
func TestTable(t *testing.T) {
	var out bytes.Buffer
	if err := Table(&out, november()); err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(out.String(), "\ufeff"))).ReadAll()
	if err != nil || len(rows) != 4 || len(rows[0]) != len(rows[1]) {
		t.Fatal(err, rows)
	}
	if got := strings.Join(rows[1], "|"); got != "2026-11-02|12:00:00|settlement|3 kWh of <script>|1234.56|1244.56|EUR||'=1+1|||41" {
		t.Error(got)
	}
	if rows[2][3] != "'=HYPERLINK(1)" || rows[2][4] != "-4.56" || rows[3][10] != "'+49" {
		t.Error(rows[2:])
	}
}

func TestPage(t *testing.T) {
	var out bytes.Buffer
	if err := Page(&out, november(), time.Unix(1_800_000_000, 0)); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	for _, want := range []string{"3 kWh of &lt;script&gt;", "sunny earned 1,230.00 EUR in November 2026.", `<td class="sum">&#43;1,234.56</td>`, "--ink: #1c2430"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, never := range []string{"<script", "src=", "<link", "@import", "url(", "ZgotmplZ"} {
		if strings.Contains(text, never) {
			t.Errorf("the page has %q", never)
		}
	}
}

func TestAgreementsCutsAndDebtsAreShown(t *testing.T) {
	d := november()
	d.Agreements = []api.Agreement{{
		Payer: "grant", Provider: "sunny", Ceiling: "50000", Used: "49990", Remaining: "10", Waiting: "1250",
		Warnings: []api.AgreementWarning{{Sentence: "The ceiling is reached."}},
	}, {Payer: "city", Provider: "sunny", Used: "0", Waiting: "0", Ends: 1_827_619_200_000}}
	d.Meters = []api.StatementMeter{{Meter: "roof", Unit: "MWh", Outside: "0.5", Waiting: "1.25"}, {Meter: "shed", Unit: "MWh"}}
	d.Notices = []api.StatementNotice{{Leaf: 44, At: d.Movements[2].At, Event: "cut", Text: "<b>cut</b>", Meter: "roof"}}
	d.Owed = []api.Withdrawal{{Amount: "27000", Payee: "typed twice", Reference: "return of B4"}}
	var text, sheet, page bytes.Buffer
	if err := errors.Join(Text(&text, d, terminal.None), Table(&sheet, d), Page(&page, d, time.Now())); err != nil {
		t.Fatal(err)
	}
	said := strings.Join(strings.Fields(text.String()), " ")
	for _, want := range []string{
		"grant/sunny 500.00 499.90 0.10 12.50 never", "city/sunny none 0.00 - 0.00 2027-11-30", "roof 0.5 MWh (500 kWh) 1.25 MWh (1,250 kWh) - Agreements", "2026-11-04 cut 44",
		`owed to the committee 270.00 for "typed twice", reference "return of B4"`, "Agreement grant/sunny: The ceiling is reached.",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("the text lacks %q:\n%s", want, text.String())
		}
	}
	if !strings.Contains(sheet.String(), "cut,<b>cut</b>,,,EUR,,roof,,,44") || !strings.Contains(page.String(), "&lt;b&gt;cut") || !strings.Contains(page.String(), "499.90") {
		t.Errorf("sheet and page:\n%s\n%s", sheet.String(), page.String())
	}
}
