package market

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func meterListCommand() *cli.Command {
	return shell.MoneyListCommand("list", "the registered meters", "tallyvault meter list --market energy",
		[]cli.Flag{&cli.StringFlag{Name: "market", Usage: "only meters of this `MARKET` (default: all)"}},
		func(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Meter, error) {
			return shell.FetchMeters(ctx, node, c.String("market"))
		},
		words.Table{
			Header: []string{"meter", "provider", "payer", "register", "measured", "excluded", "pending", "to settle", "unsettled", "remarks"},
			Prose:  "remarks", Optional: []string{"excluded", "pending", "to settle", "payer", "measured", "provider"},
			Empty: "No meters to list.", Piped: map[string]string{"register": "counted up to", "unsettled": "cost"},
		},
		func(money phrase.Money, m api.Meter) []string {
			row := []string{m.Meter, phrase.Called(m.ProviderDisplayName, m.Provider), phrase.Called(m.PayerDisplayName, m.Payer), "-", "-", "-", fmt.Sprint(m.Pending), "0", money.Amount("0")}
			if m.Base != nil {
				row[3], row[4], row[5] = review.RegisterText(m, m.Base.Register), words.Time(m.Base.MeasuredAt), review.RegisterText(m, m.Base.Excluded)
			}
			if m.Span != nil {
				row[7], row[8] = fmt.Sprint(m.Span.Readings), money.Amount(m.Span.Gross)
			}
			said := words.Each(remarks(money, m, unit.Fixed), func(remark []string) string { return strings.Join(remark, " ") })
			if m.Fresh {
				said = append(said, "fresh")
			}
			return append(row, strings.Join(said, "; "))
		})
}

// remarks returns the names and values of the limits and waiting units that a meter has.
func remarks(money phrase.Money, m api.Meter, write formatter) (list [][]string) {
	if m.Until != 0 {
		list = append(list, []string{"until", words.Time(m.Until)})
	}
	if m.Highest != 0 {
		list = append(list, []string{"highest", write(uint64(m.Highest), m.Decimals, m.Unit)})
	}
	if m.Waiting != 0 {
		list = append(list, []string{"waiting", write(uint64(m.Waiting), m.Decimals, m.Unit) + " for " + money.Amount(cmp.Or(m.WaitingGross, "0"))})
	}
	return list
}

func meterShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show the terms and the register of a meter",
		ArgsUsage: "METER",
		Description: `"tallyvault explain meter/roof-1" shows what the meter is waiting for.

   tallyvault meter show roof-1 --key sunny.key --genesis genesis.json`,
		Flags: append([]cli.Flag{shell.ReaderKeyFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			m, err := meterNamed(ctx, node, c.Args().First())
			if err != nil {
				return err
			}
			money, err := shell.ClusterMoney(ctx, c, node)
			if err != nil {
				return err
			}
			return shell.PrintProse(c, m, meterTable(money, m, resultFormatter(c)).Fit(shell.OutputWidth(c)))
		}),
	}
}

func meterTable(money phrase.Money, m api.Meter, write formatter) words.Table {
	quantity := func(n api.Uint64) string { return write(uint64(n), m.Decimals, m.Unit) }
	rows := [][]string{
		{"meter", m.Meter},
		{"market", m.Market},
		{"provider", phrase.Called(m.ProviderDisplayName, m.Provider)},
		{"payer", phrase.Called(m.PayerDisplayName, m.Payer)},
		{"capacity", quantity(m.Capacity) + " an hour"},
		{"interval", phrase.Duration(m.IntervalMs)},
		{"decimals", fmt.Sprintf("%d, steps of %s", m.Decimals, quantity(1))},
		{"counts from", words.Time(m.CountsFrom)},
	}
	if m.Base != nil {
		rows = append(rows, []string{"counted up to", quantity(m.Base.Register) + ", measured " + words.Time(m.Base.MeasuredAt)},
			[]string{"excluded", quantity(m.Base.Excluded)})
	}
	rows = append(append(rows, remarks(money, m, write)...), []string{"open readings", fmt.Sprint(m.Pending)})
	if m.Span != nil {
		rows = append(rows, []string{"to settle", phrase.Count(uint64(m.Span.Readings), "reading") + " for " + money.Amount(m.Span.Gross)})
	}
	if !review.IsFixed(m) {
		rows = append(rows, []string{"fresh", "it has credited no reading, so all its terms can change"})
	}
	return words.Table{Rows: rows}
}
