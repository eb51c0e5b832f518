package sepa

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func (b Booking) String() string {
	sign, marks := "-", ""
	if b.Credit {
		sign = "+"
	}
	for mark, is := range map[string]bool{" pending": b.Pending, " sum": b.Sum} {
		if is {
			marks += mark
		}
	}
	return fmt.Sprintf("%s %s%s %s ref=%s file=%s bank=%s party=%s text=%s returned=%s%s", b.Date, sign, b.Amount, b.Currency, b.Reference, b.File, b.BankID, b.Party, b.Text, b.Returned, marks)
}

func TestRead(t *testing.T) {
	want := map[string][]string{
		"statement.xml": {
			"2026-12-24 -87.05 EUR ref=TV-20261223-221530-0001 file= bank=B1 party=Sunny Meier text= returned=",
			"2026-12-24 -300.00 EUR ref= file=TV-20261222-101112 bank=B2 party= text= returned= sum",
			"2026-12-24 -7.50 EUR ref=a file=TV-20261221-080000 bank=B3/1 party= text= returned=",
			"2026-12-24 -12.50 EUR ref=b file=TV-20261221-080000 bank=B3/2 party= text= returned=",
			"2026-12-25 +1500.00 EUR ref= file= bank=B4 party=City of Linz text=payer/city December returned=",
			" -4.90 EUR ref= file= bank= party= text=Account fee returned= pending",
		},
		"notification.xml": {"2026-12-28 +1500.00 EUR ref=TV-20261223-221530-0002 file= bank=R1 party=Acme text= returned=AC04 Konto geschlossen"},
	}
	archive := filepath.Join(t.TempDir(), "answers.zip")
	file, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	packed := zip.NewWriter(file)
	for _, name := range []string{"statement.xml", "notification.xml"} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		part, err := packed.Create("December/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := part.Write(text); err != nil {
			t.Fatal(err)
		}
		compare(t, "testdata/"+name, want[name])
	}
	if err := packed.Close(); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	compare(t, archive, append(want["statement.xml"], want["notification.xml"]...))
}

func compare(t *testing.T, path string, want []string) {
	t.Helper()
	list, err := Read(path)
	var got []string
	for _, b := range list.Bookings {
		got = append(got, b.String())
		if b.Account != "DE89370400440532013000" {
			t.Errorf("account %q", b.Account)
		}
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: %v\n%s\nwant\n%s", path, err, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const emptyStatement = `<Document><BkToCstmrStmt><Stmt>%s</Stmt></BkToCstmrStmt></Document>`

func TestHostileAnswers(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"entities":      {`<!DOCTYPE a [<!ENTITY b "b">]>` + fmt.Sprintf(emptyStatement, "&b;"), "declares a document type"},
		"an entity":     {fmt.Sprintf(emptyStatement, "&b;"), "invalid character entity"},
		"deep nesting":  {fmt.Sprintf(emptyStatement, strings.Repeat("<a>", 70)+strings.Repeat("</a>", 70)), "nested more than 64"},
		"deep entries":  {fmt.Sprintf(emptyStatement, "<Ntry>"+strings.Repeat("<a>", 70)+strings.Repeat("</a>", 70)+"</Ntry>"), "nested more than 64"},
		"many entries":  {fmt.Sprintf(emptyStatement, strings.Repeat("<Ntry/>", maxBookings+1)), "more than 100000"},
		"many parts":    {fmt.Sprintf(emptyStatement, "<Ntry><NtryDtls>"+strings.Repeat("<TxDtls/>", maxBookings+1)), "more than 100000"},
		"a cut file":    {"<Document><BkToCstmrStmt>", "unexpected EOF"},
		"a payment":     {"<Document><CstmrCdtTrfInitn/></Document>", "want a statement"},
		"a draft":       {"<Document><BkToCstmrAcctRpt/></Document>", "camt.052"},
		"nothing":       {"", "want a statement"},
		"an odd script": {`<?xml version="1.0" encoding="EBCDIC"?><Document/>`, "save the file as UTF-8"},
	} {
		if _, err := ReadXML(strings.NewReader(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// A movement has the same reference in a statement and in a notification, although other references differ.
func TestBankID(t *testing.T) {
	part := func(own string) string { return "<TxDtls><Refs>" + own + "</Refs></TxDtls>" }
	for text, want := range map[string]string{
		"<AcctSvcrRef>B1</AcctSvcrRef>": "B1",
		"<AcctSvcrRef>B1</AcctSvcrRef><NtryDtls>" + part("<AcctSvcrRef>X</AcctSvcrRef><TxId>Y</TxId>") + "</NtryDtls>":              "B1",
		"<AcctSvcrRef>B1</AcctSvcrRef><NtryDtls>" + part("") + part("") + "</NtryDtls><NtryDtls>" + part("") + "</NtryDtls>":        "B1/1 B1/2 B1/3",
		"<NtryRef>1</NtryRef><NtryDtls>" + part("") + part("<TxId>Y</TxId>") + part("<AcctSvcrRef>X</AcctSvcrRef>") + "</NtryDtls>": "  X",
		"<AcctSvcrRef>NONREF</AcctSvcrRef>": "",
	} {
		list, err := ReadXML(strings.NewReader(fmt.Sprintf(emptyStatement, "<Ntry>"+text+"</Ntry>")))
		var got []string
		for _, b := range list.Bookings {
			got = append(got, b.BankID)
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
}

func FuzzReadXML(f *testing.F) {
	for _, name := range []string{"statement.xml", "notification.xml", "transfers.xml"} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, err := ReadXML(strings.NewReader(text))
		if err != nil && list.Bookings != nil {
			t.Error("an answer that was refused has transactions")
		}
	})
}
