package sepa

import (
	"bytes"
	"flag"
	"os"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write the expected files anew")

func own(t *testing.T) Account {
	t.Helper()
	a, err := NewAccount("Solar Fund Süd e.V.", "DE89 3704 0044 0532 0130 00", "cobadeffxxx")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func sample(t *testing.T) File {
	return File{
		ID: "TV-20261223-221530", Made: time.Date(2026, 12, 23, 22, 15, 30, 0, time.UTC), On: time.Date(2026, 12, 23, 0, 0, 0, 0, time.UTC), From: own(t),
		Transfers: []Transfer{
			{"TV-20261223-221530-0001", Recipient{"Sunny Meier", "AT611904300234573201"}, 8_705, "solar-fund: payout to provider/sunny"},
			{"TV-20261223-221530-0002", Recipient{"Acme & Söhne", "NL91ABNA0417164300"}, 150_000, "Invoice 77\n(roof)"},
		},
	}
}

// The file has the elements of the standard in the order of its schema.
func TestFile(t *testing.T) {
	got, err := sample(t).XML()
	if err != nil {
		t.Fatal(err)
	}
	const path = "testdata/transfers.xml"
	if *update {
		if err := os.WriteFile(path, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("another file than %s (%v):\n%s", path, err, got)
	}
	if ID(got) != "TV-20261223-221530" || ID([]byte("<MsgId>1</MsgId>")) != "" {
		t.Errorf("ID %q", ID(got))
	}
}

func TestFileWithoutBIC(t *testing.T) {
	f := sample(t)
	f.From.BIC = ""
	if got, err := f.XML(); err != nil || !strings.Contains(string(got), "<Othr>\n            <Id>NOTPROVIDED</Id>") {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestTransfersAreRefused(t *testing.T) {
	for name, change := range map[string]func(*Transfer){
		"no amount":        func(t *Transfer) { t.Cents = 0 },
		"a huge amount":    func(t *Transfer) { t.Cents = MaxCents + 1 },
		"no name":          func(t *Transfer) { t.To.Name = "?"[:0] },
		"another script":   func(t *Transfer) { t.To.Name = "Ελλάδα ΑΕ 5" },
		"no account":       func(t *Transfer) { t.To.IBAN = "" },
		"a long reference": func(t *Transfer) { t.Reference = strings.Repeat("1", MaxReference+1) },
		"an odd reference": func(t *Transfer) { t.Reference = "é" },
	} {
		f := sample(t)
		change(&f.Transfers[1])
		if _, err := f.XML(); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	if _, err := (File{}).XML(); err == nil {
		t.Error("an empty file is written")
	}
	for _, wrong := range [][3]string{{"", "AT611904300234573201", ""}, {"Фонд 5", "AT611904300234573201", ""}, {"Fund", "AT61", ""}, {"Fund", "AT611904300234573201", "BANK"}} {
		if _, err := NewAccount(wrong[0], wrong[1], wrong[2]); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}
