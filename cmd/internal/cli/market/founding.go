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

// ApplyFoundingFlags is [ApplyRowFlags] for a market of a new genesis. If its price is too fine for its unit, the
// refusal names the flags that hold the price. A unit is permanent, so it never changes unasked.
func ApplyFoundingFlags(c *cli.Context, m *genesis.Market, g *genesis.Genesis) error {
	money := g.Money().Phrase()
	if err := checkFoundingPrice(c, money, *m); err != nil {
		return err
	}
	return ApplyRowFlags(c, money, m, g)
}

func checkFoundingPrice(c *cli.Context, money phrase.Money, m genesis.Market) error {
	text, counted := c.String("unit-price"), cmp.Or(requestedUnit(c, m.Unit), m.Unit)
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
	return shell.Usage("--unit-price: %s. Pass --unit %s --unit-price %s, which is the same price. "+
		"A bare number then counts %[2]s, so give each meter's capacity and register with a unit, such as 5kW and 12kWh",
		fine.Cause, fine.Unit, fine.Price)
}
