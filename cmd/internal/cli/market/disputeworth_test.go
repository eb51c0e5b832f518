package market

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestWorthBecomesUnitsAtTheMean(t *testing.T) {
	euro, meter := phrase.Money{Symbol: "EUR", Decimals: 2}, api.Meter{Unit: "MWh", Decimals: 6}
	set := api.Settlement{Delta: new(api.Uint64(8000)), UnitPrice: new(api.Uint64(5063)), Gross: "40"}
	for typed, want := range map[string]string{
		"0.25": "4938 <nil>", "0": "0 <nil>", "0.00": "0 <nil>", "0.41": "pays 0.40 EUR", "25": "must be less",
		"0,25": "without commas", "0.249": "decimal places", "": "want an amount", strings.Repeat("9", 40): "must be less",
	} {
		if got := fmt.Sprint(unitsWorth(typed, euro, set, meter)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", typed, got, want)
		}
	}
	set.UnitPrice = new(api.Uint64(0))
	if _, err := unitsWorth("0.01", euro, set, meter); err == nil {
		t.Error("units without a price are worth a cent")
	}
}
