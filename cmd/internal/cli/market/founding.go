package market

import (
	"cmp"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// ApplyFoundingFlags is [ApplyRowFlags] for a market of a new genesis. That has no meters yet, so it can count in a
// larger unit if the price needs one.
func ApplyFoundingFlags(c *cli.Context, m *genesis.Market, g *genesis.Genesis) error {
	money := g.Money().Phrase()
	if err := fitUnitToPrice(c, money, *m); err != nil {
		return err
	}
	return ApplyRowFlags(c, money, m, g)
}

// fitUnitToPrice rewrites --unit and --unit-price if the price is too fine for a market in kWh. It never changes a
// unit that the flags request, and names the flags that hold the price instead.
func fitUnitToPrice(c *cli.Context, money phrase.Money, m genesis.Market) error {
	text, requested := c.String("unit-price"), requestedUnit(c, m.Unit)
	counted := cmp.Or(requested, m.Unit)
	_, err := entered.ParsePrice(text, money, counted)
	fine, isFine := errors.AsType[*entered.FinePriceError](err)
	if !isFine {
		return nil // ApplyRowFlags reports any other mistake
	}
	number, _ := entered.SplitQuantity(text)
	if err := words.CheckThousands(number, money); err != nil {
		return shell.Usage("--unit-price: %v", err)
	}
	if _, err := entered.ParsePrice(text+"/"+unit.KWh, money, counted); err == nil {
		return shell.Usage("--unit-price: %s. If it is for a kWh, pass --market %s --unit-price %s",
			fine.Cause, phrase.Quote(m.Market), phrase.Quote(text+"/"+unit.KWh))
	}
	if fine.Unit == "" {
		return shell.Usage("--unit-price: %s. Round it, or pass a larger --unit and the price for that", fine.Cause)
	}
	if requested != "" || m.Unit != unit.KWh {
		return shell.Usage("--unit-price: %s. Pass --unit %s --unit-price %s, which is the same price", fine.Cause, fine.Unit, fine.Price)
	}
	shell.PrintMessage(c, "note: %s, so the market counts in %s, at %s. Give each meter's capacity and register with a unit, such as 5kW and 12kWh.\n\n",
		fine.Cause, fine.Unit, fine.Price)
	return errors.Join(c.Set("unit", fine.Unit), c.Set("unit-price", fine.Price))
}
