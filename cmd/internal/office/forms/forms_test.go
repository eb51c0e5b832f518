package forms

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fill reads a form. files has a field, a name and a content for each upload.
func fill(id, query string, files ...string) (*Filled, error) {
	var body bytes.Buffer
	parts := multipart.NewWriter(&body)
	for file := range slices.Chunk(files, 3) {
		must(io.WriteString(must(parts.CreateFormFile(file[0], file[1])), file[2]))
	}
	_ = parts.Close()
	form, _ := Named(id)
	return Read(form, must(url.ParseQuery(query)), must(multipart.NewReader(&body, parts.Boundary()).ReadForm(MaxUpload)).File)
}

func zipOf(pairs ...string) string {
	var packed strings.Builder
	archive := zip.NewWriter(&packed)
	for file := range slices.Chunk(pairs, 2) {
		must(io.WriteString(must(archive.Create(file[0])), file[1]))
	}
	_ = archive.Close()
	return packed.String()
}

func TestFormsBecomeCommandLines(t *testing.T) {
	for _, test := range []struct {
		id, query string
		files     []string
		want      string
	}{
		{"deposit", "account=treasury&amount=+5+&reference=--yes&yes=true&submit=true&key=b", nil, "deposit|--post|--account=treasury|--amount=5|--reference=--yes -- "},
		{"rotate", "overlap=0s&passphrase=a&passphrase-again=a", nil, "key|rotate|--overlap=0s -- "},
		{"pay", "month=2026-10&format=sepa&iban=AT61", nil, "claim|pay|--post|--month=2026-10|--format=sepa|--iban=AT61 -- "},
		{"reverse", "object=--yes", nil, "deposit|--post -- reverse|--yes"},
		{"register", "role=oracle", []string{"public", `C:\keys\vic.json`, "{}"}, "oracle|register|--post -- vic.json"},
		{"pay", "object=a/b/2026-11&month=2026-10&part=2", nil, "claim|pay|--post|--part=2 -- a/b/2026-11"},
		{"transfers", "month=../../x&ending=csv&out=y", nil, "claim|pay|--month=../../x|--out=transfers-..-..-x.csv -- "},
		{"sign-sheet", "deduct=true&sheet=other.csv", []string{"sheet", "-", "a"}, "claim|sign|--deduct=true -- file"},
		{"sign-sheet", "deduct=true", []string{"sheet", "a.csv", "a", "sample", "b.json", "{}"}, "claim|sign|--deduct=true|--sample=sample -- a.csv"},
		{"payouts-sepa", "again=TV-1&not-at-bank=true", nil, "treasury|payouts|--format=sepa|--again=TV-1|--not-at-bank=true|--out=TV-1.xml -- "},
		{"agreements", "", []string{"sheet", "a.csv", "a", "named", "b.json", "b", "meters", "m.csv", "m"}, "agreement|set|--post|--meters=m.csv -- a.csv"},
	} {
		f, err := fill(test.id, test.query, test.files...)
		if got := strings.Join(f.Line.Words, "|") + " -- " + strings.Join(f.Line.Arguments, "|"); err != nil || got != test.want {
			t.Errorf("%s: %q, %v; want %q", test.id, got, err, test.want)
		}
		if f.Values.Has("passphrase") || (f.Line.Passphrase == "a") != (test.id == "rotate") {
			t.Errorf("%s: the passphrase is %q, and links would have %v", test.id, f.Line.Passphrase, f.Values)
		}
	}
}

func TestANumberHasItsOwnUnitOrThatOfTheLabel(t *testing.T) {
	const price, meter = "market=mwh&unit-price-unit=/kWh&unit-price=", "meter=roof&provider=sunny&payer=city&market=mwh&"
	for _, test := range []struct{ id, query, want string }{
		{"price", price + "0.12", "--unit-price=0.12/kWh"},
		{"price", price + "0.12+EUR", "--unit-price=0.12 EUR/kWh"},
		{"price", price + "120+EUR+per+MWh", "--unit-price=120 EUR per MWh"},
		{"price", "market=mwh&unit-price=0.12+EUR", "New price: this has no unit"},
		{"change-meter", "meter=roof&capacity-unit=+kWh&capacity=9", "--capacity=9 kWh"},
		{"change-meter", "meter=roof&capacity-unit=+kWh&capacity=9+m3", "--capacity=9 m3"},
		{"add-meter", meter + "capacity=8", "Capacity: this has no unit"},
		{"add-meter", meter + "capacity=8kW&start=1046.9", "Start: this has no unit"},
		{"add-meter", meter + "capacity=8kW&start=0", "--start=0"},
	} {
		f, err := fill(test.id, test.query)
		got := f.Line.Words[len(f.Line.Words)-1]
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ",")
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.query, got, test.want)
		}
	}
}

