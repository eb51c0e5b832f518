package entered

import (
	"math/big"
	"testing"
)

func TestRoundingOfOneCell(t *testing.T) {
	for text, want := range map[string]struct {
		wh      uint64
		rounded bool
	}{
		"12.3 kWh":                     {12_300, false},
		"12.299999999999997 kWh":       {12_300, false},
		"413.30000000001746 kWh":       {413_300, false},
		"0.099999994039536 kWh":        {100, false},
		"151234567.29999998 kWh":       {151_234_567_300, false},
		"999.9999999999999 kWh":        {1_000_000, false},
		"-0.000000000000028421709 kWh": {0, false},
		"0.012299999999999997":         {12_300, false},
		"12.2375625 kWh":               {12_237, true},
		"12.2999999 kWh":               {12_299, true},
		"38.7333333333333 kWh":         {38_733, true},
		"0.9 Wh":                       {0, true},
	} {
		var r Rounding
		got, err := roundedDown(&r, text)
		if err != nil || got != want.wh || (r.Note("row") != "") != want.rounded {
			t.Errorf("%s: %d, %v, %q; want %+v", text, got, err, r.Note("row"), want)
		}
	}
	for _, text := range []string{"", "-0.0001 kWh", "80%", "TRUE", "2026-11-01", "5 €", "1/3", "99999999999999999999 kWh"} {
		if got, err := roundedDown(new(Rounding), text); err == nil {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}

func TestRoundingOfSums(t *testing.T) {
	var r Rounding
	for want, rows := range map[uint64][]string{1: {"0.00049999999999999", "0.0005"}, 2: {"0.0014", "0.0014"}, 7: {"0.00725"}} {
		sum := new(big.Rat)
		for _, text := range rows {
			steps, err := ExactQuantity(text, "kWh", 3)
			if err != nil {
				t.Fatal(err)
			}
			sum.Add(sum, steps)
		}
		if got, err := r.Down(sum, "kWh", 3); got != want || err != nil {
			t.Errorf("%q: %d, %v; want %d", rows, got, err, want)
		}
	}
	if got, want := r.Note("meter"), "Rounded down to the decimals of the meter: 2 meters, by 0.00105 kWh in all."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// roundedDown reads a cell for a meter that counts Wh in a market of MWh.
func roundedDown(r *Rounding, text string) (uint64, error) {
	steps, err := ExactQuantity(text, "MWh", 6)
	if err != nil {
		return 0, err
	}
	return r.Down(steps, "MWh", 6)
}
