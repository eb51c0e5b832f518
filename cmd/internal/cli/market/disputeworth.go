package market

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// unitsWorth returns the fewest units that are worth a typed amount at the price of a settlement.
func unitsWorth(typed string, money phrase.Money, set api.Settlement, meter api.Meter) (uint64, error) {
	if unit.IsNumber(typed) && unit.Shift(typed, 0) == "0" {
		return 0, nil
	}
	minor, err := money.Parse(typed)
	if err != nil {
		return 0, shell.Usage("--worth: %v", err)
	}
	value, _ := new(big.Int).SetString(unit.Shift(minor, int(meter.Decimals)), 10)
	if price := new(big.Int).SetUint64(uint64(*set.UnitPrice)); price.Sign() > 0 {
		units, rest := value.QuoRem(value, price, new(big.Int))
		if units.Add(units, big.NewInt(int64(rest.Sign()))); units.IsUint64() && units.Uint64() < uint64(*set.Delta) {
			return units.Uint64(), nil
		}
	}
	return 0, shell.Usage("the settlement pays %s, and you find %s owed: --worth must be less", money.Amount(set.Gross), money.Amount(minor))
}

// meanPriceNote says at which price a dispute counts the units of a settlement with a mean price.
func meanPriceNote(money phrase.Money, set api.Settlement, counted string) string {
	return fmt.Sprintf("Settlement %s/%d pays %s on average. A dispute counts all units at that mean, whatever their time.",
		set.Market, set.Number, unit.Price(money, uint64(*set.UnitPrice), counted))
}

// showMeanPrices prints that note for each settlement of some disputes that has a mean price.
func showMeanPrices(ctx context.Context, c *cli.Context, node *client.Client, money phrase.Money, market api.Market, disputes []api.Dispute) error {
	if market.Series == nil {
		return nil
	}
	numbers := words.Each(disputes, func(d api.Dispute) uint64 { return uint64(d.Settlement) })
	slices.Sort(numbers)
	settlements, err := narrow.Each(ctx, slices.Compact(numbers), func(ctx context.Context, n uint64) (api.Settlement, error) {
		return oneSettlement(ctx, node, market.Market, n)
	})
	for _, set := range settlements {
		if set.MeanPrice {
			shell.PrintMessage(c, "%s\n", meanPriceNote(money, set, market.Unit))
		}
	}
	return err
}
