package unit

import (
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

func TestPower(t *testing.T) {
	const none = 99
	for pair, want := range map[[2]string]int{
		{"Wh", "kWh"}: -3, {"MWh", "kWh"}: 3, {"GWh", "Wh"}: 9, {"kWh", "MWh"}: -3, {"kwh", "MWh"}: -3, {"KWH", "GWh"}: -6,
		{"MWH", "kwh"}: 3, {"kWh", "mwh"}: -3, {"mwh", "MWh"}: 0, {"mwh", "mwh"}: 0, {"TBh", "PBh"}: -3, {"pbh", "PBh"}: 0,
		{"impressions", "k impressions"}: -3, {"m3", "m3"}: 0, {"g", "kg"}: -3,
		{"mWh", "MWh"}: none, {"mwh", "kWh"}: none, {"kWh", "mWh"}: none, {"ml", "Ml"}: none, {"km3", "m3"}: none,
		{"kW", "kWh"}: none, {"kWh", "PBh"}: none, {"k", ""}: none, {"kWh", ""}: none,
	} {
		got, ok := Power(pair[0], pair[1])
		if !ok {
			got = none
		}
		if got != want {
			t.Errorf("%q in a market of %q: 10^%d, want 10^%d", pair[0], pair[1], got, want)
		}
	}
}

func TestShiftIsExact(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		number, n := rapid.StringMatching(`[0-9]{1,22}(\.[0-9]{1,22})?`).Draw(t, "number"), rapid.IntRange(-24, 24).Draw(t, "n")
		want, _ := new(big.Rat).SetString(number + "e" + big.NewInt(int64(n)).String())
		if got, ok := new(big.Rat).SetString(Shift(number, n)); !ok || got.Cmp(want) != 0 {
			t.Fatalf("%s, want %s", Shift(number, n), want)
		}
	})
}

func TestViews(t *testing.T) {
	euro := phrase.Money{Symbol: "EUR", Decimals: 2}
	for _, test := range [][2]string{
		{Fixed(12_500, 3, "kWh"), "12.500 kWh"},
		{Fixed(12_500, 6, "MWh"), "0.012500 MWh (12.5 kWh)"},
		{Fixed(2, 0, "GWh"), "2 GWh (2,000,000 kWh)"},
		{Fixed(7, 0, "Wh"), "7 Wh"},
		{Fixed(7, 1, ""), "0.7 units"},
		{Quantity(40_000, 3, "kWh"), "40 kWh"},
		{Quantity(3500, 3, "kWh"), "3.5 kWh"},
		{Quantity(1_250_500, 6, "MWh"), "1,250.5 kWh"},
		{Quantity(19, 0, Connection), "19 connections"},
		{Quantity(1000, 3, Connection), "1 connection"},
		{Quantity(10, 1, ""), "1 unit"},
		{Quantity(7, 1, ""), "0.7 units"},
		{Quantity(5, 0, "k impressions"), "5 k impressions"},
		{Quantity(5, 0, "000 kWh"), `5 "000 kWh"`},
		{Quantity(5, 0, "kWh for free"), `5 "kWh for free"`},
		{InKWh("1,000.2505", "MWh"), "1,000,250.5 kWh"},
		{Price(euro, 25, "kWh"), "0.25 EUR per kWh"},
		{Price(euro, 8120, "MWh"), "81.20 EUR per MWh (0.0812 EUR per kWh)"},
		{Price(euro, 10000, "MWh"), "100.00 EUR per MWh (0.10 EUR per kWh)"},
		{Price(phrase.Money{}, 8120, "MWh"), "8,120 minor units per MWh (8.12 minor units per kWh)"},
		{Price(euro, 3150, "PBh"), "31.50 EUR per PBh"},
		{Plain(1500, 3), "1.5"},
		{Plain(0, 3), "0"},
	} {
		if test[0] != test[1] {
			t.Errorf("%q, want %q", test[0], test[1])
		}
	}
}
