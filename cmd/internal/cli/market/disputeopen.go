package market

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func disputeOpenCommand() *cli.Command {
	return &cli.Command{
		Name:      "open",
		Usage:     "dispute settlements before they are paid out",
		ArgsUsage: "[SETTLEMENT...]",
		Description: `--owed is the number of units that are owed for the settlement. Only the difference is disputed,
and the rest is paid out on time. "tallyvault settlements" lists the settlements.

   tallyvault dispute open energy/17 --owed 12 --note 'the meter shows 1,012 kWh' \
      --key city.key --genesis genesis.json

With --reason false_reading (the default), the register was never that high: after an upheld
dispute, the units that the meter really shows are credited again. With --reason not_owed, the
register is right, but nothing was delivered. With --reason excluded, a provider claims units
that oracles excluded.

In a market with a price series, a dispute refunds units at the settlement's mean price. If the
energy was worth less than that, pass its true value: --worth finds the owed units.

   tallyvault dispute open energy/17 --worth 0.25 --reason not_owed --key city.key

After a key was stolen, dispute everything that was signed with it, the largest amount first.
Revoke the key first.

   tallyvault dispute open --signed-by 9c56... --since '2h ago' --key ann.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "owed", Usage: "`UNITS` that are owed for the settlement, a number in the unit of the market such as 12.5, or 12.5kWh (default: 0; with --reason excluded, all)"},
			&cli.StringFlag{Name: "worth", Usage: "`AMOUNT` that is owed for the settlement, including the fee, instead of --owed (with --reason not_owed)"},
			shell.ChoiceFlag(cli.StringFlag{Name: "reason", Value: oracle.FalseReading, Usage: "`REASON` for the dispute"}, oracle.FalseReading, oracle.NotOwed, oracle.WronglyExcluded),
			&cli.StringFlag{Name: "note", Usage: "one line for those who decide"},
			&cli.StringFlag{Name: "signed-by", Usage: "dispute all settlements with readings that the key with this `ID` signed"},
			&cli.StringFlag{Name: "since", Usage: "only readings signed since then: 2025-10-09T12:15:00Z, or \"2h ago\" (with --signed-by)"},
		}, signing.SingleFlags()...),
		Before: shell.NeedsAnd(checkDisputed),
		Action: disputeOpen,
	}
}

func checkDisputed(c *cli.Context) error {
	if c.NArg() == 0 && !c.IsSet("signed-by") {
		return shell.Usage("name the settlements, such as energy/17, or pass --signed-by KEY")
	}
	switch {
	case !c.IsSet("worth"):
	case c.IsSet("owed") || c.NArg() != 1 || c.IsSet("signed-by"):
		return shell.Usage("--worth belongs to a single settlement, and replaces --owed")
	case c.String("reason") != oracle.NotOwed:
		return shell.Usage("--worth disputes the value of units, not the register: add --reason not_owed. Dispute false units first, with --owed")
	}
	return nil
}

func disputeOpen(c *cli.Context) error {
	if c.IsSet("signed-by") {
		return disputeSigned(c)
	}
	market, numbers, err := numberedNames(c, api.KindSettlement)
	if err != nil {
		return err
	}
	if c.IsSet("owed") && len(numbers) > 1 {
		return shell.Usage("--owed belongs to a single settlement")
	}
	return openDisputes(c, market, numbers)
}

// openDisputes signs and sends one command that disputes settlements of a market.
func openDisputes(c *cli.Context, market string, numbers []uint64) error {
	return signing.Single{Name: "dispute", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
		b := fsm.Dispute{Header: h, Market: market, Reason: c.String("reason"), Note: c.String("note")}
		for _, n := range numbers {
			owed, err := owedFor(ctx, c, node, market, n)
			if err != nil {
				return nil, err
			}
			b.Disputes = append(b.Disputes, fsm.DisputedSettlement{Settlement: n, Owed: owed})
		}
		return b, nil
	}}.Run(c)
}

// owedFor returns the units that the signer finds owed for a settlement, and shows the
// difference.
func owedFor(ctx context.Context, c *cli.Context, node *client.Client, market string, number uint64) (uint64, error) {
	set, err := oneSettlement(ctx, node, market, number)
	if err != nil {
		return 0, err
	}
	meter, err := meterNamed(ctx, node, set.Meter)
	if err != nil {
		return 0, err
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return 0, err
	}
	var owed uint64
	if c.IsSet("worth") {
		owed, err = unitsWorth(c.String("worth"), money, set, meter)
	} else {
		owed, err = enteredOwed(c, set, meter)
	}
	if err != nil {
		return 0, err
	}
	if set.MeanPrice {
		shell.PrintMessage(c, "%s\n", meanPriceNote(money, set, meter.Unit))
		if c.IsSet("owed") && c.String("reason") != oracle.WronglyExcluded {
			shell.PrintMessage(c, "To dispute their true value, pass --worth AMOUNT --reason not_owed.\n")
		}
	}
	if !shell.ShowsReviews(c) {
		shell.PrintMessage(c, "Settlement %s/%d of meter %s credits %s for %s. You find %s owed.\n", market, number, set.Meter,
			unit.Quantity(uint64(*set.Delta), meter.Decimals, meter.Unit), money.Amount(set.Gross), unit.Quantity(owed, meter.Decimals, meter.Unit))
		if set.Agreed && c.String("reason") == oracle.WronglyExcluded {
			shell.PrintMessage(c, "It has the price of an agreement, so this dispute needs no bond.\n")
		}
	}
	return owed, nil
}

// enteredOwed returns --owed or its default, and refuses a value that contradicts the reason.
func enteredOwed(c *cli.Context, set api.Settlement, meter api.Meter) (owed uint64, err error) {
	credited := uint64(*set.Delta)
	excluded := uint64(max(set.ExcludedAfter, set.ExcludedBefore) - set.ExcludedBefore)
	reclaims := c.String("reason") == oracle.WronglyExcluded
	if c.IsSet("owed") {
		if owed, err = disputedQuantity(c, "owed", meter.Unit, meter.Decimals); err != nil {
			return 0, err
		}
	} else if reclaims {
		owed = credited + excluded
	}
	quantity := func(n uint64) string { return unit.Quantity(n, meter.Decimals, meter.Unit) }
	predicts := shell.ShowsReviews(c) && !c.Bool("json") // a script reads the refusal of the cluster
	switch {
	case !reclaims && owed >= credited:
		return 0, shell.Usage("the settlement credits %s, and you find %s owed: --owed must be less, unless you dispute excluded units", quantity(credited), quantity(owed))
	case reclaims && c.IsSet("owed") && owed <= credited:
		return 0, shell.Usage("the settlement already credits %s: --owed is that plus the units that you claim", quantity(credited))
	case predicts && reclaims && excluded == 0:
		return 0, fmt.Errorf("settlement %s/%d excludes no units: check its number", set.Market, set.Number)
	case predicts && owed > credited+excluded:
		return 0, fmt.Errorf("--owed can be at most %s: the settlement credits %s and excludes %s", quantity(credited+excluded), quantity(credited), quantity(excluded))
	}
	return owed, nil
}

// disputedQuantity reads a flag with units of a market. Pages show kWh for a market in MWh, so a bare number is
// ambiguous there.
func disputedQuantity(c *cli.Context, flag, counted string, decimals uint8) (uint64, error) {
	n, err := entered.ParseQuantity(c.String(flag), counted, decimals)
	if err != nil {
		return 0, shell.Usage("--%s: %v", flag, err)
	}
	if number, typed := entered.SplitQuantity(c.String(flag)); shell.InPage(c) && n > 0 && typed == "" && unit.InKWh(number, counted) != "" {
		return 0, shell.Usage("--%s: %q has no unit: write one, such as %s kWh", flag, number, number)
	}
	return n, nil
}

func oneSettlement(ctx context.Context, node *client.Client, market string, number uint64) (api.Settlement, error) {
	out, err := client.Read(ctx, node, api.GetSettlement.Of(market, number), nil)
	if err != nil {
		err = fmt.Errorf("requesting settlement %s/%d: %w", market, number, err)
	}
	return out.Settlement, err
}
