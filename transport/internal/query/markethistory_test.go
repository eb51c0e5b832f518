package query

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The plan follows the rules for changes: the last decision for an epoch counts, and a rollback
// brings back the parameters from before.
func TestMarketPlan(t *testing.T) {
	plan := genesisPlan(&genesis.Signed{Genesis: genesis.Genesis{Markets: []genesis.Market{{Market: "energy", UnitPrice: 1}}}}, "energy")
	price := func(n api.Uint64) api.MarketRow { return api.MarketRow{Market: "energy", UnitPrice: n} }
	expect := func(want string) {
		t.Helper()
		got := ""
		for _, epoch := range []uint64{0, 4, 5, 7, 8, 9, 20} {
			got += fmt.Sprint(uint64(plan.at(epoch).UnitPrice), " ")
		}
		if got != want {
			t.Errorf("prices %q, want %q", got, want)
		}
	}
	expect("1 1 1 1 1 1 1 ")
	plan.set(5, price(2))
	plan.set(5, price(3))
	expect("1 1 3 3 3 3 3 ")
	plan.set(9, price(4))
	expect("1 1 3 3 3 4 4 ")
	if row := plan.undo(9, 9); row.UnitPrice != 3 { // it was only planned
		t.Errorf("the price before epoch 9 was %d", row.UnitPrice)
	}
	expect("1 1 3 3 3 3 3 ")
	if row := plan.undo(5, 8); row.UnitPrice != 1 { // it applied already
		t.Errorf("the price before epoch 5 was %d", row.UnitPrice)
	}
	expect("1 1 3 3 1 1 1 ")
	if genesisPlan(&genesis.Signed{}, "energy").at(3) != nil {
		t.Error("a market has parameters before it exists")
	}
}
