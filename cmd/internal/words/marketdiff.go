package words

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/treasury"
)

// MarketChanges lists the parameters that differ between two rows of a market: the name, the
// value in before and the value in after.
func (d Describer) MarketChanges(before, after genesis.Market) [][]string {
	changes := genesis.MarketWords{
		Price: func(asset string, minor uint64) string {
			return d.amountOf(cmp.Or(asset, treasury.Asset), fsm.Amount{Lo: minor})
		},
		Blocks: func(n uint64) string { return d.Count(n, "block") },
		Epochs: func(n uint64) string { return d.Count(n, "epoch") },
		Time:   func(ms int64) string { return d.span(ms, milliseconds) },
		Name:   name,
	}.Changes(before, after)
	old, next := unit.PerKWh(d.money(), before.UnitPrice, before.Unit), unit.PerKWh(d.money(), after.UnitPrice, after.Unit)
	if old != next && before.Unit == after.Unit {
		changes = append(changes, []string{"price of a kWh", old, next})
	}
	return changes
}

func milliseconds(ms int64) string { return phrase.Group(fmt.Sprint(ms)) + " ms" }
