package entered

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// checkParsed compares a result with a number, or an error with a part of its text.
func checkParsed(t *testing.T, text string, got uint64, err error, want string) {
	t.Helper()
	if number := strings.Trim(want, "0123456789") == ""; number != (err == nil) || number && fmt.Sprint(got) != want || !number && !strings.Contains(err.Error(), want) {
		t.Errorf("%q: %d, %v; want %s", text, got, err, want)
	}
}

type typedQuantity struct {
	text, market string
	decimals     uint8
	want         string
}

func TestParseQuantity(t *testing.T) {
	for _, test := range []typedQuantity{
		{"1203.5 kWh", "kWh", 3, "1203500"},
		{"1203500Wh", "kWh", 3, "1203500"},
		{"1.2035 MWh", "kWh", 3, "1203500"},
		{"12.5", "kWh", 3, "12500"},
		{"12.5", "MWh", 6, "12500000"},
		{"12.5kWh", "MWh", 6, "12500"},
		{"12.5kwh", "MWh", 6, "12500"},
		{"0.001GWh", "MWh", 6, "1000000"},
		{"12000 Wh", "MWh", 3, "12"},
		{"0kWh", "MWh", 0, "0"},
		{"12.5", "", 3, "12500"},
		{"1.5000", "kWh", 1, "15"},
		{"24 TBh", "PBh", 9, "24000000"},
		{"3600 unit-seconds", "M unit-seconds", 6, "3600"},
		{"3.6 k unit-seconds", "M unit-seconds", 6, "3600"},
		{"1500 impressions", "k impressions", 3, "1500"},
		{"2.5 m3", "m3", 3, "2500"},
		{"18446744073709551615", "kWh", 0, "18446744073709551615"},
		{"18446744073709551616", "kWh", 0, "does not fit 64 bits"},
		{"1.5 Wh", "kWh", 3, "more than the 3 decimals of its meter, which counts steps of 0.001 kWh"},
		{"12.5kWh", "MWh", 3, "steps of 1 kWh"},
		{"5 kWh", "PBh", 9, "the market counts PBh, not kWh"},
		{"5 mWh", "MWh", 6, "a small m means milli"},
		{"5 mwh", "kWh", 3, "a small m means milli"},
		{"5 kW", "kWh", 3, "not kW"},
		{"1 km3", "m3", 3, "not km3"},
		{"5 kWh", "", 3, "unknown without a node"},
		{"1e3", "kWh", 3, "not e3"},
		{"1,250", "kWh", 3, "want digits"},
		{"1,250 kWh", "kWh", 3, "want digits"},
		{"1 250", "kWh", 3, "want digits"},
		{"-5", "kWh", 3, "want digits"},
		{"", "kWh", 3, "want digits"},
		{"5.", "kWh", 3, "want digits"},
		{".5", "kWh", 3, "want digits"},
		{"kWh", "kWh", 3, "want digits"},
	} {
		got, err := ParseQuantity(test.text, test.market, test.decimals)
		checkParsed(t, test.text, got, err, test.want)
	}
}

func TestParseCapacity(t *testing.T) {
	for _, test := range []typedQuantity{
		{"5kW", "kWh", 3, "5000"},
		{"5kW", "MWh", 6, "5000"},
		{"5 kWp", "MWh", 6, "5000"},
		{"5 KW", "MWh", 6, "5000"},
		{"5", "MWh", 6, "5000000"},
		{"350 W", "MWh", 6, "350"},
		{"1.2MW", "kWh", 3, "1200000"},
		{"5 kWh/h", "MWh", 6, "5000"},
		{"5 kWh per hour", "kWh", 3, "5000"},
		{"24 TB", "PBh", 9, "24000000"},
		{"24 TB", "GB", 0, "24000"},
		{"2 m3/h", "m3", 3, "2000"},
		{"5 mW", "MWh", 6, "a small m means milli"},
		{"5 kWh/day", "kWh", 3, "not kWh/day"},
		{"5 kW/h", "kWh", 3, "not kW"},
		{"5 kVA", "kWh", 3, "not kVA"},
		{"350 W", "MWh", 3, "more than the 3 decimals"},
	} {
		got, err := FromFlag.Capacity(test.text, test.market, test.decimals)
		checkParsed(t, test.text, got, err, test.want)
	}
}

