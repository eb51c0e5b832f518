package bankstatement

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// confirmed returns the options that find the mapping of a table.
func confirmed(t *testing.T, text, flags string) Options {
	t.Helper()
	s, err := readWith(text, Options{}, flagsOf(flags))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return Options{Find: func([]string) ([]doubt.Flag, error) { return s.Layouts[0].Mapping, nil }}
}

// A convention is one way to write movements below the titles Day, Beneficiary, Kind and Sum.
type convention struct {
	flags string
	write func(cents int) (kind, sum string)
	only  int // the sign of all its movements, or 0
}

func (c convention) table(random *rand.Rand) (text, truth string) {
	text = "Day,Beneficiary,Kind,Sum\n"
	var movements []string
	for day := 13; day < 15+random.IntN(8); day++ {
		cents := 101 + random.IntN(90_000)
		if c.only < 0 || c.only == 0 && (day == 13 || day > 14 && random.IntN(2) == 0) {
			cents = -cents
		}
		kind, sum := c.write(cents)
		text += fmt.Sprintf("2026-12-%d,Firm no %d,%s,%s\n", day, day, kind, sum)
		movements = append(movements, fmt.Sprintf("12-%d %d", day, cents))
	}
	return text, strings.Join(movements, "; ")
}

func TestAMappingGivesTheTruthOrAQuestion(t *testing.T) {
	size := func(cents int) string { return fmt.Sprintf("%d.%02d", max(cents, -cents)/100, max(cents, -cents)%100) }
	by := func(cents int, in, out string) string {
		if cents < 0 {
			return out
		}
		return in
	}
	conventions := []convention{
		{flags: "--amount-column sum", write: func(c int) (string, string) { return "", by(c, "", "-") + size(c) }},
		{flags: "--out-column sum", only: -1, write: func(c int) (string, string) { return "", size(c) }},
		{flags: "--in-column sum", only: 1, write: func(c int) (string, string) { return "C", size(c) }},
		{flags: "--amount-column sum --sign-column kind --in-word inn --out-word ut", write: func(c int) (string, string) { return by(c, "inn", "ut"), size(c) }},
		{flags: "--amount-column sum", write: func(c int) (string, string) { return by(c, "C", "D"), size(c) }},
		{flags: "--out-column sum", write: func(c int) (string, string) { return "", size(c) + by(c, " CR", "") }},
	}
	random := rand.New(rand.NewPCG(89, 2))
	for range 20 {
		for i, first := range conventions {
			text, _ := first.table(random)
			o := confirmed(t, text, first.flags)
			for j, next := range conventions {
				text, truth := next.table(random)
				s, err := readText(text, o)
				if got := inShort(s); got != truth && (i == j || err == nil && s.Check() == nil) {
					t.Fatalf("convention %d after %d: %s, %v\nwant %s\n%s", j, i, got, err, truth, text)
				}
			}
		}
	}
}

func TestFlagsWinOverAMapping(t *testing.T) {
	const text = "Date,Gross,Fee,Net\n2026-12-13,800.00,-20.00,780.00\n"
	o := confirmed(t, text, "--amount-column gross --fee-column fee")
	for flags, want := range map[string]string{"": "12-13 78000", "--amount-column net": "12-13 78000", "--ignore-column fee --ignore-column net": "12-13 80000"} {
		if got := outcome(text, o, flagsOf(flags)); got != want {
			t.Errorf("%q: %s, want %s", flags, got, want)
		}
	}
}

func TestAMappingTakesNoMovementForATotal(t *testing.T) {
	const rows = "Date,Text,Amount\n2026-12-13,a,-5.00\n2026-12-14,b,-6.00\n2026-12-15,c,"
	o := confirmed(t, rows+"-11.00\n", "--end-rows total")
	if got := outcome(rows+"-7.00\n", o, nil); !strings.HasPrefix(got, "(12-13 -500; 12-14 -600; 12-15 -700 or ") {
		t.Error(got)
	}
}

