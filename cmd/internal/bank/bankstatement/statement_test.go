package bankstatement

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

func readText(t testing.TB, text string, columns Columns) (Statement, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "statement")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(path, euros, columns)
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
	if s.Closing != nil {
		parts = append(parts, fmt.Sprintf("%v to %v", s.Opening, s.Closing))
	}
	return strings.Join(parts, "; ")
}

// TestBanks reads the same two movements as different banks write them: 1,500.00 came in, 7.50 went out.
func TestBanks(t *testing.T) {
	const both, balances = "12-03 150000; 12-04 -750", "; 100000 to 249250"
	for name, test := range map[string]struct{ text, want string }{
		"two columns":          {"Account,12345\nOpening balance,1000.00\nDate,Details,Paid out,Paid in,Balance\n03/12/2026,\"BANK 1, City\",,\"1,500.00\",\"2,500.00\"\n04/12/2026,wire 12,7.50,,\"2,492.50\"\n", both + balances},
		"German":               {"Buchungstag;Valuta;Verwendungszweck;Betrag;W\xe4hrung\n03.12.26;03.12.26;SVWZ+Bank 1;1.500,00;EUR\n04.12.26;05.12.26;wire 12;-7,50;EUR\n", both},
		"a column for signs":   {"Datum;Text;Umsatz;S/H\n03.12.2026;Bank 1;1.500,00;H\n04.12.2026;wire 12;7,50;S\n", both},
		"the newest first":     {"Date\tText\tAmount\tBalance\n2026-12-04\twire 12\t-7.50\t2492.50\n2026-12-03\tBank 1\t1500\t2500.00\n", both + balances},
		"no titles":            {"2026-12-03,Bank 1,500,1500.00,2500.00\n2026-12-04,wire 12,800,-7.50,2492.50\n", both + balances},
		"month first":          {"Date|Text|Amount\n12/03/2026|Bank 1|$1,500.00\n12/04/2026|wire 12|($7.50)\n", both},
		"names of months":      {"Date,Text,Amount\n3-Dec-2026,Bank 1,1'500.00 CR\n\"4. Dez. 2026\",wire 12,7.50 DR\n", both},
		"packed days":          {"Date,Text,Amount\n20261203,Bank 1,+1500.00\n20261204,wire 12,−7.50\n", both},
		"more text and a sum":  {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n,of the city,\n2026-12-04,wire 12,-€7.50\nTotal,,1492.50\n,Total,1492.50\n", both},
		"the present balance":  {"Date,Text,Amount,Balance\n2026-12-03,Bank 1,1500.00,9.00\n2026-12-04,wire 12,-7.50,9.00\n2026-12-05,x,1.00,9.00\n", both + "; 12-05 100"},
		"signs by the balance": {"Date,Text,Amount,Balance\n2026-12-02,x,1000.00,1000.00\n2026-12-03,Bank 1,1500.00,2500.00\n2026-12-04,wire 12,7.50,2492.50\n", both + "; line 2: no column shows whether this money came in or went out" + balances},
		"foreign currency":     {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n2026-12-04,wire 12,-7.50\n2026-12-04,wire 13,USD 7.50\n", both + "; line 4: it is in USD, and the cluster keeps EUR"},
		"an open quote":        {"Date,Text,Amount\n2026-12-03,Bank 1,1500.00\n2026-12-03,\"x,5.00\n2026-12-04,wire 12,-7.50\n", both + "; line 3: its amount cannot be read"},
		"unreadable rows":      {"Date,Text,Amount\n07. Dez,x,5.00\n2026-12-03,Bank 1,1500.00\n2026-12-04,y,five\n2026-12-04,wire 12,-7.50\n", both + "; line 2: its date cannot be read; line 4: its amount cannot be read"},
		"camt.053": {`<?xml version="1.0" encoding="UTF-8"?><Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.02"><BkToCstmrStmt><Stmt>
			<Acct><Id><IBAN>DE89370400440532013000</IBAN></Id></Acct>
			<Bal><Tp><CdOrPrtry><Cd>OPBD</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">1000.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-12-03</Dt></Dt></Bal>
			<Bal><Tp><CdOrPrtry><Cd>CLBD</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">2492.50</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-12-04</Dt></Dt></Bal>
			<Bal><Tp><CdOrPrtry><Cd>CLAV</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">9.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-12-05</Dt></Dt></Bal>
			<Ntry><Amt Ccy="EUR">1500.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-03</Dt></BookgDt></Ntry>
			<Ntry><Amt Ccy="EUR">7.50</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-04</Dt></BookgDt></Ntry>
			<Ntry><Amt Ccy="EUR">8.50</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>PDNG</Sts><BookgDt><Dt>2026-12-04</Dt></BookgDt></Ntry>
			</Stmt></BkToCstmrStmt></Document>`, both + balances},
	} {
		s, err := readText(t, test.text, Columns{})
		if got := inShort(s); err != nil || got != test.want {
			t.Errorf("%s: %s, %v\nwant %s", name, got, err, test.want)
		}
	}
}

// TestColumns reads files in which only people know which column has the amounts.
func TestColumns(t *testing.T) {
	unclear := "Date,Text,Gross,Fee,Net\n2026-12-03,x,5.00,-1.00,4.00\n2026-12-04,x,7.00,-1.00,6.00\n"
	if s, err := readText(t, unclear, Columns{}); err == nil || !strings.Contains(err.Error(), "--amount-column") || !strings.Contains(err.Error(), "gross, fee, net") {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if s, err := readText(t, unclear, Columns{Amount: "Net"}); err != nil || inShort(s) != "12-03 400; 12-04 600" {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if s, err := readText(t, unclear, Columns{Amount: "Gross", Out: "fee"}); err != nil || inShort(s) != "12-03 400; 12-04 600" {
		t.Errorf("%s, %v", inShort(s), err)
	}
	if _, err := readText(t, unclear, Columns{Amount: "Netto"}); err == nil {
		t.Error("an unknown column was accepted")
	}
	if s, err := readText(t, "2026-12-03,x,500.00,5000.00\n", Columns{}); err == nil {
		t.Errorf("an amount was guessed: %s", inShort(s))
	}
	if s, err := readText(t, "2026-12-03,x,500.00,5000.00\n", Columns{Amount: "3"}); err != nil || inShort(s) != "12-03 50000" {
		t.Errorf("%s, %v", inShort(s), err)
	}
	for _, bad := range []string{"", "Date,Amount\n", "<a><b></a>", "\x00\x01", "PK\x03\x04"} {
		if s, err := readText(t, bad, Columns{}); err == nil {
			t.Errorf("%q is read as %s", bad, inShort(s))
		}
	}
}

func TestAmounts(t *testing.T) {
	for cell, want := range map[string]string{
		"1,500.00": "150000", "1.500,00": "150000", "1500": "150000", "-12.5": "-1250", "12,50-": "-1250", "EUR 7.05": "705", "1 500,00 €": "150000", "1'500.00": "150000",
		"1,500": "150000", "0.05": "5", "-€5.00": "-500", "(5.00)": "-500", "−5.00": "-500", "5.00 DR": "-500", "300,00 H": "30000", "300,00 S": "-30000", "€ -5.00": "-500",
		"2026-12-03": "", "DE02 1203 0000 0000 2020 51": "", "7 bolts": "", "1.234.56": "", "5.001,5": "500150", "1.005": "100500", "0.0555": "", "": "", "-": "",
	} {
		got := ""
		if minor, _, err := parseAmount(cell, euros); err == nil {
			got = minor.String()
		}
		if got != want {
			t.Errorf("%q is %s, want %s", cell, got, want)
		}
	}
}

// TestWithin cuts December out of a statement, with its balances.
func TestWithin(t *testing.T) {
	s, err := readText(t, "Date,Text,Amount,Balance\n2026-11-30,a,1.00,11.00\n2026-12-01,b,2.00,13.00\n2026-12-31,c,-3.00,10.00\n2027-01-01,d,4.00,14.00\n", Columns{})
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
	if s, err = readText(t, "Date,Text,Amount,Balance\n2026-11-30,a,1.00,11.00\n2026-12-31,c,-3.00,10.00\n", Columns{}); err != nil || s.Missing().String() != "200" {
		t.Errorf("a lost row of 2.00 is not noticed: %v, %v", s.Missing(), err)
	}
}

func TestAccounts(t *testing.T) {
	s, err := readText(t, "Account;DE89 3704 0044 0532 0130 00\nDate;Text;IBAN;Amount\n2026-12-03;x;AT611904300234573201;5,00\n", Columns{})
	if err != nil || strings.Join(s.Accounts, " ") != "DE89370400440532013000" {
		t.Errorf("%v, %v", s.Accounts, err)
	}
}

// FuzzRead requires that no row with a day and an amount gets lost.
func FuzzRead(f *testing.F) {
	f.Add("2026-12-03,x,5.00\n")
	f.Add("Date;Text;Amount\n3.12.26;\"x;1.500,00\n")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := readText(t, text, Columns{})
		if err == nil && len(s.Movements)+len(s.Unread) == 0 {
			t.Errorf("%q is empty, without an error", text)
		}
	})
}
