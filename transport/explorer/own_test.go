package explorer

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

func TestUnpaidUnitsAreThoseThatAreStillOwed(t *testing.T) {
	a := quietCluster()
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{{Meter: "barn", Unit: "kWh"}, {Meter: "roof", Unit: "kWh", Decimals: 3}}}
	lines := []api.Settlement{
		{Meter: "barn", Status: "receivable", Delta: new(api.Uint64(900)), Refunded: "22000", RefundedUnits: 880},
		{Meter: "roof", Status: "receivable", Delta: new(api.Uint64(2_500)), Disputed: "25", DisputedUnits: 1_000},
	}
	a["/v1/providers/sunny/position"] = api.Position{Totals: api.PositionTotals{Available: "0", Receivable: "532"}, Lines: lines}
	contains(t, wordsOf(signedIn(aProvider, a, nil)), "next deposit. 21.5 kWh 5.32 EUR")

	lines[0].RefundedUnits = 0 // as an older node answers
	contains(t, wordsOf(signedIn(aProvider, a, nil)), "next deposit. 5.32 EUR")
}

func TestALowReadingIsNoNewDeviceYet(t *testing.T) {
	a, m := quietCluster(), restarted()
	a["/v1/meters"] = api.Meters{Meters: []api.Meter{m}}
	page := signedIn(aProvider, a, nil)
	contains(t, page, "was too low", "can be a glitch")
	lacks(t, page, "started again", "up to")

	a["/v1/conditions"] = conditionsOf(fell)
	*m.Closed.Register = m.Base.Register - 150
	for _, reader := range []api.Reader{aProvider, anAdmin} {
		page = signedIn(reader, a, nil)
		contains(t, page, "It fell")
		lacks(t, page, "started again", "up to", "glitch")
	}
}
