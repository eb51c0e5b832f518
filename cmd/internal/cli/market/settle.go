package market

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func SettleCommand() *cli.Command {
	return &cli.Command{
		Name:      "settle",
		Usage:     "settle a meter's credited readings early",
		ArgsUsage: "METER",
		Description: `In a market of mode batch, one settlement covers the readings of an interval, such as a
day. This command does not wait for its end. The provider and the payer of the meter, the
oracles of its market and admins can send it.

With --measured-at it is refused unless the settlement covers the reading of that time.

   tallyvault settle roof-1 --key sunny.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "measured-at", Usage: "time of a reading that must be settled: 2025-10-09T12:15:00Z, or \"1h ago\""},
		}, signing.SingleFlags()...),
		Action: settle,
	}
}

func settle(c *cli.Context) error {
	id := c.Args().First()
	return signing.Single{Name: "settle", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
		at, err := timeIn(c, "measured-at", node.Now(), 0)
		if err != nil {
			return nil, err
		}
		meter, err := meterNamed(ctx, node, id)
		if err != nil {
			return nil, err
		}
		if meter.Span != nil {
			money, err := shell.ClusterMoney(ctx, c, node)
			if err != nil {
				return nil, err
			}
			shell.PrintMessage(c, "Meter %s has %s since %s that cost %s so far.\n\n", id,
				phrase.Count(uint64(meter.Span.Readings), "credited reading"), words.Time(meter.Span.FromMeasuredAt), money.Amount(meter.Span.Gross))
		}
		return fsm.Settle{Header: h, Meter: id, MeasuredAt: at}, nil
	}}.Run(c)
}

// meterNamed reads the state of a meter.
func meterNamed(ctx context.Context, node *client.Client, id string) (api.Meter, error) {
	meters, err := narrow.Meters(ctx, node, []string{id})
	if err != nil {
		return api.Meter{}, fmt.Errorf("requesting the state of meter %s: %w", id, err)
	}
	meter, known := meters[id]
	if !known {
		return meter, fmt.Errorf("the cluster has no meter %s; tallyvault meter list shows the registered ones", id)
	}
	return meter, nil
}

func SettlementsCommand() *cli.Command {
	var units map[string]string
	return shell.MoneyListCommand("settlements", "a market's unreleased settlements", "tallyvault settlements --market energy",
		[]cli.Flag{shell.MarketFlag()},
		func(ctx context.Context, c *cli.Context, node *client.Client) (list []api.Settlement, err error) {
			list, err = client.ReadAll(ctx, node, api.GetSettlements, url.Values{"market": {c.String("market")}})
			if err == nil {
				units, err = marketUnits(ctx, node)
			}
			if err == nil && len(list) == 0 {
				importer.NameOtherMarkets(ctx, c, node)
			}
			return list, err
		},
		words.Table{
			Header: []string{"number", "meter", "provider", "payer", "register units", "gross", "fee", "net", "status", "until height"},
			Prose:  "status", Optional: []string{"register units", "until height", "payer", "provider", "fee"},
			Empty: "No unreleased settlements in this market.",
		},
		func(money phrase.Money, s api.Settlement) []string {
			return []string{
				fmt.Sprint(uint64(s.Number)), s.Meter, s.Provider, s.Payer, shell.OptionalNumber(s.Delta),
				money.Amount(s.Gross), money.Amount(s.Fee), money.Amount(s.Net), settlementStatus(money, s, units[s.Market]), shell.OptionalNumber(s.ReleaseHeight),
			}
		})
}

// settlementStatus is the status of a settlement, with the parts that are disputed, were refunded or were cut.
func settlementStatus(money phrase.Money, s api.Settlement, counted string) string {
	status := s.Status
	if s.Disputed != "" {
		status += ", " + money.Amount(s.Disputed) + " disputed"
	}
	if s.Refunded != "" {
		status += ", " + money.Amount(s.Refunded) + " refunded"
	}
	switch {
	case s.Cut != nil:
		status += ", " + review.CutText(s.Cut, counted)
	case s.Agreed:
		status += ", under an agreement"
	}
	if s.ExcludedAfter > s.ExcludedBefore {
		status += fmt.Sprintf(", %d register units excluded", s.ExcludedAfter-s.ExcludedBefore)
	}
	return status
}

// A formatter writes register units with their unit.
type formatter func(n uint64, decimals uint8, counted string) string

// resultFormatter keeps all decimal places and the market's own unit for scripts.
func resultFormatter(c *cli.Context) formatter {
	if shell.OnTerminal(c.App.Writer) {
		return unit.Quantity
	}
	return unit.Fixed
}

// marketUnits returns the unit of each market.
func marketUnits(ctx context.Context, node *client.Client) (map[string]string, error) {
	markets, err := shell.FetchMarkets(ctx, node)
	units := map[string]string{}
	for _, m := range markets {
		units[m.Market] = m.Unit
	}
	return units, err
}
