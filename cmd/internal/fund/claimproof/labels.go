package claimproof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Receipts have only numbers. A file adds labels to them: the units of its markets, and in a page the decimals and the
// symbol of the money. Seals confirm the units, and otherwise only the genesis can. But the admins can change a unit or
// the symbol later, so another one than in the genesis is no proof of a forgery.

const askAdmins = "Ask the committee whether its admins have changed it."

// CheckUnit returns the unit of a market for a file without seals, and a warning unless the genesis confirms the shown one.
func CheckUnit(g *genesis.Signed, market, shown string) (unit, warning string) {
	for _, m := range cmp.Or(g, &genesis.Signed{}).Markets {
		switch {
		case m.Market != market:
		case shown == m.Unit, shown == "":
			return m.Unit, ""
		default:
			return m.Unit, fmt.Sprintf("WARNING: the file shows ANOTHER UNIT than the genesis: market %s in %.40q for %q. %s", market, shown, m.Unit, askAdmins)
		}
	}
	if shown == "" {
		return "units", ""
	}
	return shown, fmt.Sprintf("The unit %.40q of market %s is unchecked: neither seals nor a genesis confirm it.", shown, market)
}

// unitsOf returns those of the claim's markets. The seals of a complete proof have confirmed those of its file.
func (c *checker) unitsOf(g *genesis.Signed, f *File) map[string]string {
	units := map[string]string{}
	for _, market := range slices.Sorted(maps.Keys(c.books.Markets(c.name))) {
		unit, warning := CheckUnit(g, market, f.Units[market])
		if c.Complete {
			unit, warning = f.Units[market], changeOfUnit(market, unit, f.Units[market])
		}
		units[market] = unit
		if warning != "" {
			c.Warnings = append(c.Warnings, warning)
		}
	}
	return units
}

// changeOfUnit returns a warning if the nodes have sealed another unit than the first one. They keep no earlier units.
func changeOfUnit(market, first, sealed string) string {
	if first == sealed {
		return ""
	}
	return fmt.Sprintf("WARNING: the admins have CHANGED THE UNIT of market %s from %q to %q, which the figures have. "+
		"Ask the committee whether it held in the month of the claim.", market, first, sealed)
}

// CheckPageMoney refuses a page whose decimals the genesis contradicts; the admins can set them only if that has none.
// Otherwise it returns a remark on the parts of the page that are not confirmed.
func CheckPageMoney(g *genesis.Signed, shown phrase.Money) (remark string, err error) {
	if g == nil {
		return "The page's decimals, currency, names and text are unchecked. Give --genesis to check the first two.", nil
	}
	const unchecked = "Its names and text are unchecked, so rely on the figures here."
	switch own := g.Money().Phrase(); {
	case shown.Decimals != own.Decimals && g.Asset != (genesis.Asset{}):
		return "", fmt.Errorf("it shows money with %d decimals, and the genesis has %d: somebody changed them", shown.Decimals, own.Decimals)
	case shown != own:
		const example = "100"
		return fmt.Sprintf("WARNING: the page shows ANOTHER CURRENCY than the genesis: %.60q for %q. %s %s",
			shown.Amount(example), own.Amount(example), askAdmins, unchecked), nil
	}
	return "The page has the decimals and currency of the genesis. " + unchecked, nil
}
