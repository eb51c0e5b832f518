package market

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Compare shows a signer what a command changes in a market or in meters. A command for a market has all
// parameters, and a changed one is hard to find among them.
func Compare(c *cli.Context, e envelope.Envelope) {
	parsed, err := command.Parse(e)
	if err != nil || !c.IsSet("genesis") {
		return
	}
	compare := comparisonOf(c, parsed.Body())
	if compare == nil {
		return
	}
	var text string
	err = importer.AskOnce(c, func(ctx context.Context, node *client.Client) (err error) {
		text, err = compare(ctx, node)
		return err
	})
	switch {
	case err != nil && parsed.Type != fsm.TypeRegisterMeters: // its description has all values
		shell.PrintMessage(c, "The parameters in force could not be read from the cluster. Compare all of them yourself.\n\n")
	case err == nil && text != "":
		shell.PrintMessage(c, "%s\n", text)
	}
}

// comparison reads what a command would replace, and describes the difference.
type comparison func(context.Context, *client.Client) (string, error)

func comparisonOf(c *cli.Context, body any) comparison {
	var rows []fsm.MeterChange
	switch b := body.(type) {
	case *fsm.SetMarket:
		return compareMarket(c, b.Market.Market, func(m marketState) string {
			return cmp.Or(m.Changes(b.Market, b.ActivationEpoch), "This command changes nothing: the market has these parameters already.\n")
		})
	case *fsm.RollbackMarket:
		return compareMarket(c, b.Market, func(m marketState) string {
			return cmp.Or(m.Rollback(b.ActivationEpoch), "The cluster will refuse this command: this change can no longer be rolled back.\n")
		})
	case *fsm.RebaseMeter:
		return compareMeters(c, []fsm.MeterChange{{Meter: b.Meter}}, func(k review.MeterComparison) string { return k.Rebase(b) })
	case *fsm.SetMeters:
		return compareMeters(c, b.Meters, func(k review.MeterComparison) string { return k.Text(b.Meters) })
	case *fsm.RegisterMeters:
		for _, m := range b.Meters {
			rows = append(rows, fsm.MeterChange{Market: &b.Market, Provider: &m.Provider, Payer: &m.Payer, Capacity: &m.Capacity, Decimals: &m.Decimals, CountsFrom: &m.CountsFrom})
		}
		return compareMeters(c, nil, func(k review.MeterComparison) string { return k.Text(rows) })
	}
	return nil
}

func compareMarket(c *cli.Context, id string, describe func(marketState) string) comparison {
	return func(ctx context.Context, node *client.Client) (string, error) {
		m, err := readMarket(ctx, c, node, id)
		if m.Words.Terminal = shell.OnTerminal(c.App.ErrWriter); err != nil || !m.Exists {
			return "", err
		}
		return describe(m), nil
	}
}

func compareMeters(c *cli.Context, rows []fsm.MeterChange, describe func(review.MeterComparison) string) comparison {
	return func(ctx context.Context, node *client.Client) (string, error) {
		money, err := shell.ClusterMoney(ctx, c, node)
		if err != nil {
			return "", err
		}
		k, err := review.CompareMeters(ctx, node, money, c.Bool("verbose"), rows)
		if err != nil {
			return "", err
		}
		return describe(k), nil
	}
}
