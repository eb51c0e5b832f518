package sepa

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write the expected files anew")

func own(t *testing.T) Account {
	t.Helper()
	a, err := NewAccount("Solar Fund Süd e.V.", "DE89 3704 0044 0532 0130 00", "cobadeffxxx", "Königstr. 1, 70173 Stuttgart")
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
			{"TV-20261223-221530-0003", Recipient{"Alpen S.A., Bahnhofstr. 1, 8001 Zürich", "CH9300762011623852957"}, 1, ""},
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
		"a long name":      func(t *Transfer) { t.To.Name = strings.Repeat("ü", 36) },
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
	for _, wrong := range [][4]string{{strings.Repeat("a", 71), "AT611904300234573201"}, {"Fund", "AT611904300234573201", "", "Linz"}, {"Fund", "AT611904300234573201", "", "4020 Linz"}, {"", "AT611904300234573201", ""}, {"Фонд 5", "AT611904300234573201", ""}, {"Fund", "AT61", ""}, {"Fund", "AT611904300234573201", "BANK"}} {
		if _, err := NewAccount(wrong[0], wrong[1], wrong[2], wrong[3]); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

func TestAddresses(t *testing.T) {
	long := strings.Repeat("a", 60)
	for name, want := range map[string]string{
		"Alpen AG":                   "Alpen AG <nil>",
		"8001 Solar AG":              "8001 Solar AG <nil>",
		"Acme, Inc., CH-8001 Zürich": "Acme, Inc. &{ CH-8001 Zuerich CH}",
		"Acme Ltd, 1 High Street, London SW19 2AB": "Acme Ltd &{1 High Street SW19 2AB London CH}",
		"Acme, Rue du Lac 3, Annecy, FR":           "Acme &{Rue du Lac 3  Annecy FR}",
		"Acme, AG":                                 "Acme, AG <nil>",
		long + ", Bahnhofstr. 1, 8001 Zürich":      long + " &{Bahnhofstr. 1 8001 Zuerich CH}",
	} {
		if p := (Recipient{name, "CH9300762011623852957"}).party(true); fmt.Sprint(p.Name, " ", p.Address) != want {
			t.Errorf("%s: %s %v, want %s", name, p.Name, p.Address, want)
		}
	}
	f := sample(t)
	if f.From.Address = nil; !errors.Is(second(f.XML()), ErrNoAddress) {
		t.Error("a transfer to Switzerland is written without the address of the one who pays")
	}
	if f.Transfers = f.Transfers[:2]; second(f.XML()) != nil {
		t.Error("transfers within the EEA need an address")
	}
}

func TestANameHasNoAddress(t *testing.T) {
	for _, text := range []string{ // the bar ends the name
		"Acme GmbH|, Hauptstr. 12, 4020 Linz", "Acme GmbH|, Hauptstr. 12, 4020 Linz, Austria", "Acme GmbH|, Am Markt, 4020 Linz, AT",
		"Acme GmbH| Hauptstr. 12 4020 Linz", "Acme Ltd|, Berlin", "Acme|; Hauptstr. 12; 4020 Linz", "Acme|, , Hauptstr. 12",
		"WEG Hauptstr. 12|, Ringweg 1, 4020 Linz", "Solar GmbH + Co. 2. Betriebs KG Nord|, Hauptstr. 1, 4020 Linz", "Meier, Anna|, Am Markt 1 4020 Linz",
		"Sole|, Via Roma, 12, 00184 Roma", "Acme, Inc.|, Unit 4, 1 High Street, Dublin 2", "Acme|, c/o Huber, Ring 1, Wien", "Acme|, Linz, AT",
		"Acme Ltd|, Storgatan 1, 111 22 Stockholm, SE", "Meier, Huber + Partner|, 4020 Linz", "Solar GmbH + Co. KG|, Postfach 12",
		"Acme GmbH|, Ring 1, 4020 Linz, c/o Huber GmbH", "Solar GmbH + Co. 2. Betriebs KG|, Ring 1, 4020 Linz",
		"Solarpark Feldweg 3 GmbH|, Ring 1, 4020 Linz", "Solarpark Feldweg 3 GmbH| Ringweg 1, 4020 Linz",
		"Meier, Anna", "Solar Fund, Series 2", "Meier, Huber, AG", "Acme, 2000 Solar GmbH", "WEG Hauptstr. 12", "Studio 54", "Smith, Lane + Partners",
	} {
		want, address, _ := strings.Cut(text, "|")
		if p := (Recipient{want + address, "AT611904300234573201"}).party(false); p.Name != want {
			t.Errorf("%s: the name is %q", text, p.Name)
		}
	}
}

func second(_ []byte, err error) error { return err }

func TestCutsText(t *testing.T) {
	if text := strings.Repeat("a", maxText); CutsText(text) || !CutsText(text+"b") {
		t.Errorf("the limit is not %d characters", maxText)
	}
}