func TestMistakesNameTheirField(t *testing.T) {
	var many []string
	for i := range maxSamples + 1 {
		many = append(many, fmt.Sprint(i, ".json"), "{}")
	}
	for _, test := range []struct {
		id, query string
		files     []string
		want      string
	}{
		{"deposit", "account=treasury&amount=+", nil, "Amount: this is missing"},
		{"rotate", "overlap=0s&passphrase=a&passphrase-again=a+", nil, "the two differ"},
		{"register", "role=key", []string{"public", "a.json", "{}"}, `Role: "key" is none of its choices`},
		{"sign-sheet", "sheet=a.csv", nil, "The filled sheet: this is missing"},
		{"sign-sheet", "", []string{"sheet", "a.csv", ""}, "a.csv: the file is empty"},
		{"sign-sheet", "", []string{"sheet", "a.csv", "a", "sheet", "b.csv", "b"}, "choose one file"},
		{"agreements", "", []string{"sheet", "a.csv", "a", "meters", "a.csv", "b"}, "another file of this name"},
		{"draw-sample", "", []string{"sample-drawn", "a.csv", "Meter,Name"}, "it has no sample"},
		{"draw-sample", "", []string{"sample-drawn", "a.zip", zipOf("a.csv", "Meter,Name")}, "it has no sample"},
		{"draw-sample", "", []string{"sample-drawn", "a.zip", zipOf("a.json", "{}")[:50]}, "corrupt"},
		{"draw-sample", "", []string{"sample-drawn", "a.zip", zipOf(many...)}, "more than 1000 samples"},
		{"draw-sample", "", []string{"sample-drawn", "a.zip", zipOf("a.json", strings.Repeat(" ", MaxUpload+1))}, "is larger than"},
	} {
		if _, err := fill(test.id, test.query, test.files...); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v; want %q", test.id, err, test.want)
		}
	}
}

func TestARefusalUsesTheWordsOfTheForm(t *testing.T) {
	register := must(fill("register", "role=admin", "public", "a.json", "x")).Entered()
	if got := register.MistakeIn("a.json: not valid JSON"); got == nil || got.Field != "public" {
		t.Errorf("for a wrong file: %+v", got)
	}
	pay, _ := Named("pay")
	if got := (Prefilled{Form: pay}).MistakeIn("It is held. --part 1 pays the rest."); got == nil || got.Field != "" {
		t.Errorf("for an option that is only offered: %+v", got)
	}
	deposit := must(fill("deposit", "account=treasury&amount=1&reference=a")).Entered()
	got := deposit.MistakeIn(`--amount is "--amount": change --amount, or run tallyvault deposit --amount 1`)
	if want := `Amount is "--amount": change Amount, or run tallyvault deposit --amount 1`; got.Text != want {
		t.Errorf("got %s, want %s", got.Text, want)
	}
}

func TestSamplesTravelAsOneArchive(t *testing.T) {
	archive := zipOf("samples/a.json", "1", "../b.json", "2", "__MACOSX/samples/._a.json", "x", "samples/customers.csv", "Amina")
	f := must(fill("answer-sample", "", "sample-answer", "request.zip", archive, "sample-answer", "a.json", "3"))
	if list := must(f.Downloads()); len(list) > 0 {
		t.Fatalf("%s is offered before the verb has written it", list[0].Name)
	}
	if err := f.Files.Replace(filepath.Join(f.Line.Arguments[0], "b.json"), strings.NewReader("answered")); err != nil {
		t.Fatal(err)
	}
	file := must(f.Downloads())[0]
	got := []string{file.Name}
	for _, entry := range must(zip.NewReader(bytes.NewReader(file.Content), int64(len(file.Content)))).File {
		got = append(got, entry.Name+"="+string(must(io.ReadAll(must(entry.Open())))))
	}
	if want := []string{"sample-answer.zip", "2-a.json=3", "a.json=1", "b.json=answered"}; !slices.Equal(got, want) {
		t.Errorf("the download has %q, want %q", got, want)
	}
}

