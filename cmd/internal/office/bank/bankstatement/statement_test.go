package bankstatement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

func readText(text string, o Options) (Statement, error) {
	if o.Money == (phrase.Money{}) {
		o.Money = euros
	}
	return Parse([]byte(text), o)
}

// inShort returns the days, amounts and balances of a statement.
func inShort(s Statement) string {
	var parts []string
	for _, m := range s.Movements {
		parts = append(parts, m.Date.Format("01-02")+" "+m.Amount.String())
	}
	for _, u := range s.Unread {
		parts = append(parts, fmt.Sprintf("line %d: %s", u.Line, u.Problem))
	}
	for _, u := range s.Unbooked {
		parts = append(parts, fmt.Sprintf("line %d is not booked", u.Line))
	}
	if len(s.Gaps) > 0 {
		parts = append(parts, "a gap")
	}
	if s.Closing != nil {
		parts = append(parts, fmt.Sprintf("%v to %v", s.Opening, s.Closing))
	}
	return strings.Join(parts, "; ")
}

// TestBanks reads the same two movements as different banks write them: 1,500.00 came in, 7.50 went out.
func TestBanks(t *testing.T) {
	const both, balances = "12-03 150000; 12-04 -750", "; 100000 to 249250"
	for name, test := range map[string]struct{ text, want string }{
		"two columns":                 {"Account,12345\nOpening balance,1000.00\nDate,Details,Paid out,Paid in,Balance\n03/12/2026,\"BANK 1, City\",,\"1,500.00\",\"2,500.00\"\n04/12/2026,wire 12,7.50,,\"2,492.50\"\n", both + balances},
		"German":                      {"Buchungstag;Valuta;Verwendungszweck;Betrag;W\xe4hrung\n03.12.26;03.12.26;SVWZ+Bank 1;1.500,00;EUR\n04.12.26;05.12.26;wire 12;-7,50;EUR\n", both},
		"a column for signs":          {"Datum;Text;Umsatz;S/H\n03.12.2026;Bank 1;1.500,00;H\n04.12.2026;wire 12;7,50;S\n", both},
		"the newest first":            {"Date\tText\tAmount\tBalance\n2026-12-04\twire 12\t-7.50\t2492.50\n2026-12-03\tBank 1\t1500\t2500.00\n", both + balances},
		"no titles":                   {"2026-12-03,Bank 1,500,1500.00,2500.00\n2026-12-04,wire 12,800,-7.50,2492.50\n", both + balances},
		"month first":                 {"Date|Text|Amount\n12/03/2026|Bank 1|€1,500.00\n12/04/2026|wire 12|(€7.50)\n", both},
		"names of months":             {"Date,Text,Amount\n3-Dec-2026,Bank 1,1'500.00 CR\n\"4. Dez. 2026\",wire 12,7.50 DR\n", both},
		"packed days":                 {"Date,Text,Amount\n20261203,Bank 1,+1500.00\n20261204,wire 12,−7.50\n", both},
		"more text and a sum":         {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n,of the city,\n2026-12-04,wire 12,-€7.50\nTotal,,1492.50\n,Total,1492.50\n", both},
		"the present balance":         {"Date,Text,Amount,Balance\n2026-12-03,Bank 1,1500.00,9.00\n2026-12-04,wire 12,-7.50,9.00\n2026-12-05,x,1.00,9.00\n", both + "; 12-05 100"},
		"foreign currency":            {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n2026-12-04,wire 12,-7.50\n2026-12-04,wire 13,USD 7.50\n", both + "; line 4: it is in USD, and the cluster keeps EUR"},
		"an open quote":               {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n2026-12-03,\"x,5.00\n2026-12-04,wire 12,-7.50\n", both + "; line 3: its amount cannot be read"},
		"unreadable rows":             {"Date,Text,Amount\n07. Dez,x,5.00\n2026-12-03,Bank 1,1500.00\n2026-12-04,y,five\n2026-12-04,wire 12,-7.50\n", both + "; line 2: its date cannot be read; line 4: its amount cannot be read"},
		"the euro sign of Windows":    {"Buchungsdatum;Text;Betrag\r\n03.12.2026;Bank 1;1.500,00 \x80\r\n04.12.2026;Geb\xfchr;-7,50 \x80\r\n", both},
		"D and K":                     {"Date,Details,Amount,Currency,D/K\n2026-12-03,x,1500.00,EUR,K\n2026-12-04,y,7.50,EUR,D\n", both},
		"Debet and Credit":            {"Datum;Omschrijving;Bedrag;Soort\n03-12-2026;x;1500,00;Credit\n04-12-2026;y;7,50;Debet\n", both},
		"a minus and a word":          {"Date,Details,Amount,D/C\n2026-12-03,x,1500.00,C\n2026-12-04,y,-7.50,D\n", both},
		"debits with a minus":         {"Date,Text,Debit,Credit\n2026-12-03,x,,1500.00\n2026-12-04,y,-7.50,\n", both},
		"titles with the word amount": {"Date,Text,Debit Amount,Credit Amount\n2026-12-04,y,7.50,\n", "12-04 -750"},
		"a debit that is taken back":  {"Date,Text,Debit,Credit\n2026-12-03,x,,1500.00\n2026-12-04,y,7.50,\n2026-12-05,z,2.00,\n2026-12-06,z,-2.00,\n", both + "; 12-05 -200; 12-06 200"},
		"a debit that may be":         {"Date,Text,Debit,Credit\n2026-12-04,y,-7.50,\n2026-12-05,z,-2.00,\n2026-12-06,z,2.00,\n", "12-04 -750; 12-05 -200; line 4: it is a debit without a minus, and most have one: it is not clear whether it takes one back"},
		"a reverted row":              {"Started Date,Completed Date,Text,Amount,State,Balance\n2026-12-02,2026-12-03,x,1500.00,COMPLETED,2500.00\n2026-12-03,,y,80.00,REVERTED,\n2026-12-04,2026-12-04,z,-7.50,COMPLETED,2492.50\n", both + "; line 3 is not booked" + balances},
		"a status without a title":    {"Buchungstag;Betrag;Info\n03.12.26;1500,00;Umsatz gebucht\n04.12.26;-7,50;Umsatz gebucht\n04.12.26;9,00;Umsatz vorgemerkt\n", both + "; line 4 is not booked"},
		"an unknown status":           {"Date,Amount,Status\n2026-12-03,1500.00,Booked\n2026-12-04,-7.50,Held\n", `12-03 150000; line 3: "Held" in the column "status" does not say whether it is booked: if it is, add --booked-word "Held", else --unbooked-word`},
		"a column for currencies":     {"Date,Amount,Currency,Original currency\n2026-12-03,1500.00,EUR,CHF\n2026-12-04,-7.50,eur,\n2026-12-04,9.00,USD,USD\n", both + "; line 4: it is in USD, and the cluster keeps EUR"},
		"a currency in the title":     {"Date,Text,Amount (USD)\n2026-12-03,x,9.00\n", "line 2: it is in USD, and the cluster keeps EUR"},
		"a currency above it":         {"Currency,GBP\nDate,Text,Amount\n2026-12-03,x,9.00\n", "line 3: it is in GBP, and the cluster keeps EUR"},
		"a dollar sign":               {"Date,Text,Amount\n2026-12-03,x,$9.00\n", "line 2: it is in $, and the cluster keeps EUR"},
		"balances as rows":            {"Date,Text,Amount\n2026-12-01,Opening balance,1000.00\n2026-12-03,x,1500.00\n2026-12-04,y,-7.50\n2026-12-04,Closing balance,2492.50\n", both + balances},
		"the closing one first":       {"Datum;Text;Betrag\n04.12.2026;Neuer Kontostand;2.492,50\n04.12.2026;y;-7,50\n03.12.2026;x;1.500,00\n03.12.2026;Anfangssaldo;1.000,00\n", both + balances},
		"balances that differ":        {"Opening balance;1000,00\nDate;Text;Amount\n2026-12-03;x;1500,00\nClosing balance;;2492,50\n", "12-03 150000; a gap" + balances},
		"fees on top":                 {"Date,Text,Amount,Fee,Balance\n2026-12-02,w,10.00,0.00,1010.00\n2026-12-03,x,1500.00,10.00,2500.00\n2026-12-04,y,-7.00,0.50,2492.50\n", "12-02 1000; 12-03 149000; 12-04 -700; 12-04 -50" + balances},
		"fees that are included":      {"Date,Text,Amount,Fee,Balance\n2026-12-03,x,1500.00,0.00,2500.00\n2026-12-04,y,-7.50,0.50,2492.50\n", both + balances},
		"three decimals":              {"Date,Text,Amount\n2026-12-03,x,1500.00\n2026-12-04,y,-7.500\n", both},
		"thousands":                   {"Date;Text;Amount\n2026-12-03;x;1.500\n2026-12-04;y;-7,50\n", both},
		"a comma that splits":         {"Date,Text,Amount\n2026-12-03,x,1500.00\n2026-12-04,y,-7,50\n", "12-03 150000; line 3: it has more cells than there are titles, so a comma may have split an amount: take the file as the bank wrote it"},
		"a status among other words":  {"Date,Amount,Result\n2026-12-03,-1.00,REVERTED\n2026-12-04,2.00,ODD\n", `line 3: "ODD" in the column "result" does not say whether it is booked: if it is, add --booked-word "ODD", else --unbooked-word; line 2 is not booked`},
		"two statuses":                {"Date,Amount,Bank status,Payment status\n2026-12-03,1.00,OK,Reverted\n", "line 2 is not booked"},
		"a missing status":            {"Date,Amount,Status\n2026-12-03,1.00,Booked\n2026-12-04,2.00,\n", `12-03 100; line 3: "" in the column "status" does not say whether it is booked: if it is, add --booked-word "", else --unbooked-word`},
		"a status for a day":          {"Buchungstag;Valuta;Betrag\noffen;--;9,00\n03.12.26;03.12.26;1,00\n", "12-03 100; line 2 is not booked"},
		"a heading for pending rows":  {"Vorgemerkte Umsätze\nDatum;Betrag\n04.12.26;9,00\nGebuchte Umsätze\nDatum;Betrag\n03.12.26;1,00\n", "12-03 100; line 3 is not booked"},
		"a remark on them":            {"Vorgemerkte Umsätze sind nicht enthalten\nDatum;Betrag\n03.12.26;1,00\n", "12-03 100"},
		"currencies under any title":  {"Date,Amount,Cur\n2026-12-03,1.00,EUR\n2026-12-04,2.00,RON\n", "12-03 100; line 3: it is in RON, and the cluster keeps EUR"},
		"a currency first":            {"Date,USD Amount\n2026-12-03,1.00\n", "line 2: it is in USD, and the cluster keeps EUR"},
		"one below its label":         {"#Waluta;\nPLN;\n#Data;#Opis;#Kwota\n2026-12-03;x;1,00\n", "line 4: it is in PLN, and the cluster keeps EUR"},
		"one behind it":               {"Account currency: USD\nDate,Amount\n2026-12-03,1.00\n", "line 3: it is in USD, and the cluster keeps EUR"},
		"a head with titles' words":   {"Umsatzanzeige;Datei erstellt am: 05.12.2026\nZeitraum;Dezember\nBuchung;Wertstellungsdatum;Text;Saldo;Betrag\n03.12.2026;03.12.2026;x;2.500,00;1.500,00\n04.12.2026;04.12.2026;y;2.492,50;-7,50\n", both + balances},
		"unknown titles":              {"Kedy;Co;Kolko\n03.12.2026;x;1500,00\n04.12.2026;y;-7,50\n", both},
		"whole amounts":               {"Datum;Betrag\n03.12.2026;1.000\n04.12.2026;-50\n", "12-03 100000; 12-04 -5000"},
		"a payer's word for it":       {"Date,Text,Amount,Balance\n2026-12-03,Saldo 2026,1500.00,2500.00\n2026-12-04,y,-7.50,2492.50\n", both + balances},
		"booked again":                {"Date,Amount,ID\n2026-12-03,-1.00,B1\n2026-12-03,1.00,B1\n2026-12-03,-1.00,B1\n", "12-03 -100; 12-03 100; 12-03 -100"},
		"equal payments":              {"Date,Text,Amount\n2026-12-03,x,5.00\n2026-12-03,x,5.00\n", "12-03 500; 12-03 500"},
		"a row twice":                 {"Date,Text,Amount,Transaction ID\n2026-12-03,x,5.00,T1\n2026-12-03,x,5.00,T1\n2026-12-03,x,5.00,T2\n", "12-03 500; 12-03 500"},
	} {
		s, err := readText(test.text, Options{})
		if got := inShort(s); err != nil || got != test.want {
			t.Errorf("%s: %s, %v\nwant %s", name, got, err, test.want)
		}
	}
}

// TestColumns reads files in which only people know which column has the amounts.
func TestColumns(t *testing.T) {
	unclear := "Date,Text,Gross,Fee,Net\n2026-12-03,x,5.00,-1.00,4.00\n2026-12-04,x,7.00,-1.00,6.00\n"
	if s, err := readText(unclear, Options{}); err == nil || !strings.Contains(err.Error(), "--amount-column") || !strings.Contains(err.Error(), "gross, fee, net") {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if s, err := readText(unclear, Options{Amount: "Net"}); err != nil || inShort(s) != "12-03 400; 12-04 600" {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if s, err := readText(unclear, Options{Amount: "Gross", Out: "fee"}); err != nil || inShort(s) != "12-03 400; 12-04 600" {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if _, err := readText(unclear, Options{Amount: "Netto"}); err == nil {
		t.Error("an unknown column was accepted")
	}
	if s, err := readText("2026-12-03,x,500.00,5000.00\n", Options{}); err == nil {
		t.Errorf("an amount was guessed: %s", inShort(s))
	}
	if s, err := readText("2026-12-03,x,500.00,5000.00\n", Options{Amount: "3"}); err != nil || inShort(s) != "12-03 50000" {
		t.Errorf("%s, %v", inShort(s), err)
	}
}

// A word for a booked row leaves the others as they are. Rows with balances are named.
func TestBookedWord(t *testing.T) {
	s, err := readText("Date,Text,Amount,Status\n2026-12-03,x,5.00,Fertig\n2026-12-04,y,7.00,Declined\n2026-12-04,Final balance,9.00,\n", Options{Booked: []string{"fertig"}})
	if err != nil || inShort(s) != "12-03 500; line 3 is not booked; 400 to 900" || !strings.Contains(fmt.Sprint(s.Notes), "Line 4 is a balance") {
		t.Errorf("%s, %v, %v", inShort(s), s.Notes, err)
	}
}

func TestOrderOfDates(t *testing.T) {
	const text = "Date,Text,Amount\n03/12/2026,x,5.00\n"
	if s, err := readText(text, Options{}); err != nil || inShort(s) != "12-03 500" || !strings.Contains(fmt.Sprint(s.Notes), "--dates month-first") {
		t.Errorf("%s, %v, %v", inShort(s), s.Notes, err)
	}
	if s, err := readText(text, Options{Dates: MonthFirst}); err != nil || inShort(s) != "03-12 500" || s.Notes != nil {
		t.Errorf("%s, %v, %v", inShort(s), s.Notes, err)
	}
}

func TestOtherFormats(t *testing.T) {
	for text, want := range map[string]string{
		"": "no row has a date", "Date,Amount\n": "no row has a date", "\x00\x01": "no row has a date", "<a><b></a>": "corrupt", "PK\x03\x04": "archive is corrupt",
		"OFXHEADER:100\nDATA:OFXSGML\n<OFX>": "OFX", `<?xml version="1.0"?><?OFX OFXHEADER="200"?><OFX/>`: "OFX", "!Type:Bank\nD03/12/2026\nT5.00\n": "QIF",
		"2026-12-03" + strings.Repeat(",1", maxColumns):             "line 1 has more than 256 columns",
		"Date;Amount;Transaction ID\n2026-12-03;5,00;2,02612E+19\n": "line 2: a spreadsheet has rounded the reference",
		"%PDF-1.7": "PDF", `{"date":"2026-12-03","amount":5}`: "JSON", "\xd0\xcf\x11\xe0\xa1\xb1": "spreadsheet", "<!DOCTYPE html>": "web page",
		"<Document><CstmrCdtTrfInitn/></Document>": "pain.001", "<Invoice/>": "no statement", zipOf(t, "META-INF/manifest.xml", ""): "spreadsheet",
		zipOf(t, "a.ofx", "<OFX>"): `"a.ofx" in the archive`, zipOf(t): "has no statement",
	} {
		if s, err := readText(text, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v\nwant %s", text, inShort(s), err, want)
		}
	}
}

func TestAmounts(t *testing.T) {
	for cell, want := range map[string]string{
		"1,500.00": "150000", "1.500,00": "150000", "1500": "150000", "-12.5": "-1250", "12,50-": "-1250", "EUR 7.05": "705", "1 500,00 €": "150000", "1'500.00": "150000",
		"1,500": "", "1,500,000": "150000000", ".50": "50", "0.500": "50", "1500.000": "150000", "0.05": "5", "-€5.00": "-500", "(5.00)": "-500", "−5.00": "-500", "5.00 DR": "-500", "300,00 H": "30000", "300,00 S": "-30000", "€ -5.00": "-500",
		"2026-12-03": "", "DE02 1203 0000 0000 2020 51": "", "7 bolts": "", "1.234.56": "", "5.001,5": "500150", "1.005": "100500", "0.0555": "", "": "", "-": "",
	} {
		got := ""
		if s, err := readText("Date;Amount\n2026-12-03;"+cell, Options{}); err == nil && len(s.Movements) == 1 {
			got = s.Movements[0].Amount.String()
		}
		if got != want {
			t.Errorf("%q is %s, want %s", cell, got, want)
		}
	}
}

// TestWithin cuts December out of a statement, with its balances.
func TestWithin(t *testing.T) {
	s, err := readText("Date,Text,Amount,Balance\n2026-11-30,a,1.00,11.00\n2026-12-01,b,2.00,13.00\n2026-12-31,c,-3.00,10.00\n2027-01-01,d,4.00,14.00\n", Options{})
	if err != nil || s.Missing().Sign() != 0 {
		t.Fatal(err, s.Missing())
	}
	december := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		from, until time.Time
		want        string
	}{
		{december, december.AddDate(0, 1, 0), "12-01 200; 12-31 -300; 1100 to 1000"},
		{time.Time{}, time.Time{}, "11-30 100; 12-01 200; 12-31 -300; 01-01 400; 1000 to 1400"},
		{december.AddDate(1, 0, 0), time.Time{}, "1400 to 1400"},
		{time.Time{}, december.AddDate(-1, 0, 0), "1000 to 1000"},
	} {
		if got := inShort(s.Within(test.from, test.until)); got != test.want {
			t.Errorf("from %v until %v: %s, want %s", test.from, test.until, got, test.want)
		}
	}
	if s, err = readText("Date,Text,Amount,Balance\n2026-11-30,a,1.00,11.00\n2026-12-31,c,-3.00,10.00\n", Options{}); err != nil || s.Missing().String() != "200" {
		t.Errorf("a lost row of 2.00 is not noticed: %v, %v", s.Missing(), err)
	}
}

func TestAccounts(t *testing.T) {
	const own = "DE89370400440532013000"
	text := "Account;DE89 3704 0044 0532 0130 00\nDate;Text;IBAN;Amount\n2026-12-03;x;AT611904300234573201;5,00\n"
	if _, err := readText(text, Options{Account: own}); err != nil {
		t.Error(err)
	}
	if _, err := readText(text, Options{Account: "AT611904300234573201"}); err == nil || !strings.Contains(err.Error(), "about the account "+own) {
		t.Error(err)
	}
	for number, want := range map[string]bool{
		"de89 3704 0044 0532 0130 00": true, "37040044/0532013000": true, "37040044/532013000EUR": true, "COBADEFF/" + own: true, own + "EUR": true, "0532013000": true,
		"5550001234": false, "10010010/0532013000": false, "3000": false, "37040044": false, "AT611904300234573201": false, "/": false,
	} {
		if SameAccount(number, own) != want || SameAccount(own, number) != want {
			t.Errorf("%s is the same as %s: %v", number, own, !want)
		}
	}
	if !sameAccount("555-000-1234", "5550001234") || sameAccount("5550001234", "0001234") {
		t.Error("national numbers must be equal")
	}
	if SameAccount("Giro 2", "Giro") || SameAccount("ACCOUNT1", "ACCOUNT12") {
		t.Error("a name is taken for another one that contains it")
	}
}

// FuzzRead requires that a statement which can be recorded has amounts for all its movements, in the order of their days.
func FuzzRead(f *testing.F) {
	f.Add("2026-12-03,x,5.00\n")
	f.Add("Date;Text;Amount;Fee;Balance;D/C\n3.12.26;\"x;1.500,00;1,00;9,00;D\n")
	for _, name := range []string{"statement.xml", "statement.sta", "rejections.xml"} {
		f.Add(sample(f, name))
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := readText(text, Options{})
		if err != nil {
			return
		}
		if !slices.IsSortedFunc(s.Movements, byDay) || slices.ContainsFunc(s.Movements, func(m Movement) bool { return m.Amount.Sign() == 0 }) || (s.Opening == nil) != (s.Closing == nil) {
			t.Errorf("%q is read as %s", text, inShort(s))
		}
	})
}

func TestWorkbook(t *testing.T) {
	var file strings.Builder
	sheet := table.Sheet{Rows: [][]string{{"Date", "Text", "Amount"}, {"2026-12-03", "payer city", "1234.50"}, {"2026-12-04", "fee", "-5"}}, Numbers: []string{"Amount"}}
	if err := sheet.Write(&file, "statement.xlsx"); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{file.String(), zipOf(t, "statement.xlsx", file.String())} {
		if s, err := readText(text, Options{}); err != nil || len(s.Movements) != 2 || s.Movements[0].Amount.Int64() != 123450 || s.Movements[1].Amount.Int64() != -500 {
			t.Errorf("%s, %v", inShort(s), err)
		}
	}
}
