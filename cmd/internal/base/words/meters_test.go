package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func TestNewMetersHaveTheUnitOfTheirMarket(t *testing.T) {
	g := &genesis.Signed{Genesis: genesis.Genesis{Markets: []genesis.Market{{Market: "energy", Unit: "kWh"}}}}
	rows := []fsm.MeterChange{{Meter: "a", Market: new("energy"), Decimals: new(uint8(3)), Capacity: new(uint64(50)), Start: new(uint64(100)), Highest: new(uint64(200))}}
	for want, d := range map[string]Describer{
		"capacity 0.050 units per hour; start 0.100 units; highest 0.200 units":                                {},
		"capacity 0.050 kWh per hour; start 0.100 kWh; highest 0.200 kWh\nThese are the units in the genesis.": {Genesis: g},
		"capacity 0.050 MWh (50 kWh) per hour; start 0.100 MWh (100 kWh); highest 0.200 MWh (200 kWh)":         {Genesis: g, Units: map[string]string{"energy": "MWh"}},
	} {
		if got := strings.Join(d.setMeters(rows), "\n"); !strings.HasSuffix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