func TestParsePrice(t *testing.T) {
	for _, test := range []typedQuantity{
		{"0.0812/kWh", "MWh", 2, "8120"},
		{"81.20", "MWh", 2, "8120"},
		{"0.0812 EUR/kWh", "MWh", 2, "8120"},
		{"0.0812 eur per kwh", "MWh", 2, "8120"},
		{"120/MWh", "kWh", 2, "12"},
		{"0.12 EUR", "kWh", 2, "12"},
		{"0", "kWh", 2, "0"},
		{"0.00/kWh", "MWh", 2, "0"},
		{"12/kWh", "MWh", 0, "12000"},
		{"0.0315/TBh", "PBh", 2, "3150"},
		{"0.003 per impressions", "k impressions", 2, "300"},
		{"0.0812/kWh", "kWh", 2, "A market in MWh holds it as 81.20"},
		{"0.0812", "kWh", 2, "--unit MWh --unit-price 81.20 --post\n"},
		{"81.20/MWh", "kWh", 2, "A market in MWh holds it as 81.20"},
		{"0.081234/kWh", "MWh", 2, "A market in GWh holds it as 81234.00"},
		{"0.001", "m3", 2, "round it"},
		{"0.08/mWh", "MWh", 2, "a small m means milli"},
		{"0.08/m3", "kWh", 2, "not m3"},
		{"8 ct/kWh", "kWh", 2, "want an amount"},
		{"0.08 USD/kWh", "kWh", 2, "want an amount"},
		{"0.08 kWh", "MWh", 2, "want an amount"},
		{"0.08/", "MWh", 2, "want an amount"},
		{"0,08", "kWh", 2, "want an amount"},
		{"-1", "kWh", 2, "want an amount"},
		{"", "kWh", 2, "want an amount"},
		{"1.200", "kWh", 2, "write 1200, or 1.2000"},
		{"1.205/kWh", "MWh", 2, "decimals or thousands"},
		{"1.2050/kWh", "MWh", 2, "120500"},
		{"1.200", "kWh", 3, "1200"},
		{"0.120", "kWh", 2, "12"},
		{"0.0812", "kWh", 2, "If tallyvault market list shows none, add one"},
		{"184467440737095517", "kWh", 2, "too much"},
	} {
		got, err := ParsePrice(test.text, phrase.Money{Symbol: "EUR", Decimals: test.decimals}, test.market)
		checkParsed(t, test.text, got, err, test.want)
	}
}

func TestSettleQuantities(t *testing.T) {
	for text, want := range map[string]string{
		"id;x\na;12,5 kWh\nb;1.200,25\nc;\nd;none\n":                 "12.5 kWh|1200.25||none|",
		"id;x (in kWh)\na;12,5\nb;3 MWh\nc;\n":                       "12.5 kWh|3 MWh||",
		"id,x (EUR/kWh)\na,0.0812\nb,0.09 EUR\nc,80/MWh\nd,8.1E-2\n": "0.0812 EUR/kWh|0.09 EUR/kWh|80 /MWh|0.081 EUR/kWh|",
		"id,x (per kWh)\na,0.0812\nb,0.09 EUR\n":                     "0.0812 per kWh|0.09 EUR per kWh|",
		"id;x\na;1,200\nb;0,95\n":                                    "1.2000|0.95|",
		"id,x\na,\"1,250 kWh\"\n":                                    "may have decimals or thousands",
	} {
		list, err := table.ListOptions{}.ReadList([]byte(text), []table.Column{{Title: "id"}, {Title: "x"}})
		if err != nil {
			t.Fatal(err)
		}
		var got string
		if err := SettleQuantities(list, 1); err != nil {
			got = err.Error()
		}
		for _, r := range list.Rows {
			got += r.Cells[1] + "|"
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func FuzzParseQuantity(f *testing.F) {
	f.Add("12.5kWh", uint8(6))
	f.Add("0.0812 EUR/kWh", uint8(2))
	f.Fuzz(func(t *testing.T, text string, decimals uint8) {
		decimals %= 10
		_, _ = FromFlag.Capacity(text, "MWh", decimals)
		_, _ = ParsePrice(text, phrase.Money{Symbol: "EUR", Decimals: decimals}, "kWh")
		if n, err := ParseQuantity(text, "MWh", decimals); err == nil {
			if again, err := ParseQuantity(unit.Plain(n, decimals), "MWh", decimals); err != nil || again != n {
				t.Errorf("%q is %d, and then %d, %v", text, n, again, err)
			}
		}
	})
}

func TestRegister(t *testing.T) {
	tests := []struct {
		text     string
		decimals uint8
		units    uint64
		back     string
	}{
		{"1500", 0, 1500, "1,500"},
		{"1500", 3, 1_500_000, "1,500.000"},
		{"1500.25", 3, 1_500_250, "1,500.250"},
		{"0.001", 3, 1, "0.001"},
		{"0.5", 9, 500_000_000, "0.500000000"},
		{"1.5000", 1, 15, "1.5"},
		{"18446744073.709551615", 9, 1<<64 - 1, "18,446,744,073.709551615"},
	}
	for _, test := range tests {
		got, err := ParseQuantity(test.text, "kWh", test.decimals)
		if err != nil || got != test.units {
			t.Errorf("%s with %d decimals: %d, %v; want %d", test.text, test.decimals, got, err, test.units)
		}
		if back := phrase.Decimal(test.units, test.decimals); back != test.back {
			t.Errorf("%d with %d decimals: %s, want %s", test.units, test.decimals, back, test.back)
		}
	}
	for _, bad := range []string{"", ".", ".5", "5.", "1,5", "1.2.3", "-1", "+1", "1e3", " 1", "0.0001", "18446744073709551616"} {
		if n, err := ParseQuantity(bad, "kWh", 3); err == nil {
			t.Errorf("%q was read as %d", bad, n)
		}
	}
}

func TestRegisterRoundTrip(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		units := rapid.Uint64().Draw(t, "units")
		decimals := rapid.Uint8Range(0, 9).Draw(t, "decimals")
		text := ""
		for _, r := range phrase.Decimal(units, decimals) {
			if r != ',' {
				text += string(r)
			}
		}
		if got, err := ParseQuantity(text, "kWh", decimals); err != nil || got != units {
			t.Fatalf("%d became %s became %d, %v", units, text, got, err)
		}
	})
}
