package market

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func meterListCommand() *cli.Command {
	return shell.MoneyListCommand("list", "the registered meters", "tallyvault meter list --market energy",
		[]cli.Flag{&cli.StringFlag{Name: "market", Usage: "only meters of this `MARKET` (default: all)"}},
		func(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Meter, error) {
			return shell.FetchMeters(ctx, node, c.String("market"))
		},
		[]string{"meter", "provider", "payer", "counted up to", "measured", "excluded", "pending", "to settle", "cost"},
		func(money phrase.Money, m api.Meter) []string {
			row := []string{m.Meter, phrase.Called(m.ProviderDisplayName, m.Provider), phrase.Called(m.PayerDisplayName, m.Payer), "-", "-", "-", fmt.Sprint(m.Pending), "0", money.Amount("0")}
			if m.Base != nil {
				row[3], row[4] = phrase.Decimal(uint64(m.Base.Register), m.Decimals), words.Time(m.Base.MeasuredAt)
				row[5] = phrase.Decimal(uint64(m.Base.Excluded), m.Decimals)
			}
			if m.Span != nil {
				row[7], row[8] = fmt.Sprint(m.Span.Readings), money.Amount(m.Span.Gross)
			}
			return row
		})
}
