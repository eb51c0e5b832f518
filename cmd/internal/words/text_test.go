package words

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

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
