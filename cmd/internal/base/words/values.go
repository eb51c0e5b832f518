package words

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/treasury"
)

// Values lists the parts of the object that a payload replaces. It leaves out those that the object does not have.
func (d Describer) Values(body any) []values.Value {
	d.Money.Unproven = true
	return d.valueWords().Of(body)
}

func (d Describer) valueWords() values.Words {
	epochs := func(n uint64) string { return d.Count(n, "epoch") }
	return values.Words{Amount: d.Amount, Price: d.agreedPrice, Epochs: epochs, Time: Time, Name: name, Bracket: " from %s"}
}

// agreedPrice writes a price with the unit of its market. The genesis does not count, because the admins can have
// changed the unit.
func (d Describer) agreedPrice(minor uint64, market string) string {
	if known, has := d.Units[market]; has {
		return unit.Price(d.ClusterMoney(), minor, name(known))
	}
	return d.Amount(fsm.Amount{Lo: minor}) + " per unit of the market"
}

// Changes lists the values that differ between two states of an object: the name, the text before and the text after.
func Changes(before, after []values.Value) [][]string { return values.Changes(before, after) }

// MarketChanges lists the parameters that differ between two rows of a market: the name, the
// value in before and the value in after.
func (d Describer) MarketChanges(before, after genesis.Market) [][]string {
	changes := genesis.MarketWords{
		Price: func(asset string, minor uint64) string {
			return d.AmountOf(cmp.Or(asset, treasury.Asset), fsm.Amount{Lo: minor})
		},
		Blocks: func(n uint64) string { return d.Count(n, "block") },
		Epochs: func(n uint64) string { return d.Count(n, "epoch") },
		Time:   func(ms int64) string { return d.span(ms, milliseconds) },
		Name:   name,
	}.Changes(before, after)
	old, next := unit.PerKWh(d.ClusterMoney(), before.UnitPrice, before.Unit), unit.PerKWh(d.ClusterMoney(), after.UnitPrice, after.Unit)
	if old != next && before.Unit == after.Unit {
		changes = append(changes, []string{"price of a kWh", old, next})
	}
	return changes
}

func milliseconds(ms int64) string { return phrase.Group(fmt.Sprint(ms)) + " ms" }
