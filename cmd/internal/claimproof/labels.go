package claimproof

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Receipts have only numbers. A file adds labels to them, which nobody has signed: the units of its markets, and in
// a page the decimals and the symbol of the money. Only the genesis can confirm them.

// CheckUnits refuses units, by market, that the genesis contradicts. Without a genesis it accepts all.
func CheckUnits(g *genesis.Signed, units map[string]string) error {
	if g == nil {
		return nil
	}
	for _, m := range g.Markets {
		if shown := units[m.Market]; shown != "" && shown != m.Unit {
			return fmt.Errorf("it shows market %s in %.40q, and the genesis has %q: somebody changed the unit", m.Market, shown, m.Unit)
		}
	}
	return nil
}

// CheckPageMoney refuses a page whose decimals the genesis contradicts. Otherwise it returns a remark on the parts of
// the page that are not confirmed. The admins can change the symbol, and set the decimals if the genesis has none.
func CheckPageMoney(g *genesis.Signed, shown phrase.Money) (remark string, err error) {
	if g == nil {
		return "The page's units, decimals, currency, names and text are unchecked: a policy has none of them. Give --genesis to check the first three.", nil
	}
	const unchecked = "Its names and text are unchecked, so rely on the figures here."
	switch own := g.Money().Phrase(); {
	case shown.Decimals != own.Decimals && g.Asset != (genesis.Asset{}):
		return "", fmt.Errorf("it shows money with %d decimals, and the genesis has %d: somebody changed them", shown.Decimals, own.Decimals)
	case shown != own:
		const example = "100"
		return fmt.Sprintf("WARNING: the page shows ANOTHER CURRENCY than the genesis: %.60q for %q. Ask the committee whether its admins have changed it. %s",
			shown.Amount(example), own.Amount(example), unchecked), nil
	}
	return "The page has the units, decimals and currency of the genesis. " + unchecked, nil
}

// unitOf returns the unit of a market.
func (f *File) unitOf(g *genesis.Signed, market string) string {
	for _, m := range g.Markets {
		if m.Market == market {
			return m.Unit
		}
	}
	if f.Units[market] == "" {
		return "units"
	}
	return f.Units[market]
}