func TestAMappingKeepsItsDecimalMarkOnlyForItsSeparator(t *testing.T) {
	o := confirmed(t, "Datum;Text;Betrag\n2026-12-13;a;100,50\n", "")
	if got := outcome("Datum,Text,Betrag\n2026-12-13,a,\"1,250\"\n", o, nil); got != "(12-13 125000 or 12-13 125)" {
		t.Error(got)
	}
}

func TestAMappingKeepsOnlyAnswersThatFit(t *testing.T) {
	const mixed = "2026-12-13,a,8.00 CR\n2026-12-14,b,3.00\n"
	for name, c := range map[string]struct{ first, flags, next, want string }{
		"bare amounts are new": {"2026-12-13,a,8.00 CR\n", "", mixed, "(12-13 800; 12-14 300 or 12-13 800; 12-14 -300)"},
		"or were confirmed":    {mixed, "--amount-column betrag", mixed, "12-13 800; 12-14 300"},
		"open dates":           {"25/11/2026,a,-1.00\n", "", "01/10/2026,a,-7.00\n01/11/2026,a,-1.00\n01/12/2026,b,-2.00\n", "10-01 -700; 11-01 -100; 12-01 -200"},
		"turned dates": {
			"25/11/2026,a,-1.00\n", "", "12/01/2026,a,-1.00\n12/02/2026,b,-2.00\n12/03/2026,c,-7.00\n12/04/2026,d,-4.00\n",
			"(01-12 -100; 02-12 -200; 03-12 -700; 04-12 -400 or 12-01 -100; 12-02 -200; 12-03 -700; 12-04 -400)",
		},
		"another mark": {"2026-12-13,a,-8.50\n", "", "2026-12-14,a,\"-1.250,00\"\n", `refused: its amounts have the decimal mark ",", so --decimal point does not fit this file: pass --decimal comma`},
	} {
		const titles = "Datum,Text,Betrag\n"
		if got := outcome(titles+c.next, confirmed(t, titles+c.first, c.flags), nil); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAShippedFormatConfirmsNoOtherTable(t *testing.T) {
	const payments = "Date,Beneficiary,Amount\n2026-12-13,Foundation,400.00\n"
	if got := outcome(payments, Options{Shipped: "wise"}, nil); got != "(12-13 -40000 or 12-13 40000)" {
		t.Error(got)
	}
	s, err := readWith(payments, Options{Shipped: "wise"}, flagsOf("--out-column amount"))
	if err != nil || s.Layouts[0].IsKnown {
		t.Errorf("%+v: %v", s.Layouts, err)
	}
}

func TestANamedFormatReadsADownloadWithFewerColumns(t *testing.T) {
	const text = "Date,Gross,Fee,Net,Transaction ID\n2026-12-13,820.00,-20.00,800.00,1AB\n"
	if got := outcome(text, Options{Shipped: "paypal"}, nil); got != "12-13 80000" {
		t.Error(got)
	}
}

func TestABalanceBesideDebitsIsNoCredit(t *testing.T) {
	const text = "Date,Debit,Available credit\n2026-12-13,100.00,7975.00\n2026-12-14,50.00,7925.00\n"
	if got := outcome(text, Options{}, nil); !strings.Contains(got, "12-13 -10000; 12-14 -5000") {
		t.Error(got)
	}
}

func TestPayPalNeedsNoDebitAndNoBalance(t *testing.T) {
	const text = "Date,Name,Gross,Fee,Net,From Email Address,To Email Address,Transaction ID\n" +
		"2026-12-13,City,820.00,-20.00,800.00,a@example.org,fund@example.org,1AB\n"
	if got := outcome(text, Options{}, nil); got != "12-13 80000" {
		t.Error(got)
	}
}

func TestTitlesThatProveNoDirection(t *testing.T) {
	runTables(t, map[string]tableTest{
		"a balance that ends in haben": {
			text: "Datum;Brutto;Entgelt;Netto;Guthaben\n2026-12-13;1.000,00;-25,00;975,00;7.975,00\n" +
				"2026-12-14;-500,00;0,00;-500,00;7.475,00\n2026-12-15;520,00;-20,00;500,00;7.975,00\n",
			flags: "--fee-column entgelt", want: "12-13 97500; 12-14 -50000; 12-15 50000; 700000 to 797500",
		},
		"a balance that is called credit": {
			text:  "Date,Gross,Fee,Available credit\n2026-12-13,1000.00,-25.00,7975.00\n2026-12-14,-500.00,0.00,7475.00\n",
			flags: "--fee-column fee",
			want: `(refused: the balances in the column "available credit" fit another reading, --amount-column gross: ` +
				"use these flags, or add --ignore-column 'available credit' if it has no balances or 12-13 97500; 12-14 -50000)",
		},
		"joined words":         {text: "Date,AmtCredit,AmtDebit\n2026-12-13,800.00,\n2026-12-14,,30.50\n", want: inAndOut},
		"compounds":            {text: "Datum,Zahlungseingang,Geldausgang\n2026-12-13,800.00,\n2026-12-14,,30.50\n", want: inAndOut},
		"a list of payments":   {text: "Date,Beneficiary,Amount\n2026-12-13,Foundation,400.00\n", want: "(12-13 -40000 or 12-13 40000)"},
		"a slash in the title": {text: "Date,Beneficiary A/C Name,Amount\n2026-12-13,Foundation,400.00\n", want: "(12-13 -40000 or 12-13 40000)"},
		"with signs":           {text: "Date,Beneficiary,Amount\n2026-12-13,Fund,800.00\n2026-12-14,Foundation,-30.50\n", want: inAndOut},
		"either side":          {text: "Datum,Auftraggeber/Empfänger,Betrag\n2026-12-13,Stadt,400.00\n", want: "12-13 40000"},
	})
}

func TestShippedFormats(t *testing.T) {
	samples := map[string]string{
		"paypal": "Date,Time,Name,Type,Status,Currency,Gross,Fee,Net,From Email Address,Transaction ID,Address Status,Sales Tax,Balance,Balance Impact\n" +
			"13/12/2026,10:00:00,City,Payment,Completed,EUR,820.00,-20.00,800.00,a@example.org,1AB,Non-Confirmed,0.00,1000.00,Credit\n" +
			"14/12/2026,09:00:00,Shop,Authorization,Completed,EUR,-30.50,0.00,-30.50,b@example.org,2AB,,0.00,1000.00,Memo\n" +
			"14/12/2026,11:00:00,Shop,Payment,Completed,EUR,-30.50,0.00,-30.50,b@example.org,3AB,Confirmed,0.00,969.50,Debit\n",
		"paypal-de": "Datum;Uhrzeit;Beschreibung;Währung;Brutto;Entgelt;Netto;Guthaben;Transaktionscode;Absender E-Mail-Adresse\n" +
			"13.12.2026;10:00:00;Zahlung;EUR;820,00;-20,00;800,00;1.000,00;1AB;a@example.org\n" +
			"14.12.2026;11:00:00;Zahlung;EUR;-30,50;0,00;-30,50;969,50;3AB;b@example.org\n",
		"wise": "TransferWise ID,Date,Amount,Currency,Description,Running Balance,Exchange Rate,Payee Name,Total fees\n" +
			"TRANSFER-2,14-12-2026,-30.50,EUR,Sent money,969.50,,Shop,0.50\n" +
			"TRANSFER-1,13-12-2026,800.00,EUR,Received money,1000.00,,,0.00\n",
	}
	for _, name := range ShippedFormats() {
		for _, o := range []Options{{}, {Shipped: name}} {
			s, err := readText(samples[name], o)
			if got := strings.Replace(inShort(s), "; line 3 is not booked", "", 1); err != nil || got != proven || !s.Layouts[0].IsKnown {
				t.Errorf("%s: %s, %v", name, got, err)
			}
		}
	}
}
