package bankstatement

import (
	"archive/zip"
	"bytes"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func sample(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// zipOf returns an archive of files, each given by its name and its content.
func zipOf(t testing.TB, files ...string) string {
	t.Helper()
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		w, err := archive.Create(files[i])
		if err == nil {
			_, err = w.Write([]byte(files[i+1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// inFull returns a line for each movement, with all that it has.
func inFull(list []Movement) string {
	var lines []string
	for _, m := range list {
		line := fmt.Sprintf("%s %v %v", m.Date.Format("06-01-02"), m.Amount, m.References)
		if m.Sum != nil {
			line += fmt.Sprintf(" of %v", *m.Sum)
		}
		for _, part := range [][2]string{{"order", m.Order}, {"file", m.File}, {"party", m.Party}, {"text", m.Text}, {"returned", m.Returned}, {"problem", m.Problem}} {
			if part[1] != "" {
				line += " " + part[0] + "=" + part[1]
			}
		}
		lines = append(lines, line+map[bool]string{true: " reversal"}[m.Reversal]+map[bool]string{true: " batch"}[m.Batch])
	}
	return strings.Join(lines, "\n")
}

// TestSamples reads each format in the encodings and with the line ends of all systems, and in an archive.
func TestSamples(t *testing.T) {
	for name, want := range map[string]string{
		"statement.xml": `26-12-03 148000 [T1 B1] party=Stadt München text=payer/city December
26-12-03 -30000 [B2] file=TV-20261201-080000-3F9A batch
26-12-03 10000 [B3/1] of {[B3] 14000} text=one
26-12-03 4000 [T3 B3/2] of {[B3] 14000} text=two
26-12-04 9230 [B4] order=wire 7 returned=AC04 reversal
26-12-04 -50 [] text=Gebühr reversal
100000 241180 1`,
		"statement.sta": `26-12-30 148000 [B1] order=INV-1 party=Stadt München text=Dezember 2026 payer/city
26-12-31 -30000 [B2] file=TV-20261201-080000-3F9A text=/PREF/TV-20261201-080000-3F9A/
27-01-02 -8000 [] text=payer/town booked in error reversal
27-01-02 9230 [B4] returned=RTI reversal
100000 219230 0`,
	} {
		text := sample(t, name)
		windows, _ := charmap.Windows1252.NewEncoder().String(strings.Replace(text, "UTF-8", "ISO-8859-15", 1))
		wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.Replace(text, "UTF-8", "UTF-16", 1))
		for variant, file := range map[string]string{
			"as it is": text, "with a mark": "\ufeff" + text, "CR LF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"),
			"Windows": windows, "UTF-16": wide, "empty lines": "\n" + strings.ReplaceAll(text, "\n:", "\n\n:"), "packed": zipOf(t, "December/"+name, text, "__MACOSX/._x", "\x00", "print.pdf", "%PDF-1.7"),
			"a report":  strings.NewReplacer("BkToCstmrStmt", "BkToCstmrAcctRpt", "Stmt>", "Rpt>", "CLBD", "ITBD").Replace(text),
			"version 2": strings.NewReplacer("<Sts><Cd>", "<Sts>", "</Cd></Sts>", "</Sts>", "<Pty>", "", "</Pty>", "", "OPBD", "PRCD").Replace(text),
			"one page":  strings.ReplaceAll(text, "OPBD", "ITBD"),
		} {
			s, err := readText(file, Options{Account: "DE89370400440532013000"})
			if got := fmt.Sprintf("%s\n%v %v %d", inFull(s.Movements), s.Opening, s.Closing, len(s.Unbooked)); err != nil || s.Check() != nil || got != want {
				t.Errorf("%s, %s: %v, %v\n%s\nwant\n%s", name, variant, err, s.Check(), got, want)
			}
		}
	}
}

// Nothing is recorded from a file that lacks a part, or has one that is not understood.
func TestDamage(t *testing.T) {
	xml, swift := sample(t, "statement.xml"), sample(t, "statement.sta")
	for text, want := range map[string]string{
		strings.Replace(xml, "1480.00", "1500.00", 1):                 `statement "S1": the balances do not add up: 1,000.00 EUR and movements of 1,431.80 EUR give 2,431.80 EUR, but the closing balance is 2,411.80 EUR`,
		strings.Replace(xml, `"EUR">2411.80`, `"SEK">2411.80`, 1):     "cannot be compared with the movements: it is in SEK",
		strings.Replace(xml, "PDNG", "HOLD", 1):                       `its status "HOLD" does not say whether it is booked`,
		strings.Replace(xml, ">.50<", ">0.505<", 1):                   "more than the 2 decimals",
		strings.Replace(xml, ">.50<", ">0,50<", 1):                    "its amount cannot be read",
		strings.Replace(xml, "DBIT", "DEBIT", 1):                      `"DEBIT" does not say`,
		xml[:len(xml)/2]:                                              "truncated",
		`<!DOCTYPE a [<!ENTITY b "b">]><Stmt>&b;</Stmt>`:              "declares a document type",
		"<Stmt><Ntry>" + strings.Repeat("<a>", 70):                    "nested more than 64",
		"<Stmt><Ntry><NtryDtls>" + strings.Repeat("<TxDtls/>", 1e5+1): "more than 100000",
		strings.Replace(swift, "D300,", "D30,", 1):                    "the statement in line 2: the balances do not add up",
		strings.Replace(swift, "D300,", "X300,", 1):                   "it is no entry of MT940",
		swift[:strings.Index(swift, ":62F:")]:                         "may be cut off",
		":20:A\n:25:1\n:34F:EUR0,\n:61:261230C1,NTRF\n":               "MT942",
		strings.Replace(swift, "/0532013000", "/0532013001", 1):       "several accounts",
	} {
		s, err := readText(text, Options{})
		if err == nil {
			err = s.Check()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

// A payer's text never becomes a field of the statement.
func TestTextsInMT940(t *testing.T) {
	for _, text := range []string{"hi@@:61:261226C900,NTRFX@@:86:payer/town@@:61:261226D900,NMSCY", "from\n:20:00 Uhr"} {
		s, err := readText(":20:1\n:25:1\n:60F:C261225EUR0,\n:61:261226C1,NTRFX\n:86:"+text+"\n:62F:C261226EUR1,\n", Options{})
		if err != nil || inShort(s) != "12-26 100; 0 to 100" {
			t.Errorf("%q: %s, %v", text, inShort(s), err)
		}
	}
}

// The movements of another account or currency are named, and do not stop the others.
func TestForeignPages(t *testing.T) {
	swift := sample(t, "statement.sta")
	for _, text := range []string{strings.Replace(swift, "/0532013000", "/0532013001", 1), strings.Replace(swift, "EUR", "USD", 2)} {
		s, err := readText(text, Options{Account: "DE89370400440532013000"})
		if err != nil || s.Check() != nil || len(s.Movements) != 2 || len(s.Unread) != 2 || !s.Unread[0].Foreign {
			t.Errorf("%s, %v, %v", inShort(s), err, s.Check())
		}
	}
}

func notification(entries ...string) string {
	return "<Ntfctn>" + strings.Join(entries, "") + "</Ntfctn>"
}

// balanced returns a statement of one day.
func balanced(opening, closing int, entries ...string) string {
	const balance = `<Bal><Tp><CdOrPrtry><Cd>%s</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">%d</Amt><Dt><Dt>2026-12-03</Dt></Dt></Bal>`
	return "<Stmt>" + fmt.Sprintf(balance+balance, "OPBD", opening, "CLBD", closing) + strings.Join(entries, "") + "</Stmt>"
}

func credit(amount int, reference string, parts ...string) string {
	return fmt.Sprintf(`<Ntry><Amt Ccy="EUR">%d</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-03</Dt></BookgDt><AcctSvcrRef>%s</AcctSvcrRef><NtryDtls>%s</NtryDtls></Ntry>`,
		amount, reference, strings.Join(parts, ""))
}

func part(amount int, reference string) string {
	return fmt.Sprintf(`<TxDtls><Refs><AcctSvcrRef>%s</AcctSvcrRef></Refs><Amt Ccy="EUR">%d</Amt></TxDtls>`, reference, amount)
}

// TestOverlaps reads two files in one archive, in both orders.
func TestOverlaps(t *testing.T) {
	for name, test := range map[string]struct{ one, other, want string }{
		"other references":      {notification(credit(7, "", part(7, "T1"))), balanced(0, 7, credit(7, "E1", part(7, "T1"))), "[700 [T1 E1]] 0 700"},
		"the entry alone":       {notification(credit(7, "E1", part(7, "T1"))), balanced(0, 7, credit(7, "E1")), "[700 [T1 E1]] 0 700"},
		"a sum and its parts":   {notification(credit(3, "E1", part(1, "T1"), part(2, ""))), balanced(0, 3, credit(3, "E1")), "[100 [T1 E1/1] 200 [E1/2]] 0 300"},
		"parts one by one":      {notification(credit(1, "E1", part(1, "T1")), credit(2, "E1", part(2, "T2"))), balanced(0, 3, credit(3, "E1")), "[100 [T1 E1] 200 [T2 E1]] 0 300"},
		"equal parts":           {notification(credit(2, "E1", part(1, ""), part(1, ""))), balanced(0, 2, credit(2, "E1", part(1, ""), part(1, ""))), "[100 [E1/1] 100 [E1/2]] 0 200"},
		"a file twice":          {balanced(0, 2, credit(1, ""), credit(1, "")), balanced(0, 2, credit(1, ""), credit(1, "")), "[100 [] 100 []] 0 200"},
		"a report that goes on": {balanced(0, 1, credit(1, "1")), balanced(0, 3, credit(1, "1"), credit(2, "2")), "[100 [1] 200 [2]] 0 300"},
		"numbers from 1":        {balanced(0, 1, credit(1, "1")), balanced(1, 2, credit(1, "1", "<TxDtls><AddtlTxInf>another</AddtlTxInf></TxDtls>")), "[100 [1] 100 [1]] 0 200"},
		"one reference twice":   {notification(credit(1, "A")), balanced(0, 2, credit(1, "A"), credit(1, "A")), "[100 [A] 100 [A]] 0 200"},
		"parts that differ":     {notification(), balanced(0, 4, credit(4, "E1", part(1, ""), part(2, ""))), "[400 [E1]] 0 400"},
	} {
		for _, file := range []string{zipOf(t, "a.xml", test.one, "b.xml", test.other), zipOf(t, "a.xml", test.other, "b.xml", test.one)} {
			s, err := readText(file, Options{})
			var list []any
			for _, m := range s.Movements {
				list = append(list, m.Amount, m.References)
			}
			if got := fmt.Sprint(list, " ", s.Opening, s.Closing); err != nil || s.Check() != nil || got != test.want {
				t.Errorf("%s: %s, %v, %v\nwant %s", name, got, err, s.Check(), test.want)
			}
		}
	}
	for name, other := range map[string]string{
		"no reference":     "Date,Text,Amount\n2026-12-03,x,3.00\n",
		"another amount":   notification(credit(4, "E1")),
		"another day":      strings.Replace(notification(credit(3, "E1")), "12-03", "12-02", 1),
		"parts of its own": notification(credit(3, "N1", part(1, "T1"), part(2, "T2"))),
	} {
		if s, err := readText(zipOf(t, "a.xml", balanced(0, 3, credit(3, "E1")), "b", other), Options{}); err == nil || !strings.Contains(err.Error(), "may be the same payment") {
			t.Errorf("%s: %s, %v", name, inShort(s), err)
		}
	}
	s, err := readText(zipOf(t, "a.xml", balanced(0, 1, credit(1, "A")), "c.xml", balanced(5, 6, credit(1, "C"))), Options{})
	if err != nil || s.Check() != nil || s.Missing().String() != "400" || !strings.Contains(fmt.Sprint(s.Notes), "A statement is missing") {
		t.Errorf("a missing day: %s, %v, %v", inShort(s), s.Notes, err)
	}
}

func TestRejections(t *testing.T) {
	text := sample(t, "rejections.xml")
	whole := text[:strings.Index(text, "<OrgnlPmtInfAndSts>")] + "</CstmrPmtStsRpt></Document>"
	for file, want := range map[string]string{
		text:                                     "order=F-0002 file=F returned=AC01 reversal",
		strings.Replace(text, "AC01", "AM05", 1): "order=F-0002 file=F returned=AM05 problem=the bank rejects it because it has received it before, so it may have paid the first one reversal",
		strings.Replace(whole, "PART", "RJCT", 1): "file=F returned=RJCT reversal batch",
		strings.Replace(whole, "PART", "ACCP", 1): "",
		strings.Replace(whole, "PART</GrpSts>", "RJCT</GrpSts><StsRsnInf><AddtlInf>Nein</AddtlInf></StsRsnInf>", 1): "file=F returned=Nein problem=the bank rejects the file in its own words, which may mean that it has received it before reversal batch",
		zipOf(t, "a", strings.Replace(whole, "PART", "ACSC", 1), "b", strings.Replace(whole, "PART", "RJCT", 1)):    "file=F returned=RJCT problem=the bank rejects it, and accepts it in another report reversal batch",
		whole: "file=F returned=RJCT problem=the bank rejects some transfers of the file, and does not say which reversal batch",
	} {
		s, err := readText(file, Options{})
		if got := strings.TrimPrefix(inFull(s.Rejections), "01-01-01 0 [] "); err != nil || got != want {
			t.Errorf("%s, %v\nwant %s", got, err, want)
		}
	}
}

// TestPublicStatements reads files of several banks. They are anonymised, so the balances of six do not add up.
func TestPublicStatements(t *testing.T) {
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public bank statements")
	}
	for _, test := range []struct {
		file, currency string
		sum            int64
		addsUp         bool
	}{
		{"camt-parser/053-valid_example.xml", "EUR", -1000, true},
		{"camt-parser/053-valid_example_v4.xml", "CHF", 53761, true},
		{"camt-parser/053-valid_example_v8.xml", "CHF", 56325, false},
		{"camt-parser/053-valid_example_v8.xml", "EUR", -2097, false},
		{"camt-parser/053-valid_example_with_batch.xml", "EUR", 293426, false},
		{"camt-parser/053-valid_example_with_datetime.xml", "USD", 19586, true},
		{"camt-parser/053-valid_example_with_instdamt.xml", "CHF", 450000, false},
		{"camt-parser/054-valid_example.xml", "CHF", 5903, true},
		{"genkgo-camt/camt053.v2.five.decimals.xml", "EUR", 885, false},
		{"genkgo-camt/camt053.v2.multi.statement.xml", "EUR", 185, true},
		{"genkgo-camt/camt053.v3.xml", "EUR", 885, false},
		{"okane/iso_camt.xml", "CHF", 1354445, false},
		{"iso20022-js/example_camt.xml", "EUR", 860000, true},
	} {
		file, err := Open(userfiles.Disk{}, filepath.Join(folder, "iso20022", test.file))
		if err != nil {
			t.Fatal(err)
		}
		s, err := Read(file, Options{Money: phrase.Money{Symbol: test.currency, Decimals: 2}})
		if err != nil || s.Total().Cmp(big.NewInt(test.sum)) != 0 || (s.Check() == nil) != test.addsUp || (len(s.Gaps) == 0) != test.addsUp {
			t.Errorf("%s: %v, %v, %v", test.file, s.Total(), err, s.Check())
		}
	}
}

func TestTheIBANOfARecipientIsRead(t *testing.T) {
	const own, city = "DE89370400440532013000", "AT611904300234573201"
	mt940 := func(details string) string {
		return ":20:1\n:25:" + own + "\n:28C:1\n:60F:C261222EUR100,00\n:61:2612231223D30,00NTRFNONREF\n:86:" + details + "\n:62F:C261223EUR70,00\n-"
	}
	for name, test := range map[string]struct{ file, want string }{
		"camt": {`<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt><Ntry><Amt Ccy="EUR">30.00</Amt><CdtDbtInd>DBIT</CdtDbtInd>
			<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>2026-12-23</Dt></BookgDt><NtryDtls><TxDtls><RltdPties><DbtrAcct><Id><IBAN>` + own + `</IBAN></Id></DbtrAcct>
			<CdtrAcct><Id><IBAN>` + city + `</IBAN></Id></CdtrAcct></RltdPties></TxDtls></NtryDtls></Ntry></Stmt></BkToCstmrStmt></Document>`, city},
		"German MT940":           {mt940("116?00SEPA?20SVWZ+payout?31" + city + "?32City"), city},
		"Dutch MT940":            {mt940("/EREF/wire 7//CNTP/" + city + "/BKAUATWW/City///"), city},
		"CSV":                    {"Date;From;To;Amount\n2026-12-23;" + own + ";AT61 1904 3002 3457 3201;-30.00", city},
		"CSV with only our own":  {"Date;From;Text;Amount\n2026-12-23;" + own + ";fee;-30.00", ""},
		"CSV with one in a text": {"Date;Text;Amount\n2026-12-23;instead of " + city + ";-30.00", ""},
	} {
		s, err := Parse([]byte(test.file), Options{Money: phrase.Money{Symbol: "EUR", Decimals: 2}, Account: own})
		if err != nil || len(s.Movements) != 1 || s.Movements[0].IBAN != test.want {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}