func TestCommandsFindTheirForms(t *testing.T) {
	for command, want := range map[string]string{
		"deposit --account ACCOUNT --amount 5.00 --reference " + phrase.Quote("it's B4 --post") + " --post": "deposit?amount=5.00&reference=it's B4 --post",

		"deposit reverse B4 --note 'a debit' --post":                     "reverse?note=a debit&object=B4",
		"claim pay a/b/2026-11 --part 2 --post":                          "pay?object=a/b/2026-11&part=2",
		"claim pay a/b/2026-11 --out FILE":                               "transfers?object=a/b/2026-11",
		"claim submit FILE --month 2026-11":                              "submit?month=2026-11",
		"claim sheet a/b/2026-11 --out FILE":                             "visits?object=a/b/2026-11",
		"dispute open mwh/7 --owed NUMBER --reason not_owed":             "dispute?object=mwh/7",
		"payer register FILE --post":                                     "register?role=payer",
		"account set sola ADDRESS --post":                                "account?object=sola",
		"treasury payouts --retry --by-hand --post":                      "payouts?by-hand=true&retry=true",
		"treasury payouts --format csv --again TV1 --out FILE":           "payouts-list?again=TV1",
		"treasury record-payout --statement FILE --post":                 "record-statement?",
		"treasury record-payout 1f --reference r --result failed --post": "record-result?object=1f&reference=r&result=failed",
		"dispute open mwh/7 --owed 40kWh --reason not_owed":              "dispute?object=mwh/7&owed=40kWh",

		"dispute open mwh/7 --owed '40 kWh' --reason excluded": "dispute-excluded?object=mwh/7&owed=40 kWh",
		"dispute open SETTLEMENT --reason excluded":            "dispute-excluded?",

		"treasury record-statement FILE --post":                                                 "record-lines?",
		"treasury record-statement may.xml --decide 2027-05-03:+9.00=treasury --post":           "record-lines?decide=2027-05-03:+9.00=treasury",
		"treasury record-statement --post":                                                      "decide-line?",
		"treasury record-statement --bank-account 'A 1' --decide 2027-05-03:-9.00=1f,2e --post": "decide-line?bank-account=A 1&decide=2027-05-03:-9.00=1f,2e",
		"treasury record-statement --reopen 2027-05-03:-9.00:1 --post":                          "reopen-line?reopen=2027-05-03:-9.00:1",
		"treasury record-statement --void 2027-05-03:-9.00 --post":                              "void-line?void=2027-05-03:-9.00",

		"key rotate":               "rotate?",
		"key revoke 1f --post":     "revoke-key?object=1f",
		"key register FILE --post": "give-key?",
		"key register FILE --replaces 1f --post --gateway": "replace-key?gateway=true&replaces=1f",
		"oracle remove olga --post":                        "remove?object=olga&role=oracle",

		// A form would lose or change a part of these.
		"dispute open mwh/7 --owed 40kWh":                               "",
		"claim pay a/b/2026-11 a/c/2026-11 --post":                      "",
		"claim pay a/b/2026-11 --month 2026-10 --post":                  "",
		"claim pay a/b/2026-11 --part 1 --part 2 --post":                "",
		"claim pay a/b/2026-11 --post --yes":                            "",
		"claim pay 'a/b/2026-11 --post":                                 "",
		"treasury recall 1f --post, and ask the bank":                   "",
		"treasury record-payout 1f --reference r --result other --post": "",
		"treasury record-payout --help":                                 "",
		"treasury payouts":                                              "",
		"claim list":                                                    "",
	} {
		got := ""
		if found := Match("tallyvault " + command); len(found) > 0 {
			got = found[0].ID + "?" + must(url.QueryUnescape(found[0].Values.Encode()))
		}
		if got != want {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
}
