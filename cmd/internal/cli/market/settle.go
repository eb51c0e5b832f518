package market

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func SettleCommand() *cli.Command {
	return &cli.Command{
		Name:      "settle",
		Usage:     "settle the credited readings of a meter before their time",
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
		b := fsm.Settle{Header: h, Meter: id}
		if c.IsSet("measured-at") {
			at, err := pastTime("measured-at", c.String("measured-at"), node.Now())
			if err != nil {
				return nil, err
			}
			b.MeasuredAt = at.UnixMilli()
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
		return b, nil
	}}.Run(c)
}

// meterNamed reads the state of a meter.
func meterNamed(ctx context.Context, node *client.Client, id string) (api.Meter, error) {
	meters, err := intake.Meters(ctx, node, []string{id})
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
	return shell.MoneyListCommand("settlements", "the settlements of a market that are not released yet", "tallyvault settlements --market energy",
		[]cli.Flag{shell.MarketFlag()},
		func(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Settlement, error) {
			query := url.Values{"market": {c.String("market")}}
			return client.ReadAll(ctx, node, api.GetSettlements, query)
		},
		[]string{"number", "meter", "provider", "payer", "register units", "gross", "fee", "net", "status", "until height"},
		func(money phrase.Money, s api.Settlement) []string {
			return []string{
				fmt.Sprint(uint64(s.Number)), s.Meter, s.Provider, s.Payer, shell.OptionalNumber(s.Delta),
				money.Amount(s.Gross), money.Amount(s.Fee), money.Amount(s.Net), settlementStatus(money, s), shell.OptionalNumber(s.ReleaseHeight),
			}
		})
}

// settlementStatus is the status of a settlement, with the parts that are disputed or were refunded.
func settlementStatus(money phrase.Money, s api.Settlement) string {
	status := s.Status
	if s.Disputed != "" {
		status += ", " + money.Amount(s.Disputed) + " disputed"
	}
	if s.Refunded != "" {
		status += ", " + money.Amount(s.Refunded) + " refunded"
	}
	return status
}
