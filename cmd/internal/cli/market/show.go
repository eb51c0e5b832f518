package market

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func marketListCommand() *cli.Command {
	var reader words.Describer
	return shell.MoneyListCommand("list", "the markets", "tallyvault market list", nil,
		func(ctx context.Context, c *cli.Context, node *client.Client) (all []api.Market, err error) {
			if all, err = shell.FetchMarkets(ctx, node); err == nil && !c.Bool("json") {
				reader, err = shell.DescriberFrom(ctx, c, node)
			}
			return all, err
		},
		words.Table{
			Header: []string{"market", "unit", "price", "fee", "quorum", "may be offline", "settled", "stage", "readings", "next change", "undo until"},
			Prose:  "price", Optional: []string{"undo until", "readings", "may be offline", "quorum", "settled", "next change"},
			Empty: "No markets to list.", Piped: map[string]string{"may be offline": "silent oracles"},
		},
		func(money phrase.Money, m api.Market) []string {
			planned, undo := "-", "-"
			if len(m.Scheduled) > 0 {
				planned = fmt.Sprintf("epoch %d", m.Scheduled[0].ActivationEpoch)
			}
			if m.Previous != nil {
				undo = fmt.Sprintf("epoch %d", m.Previous.RollbackUntil)
			}
			return []string{
				m.Market, m.Unit, priceCell(money, m, time.Now().UnixMilli()), phrase.Percent(uint64(m.FeeBps) * 100),
				phrase.Percent(uint64(m.QuorumThresholdPpm)), review.SilentOracles(m.MarketRow.Parameters(), m.Oracles), settledWhen(reader, m.MarketRow), m.Stage,
				fmt.Sprint(uint64(m.LastReading)), planned, undo,
			}
		})
}

func settledWhen(reader words.Describer, m api.MarketRow) string {
	if m.Mode == oracle.ModeBatch {
		return "every " + reader.Count(uint64(m.BatchIntervalBlocks), "block")
	}
	return "at once"
}

func marketSummaryCommand() *cli.Command {
	return &cli.Command{
		Name:  "summary",
		Usage: "print what is in progress in each market, as JSON",
		Description: `Counts open readings, pending credits, disputes, oracles and providers.

   tallyvault market summary --key auditor.key --genesis genesis.json`,
		Flags:  shell.ReadFlags(),
		Action: shell.Connected(shell.ShowAnswer(api.GetEnergySummary)),
	}
}

func marketShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show a market's parameters and its planned and latest changes",
		ArgsUsage: "MARKET",
		Description: `Also shows until when the latest change can be rolled back.

   tallyvault market show energy --key auditor.key --genesis genesis.json`,
		Flags:  shell.ReadFlags(),
		Before: shell.Needs("genesis"),
		Action: shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			m, err := namedMarket(ctx, c, node)
			if err != nil {
				return err
			}
			return shell.PrintProse(c, m.Market, m.text(shell.OutputWidth(c)))
		}),
	}
}

// namedMarket reads the market that the first argument names.
func namedMarket(ctx context.Context, c *cli.Context, node *client.Client) (marketState, error) {
	id := c.Args().First()
	m, err := readMarket(ctx, c, node, id)
	if err == nil && !m.Exists {
		err = fmt.Errorf("the cluster has no market %s; tallyvault market list shows all", id)
	}
	return m, err
}

// text describes a market with its planned changes and the newest one.
func (m marketState) text(width terminal.Width) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Market %s, in epoch %d\n", m.Market.Market, m.Cluster.Epoch)
	lines := m.Words.Market(m.MarketRow.Parameters())
	if m.Series != nil {
		lines = append(m.seriesLines(), lines[1:]...)
	}
	for _, line := range lines {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	absent := "offline"
	if width == terminal.None {
		absent = "silent" // scripts read this line
	}
	fmt.Fprintf(&b, "  Oracles that may be %s: %s.\n", absent, review.SilentOracles(m.MarketRow.Parameters(), m.Oracles))
	if m.Uncredited {
		b.WriteString("  It has credited no reading yet, so market set --from-start can still set the price and the fee for all readings.\n")
	}
	before := m.MarketRow.Parameters()
	for _, next := range m.Scheduled {
		epoch := uint64(next.ActivationEpoch)
		fmt.Fprintf(&b, "\nPlanned for epoch %d, at about %s:\n%s", epoch, m.EpochStart(epoch), changeTable(m.Words, before, next.MarketRow.Parameters()).Fit(width))
		before = next.MarketRow.Parameters()
	}
	if p := m.Previous; p != nil {
		last := uint64(p.RollbackUntil)
		fmt.Fprintf(&b, "\nChanged with epoch %d:\n%s", p.ChangedEpoch, changeTable(m.Words, p.MarketRow.Parameters(), m.MarketRow.Parameters()).Fit(width))
		fmt.Fprintf(&b, "This can be rolled back until the end of epoch %d, at about %s: tallyvault market rollback %s --activation-epoch %d --post\n",
			last, m.EpochStart(last+1), phrase.Quote(m.Market.Market), p.ChangedEpoch)
	}
	return b.String()
}

func changeTable(reader words.Describer, before, after genesis.Market) words.Table {
	t := words.Table{Header: []string{"  parameter", "before", "after"}, Prose: "after"}
	for _, change := range reader.MarketChanges(before, after) {
		t.Rows = append(t.Rows, append([]string{"  " + change[0]}, change[1:]...))
	}
	return t
}

func marketHistoryCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "show who changed the parameters of a market, and when",
		ArgsUsage: "MARKET",
		Description: `Each change has a receipt. The command "tallyvault receipt get LEAF" fetches it with its proof.

   tallyvault market history energy --key auditor.key --genesis genesis.json`,
		Flags:  shell.ReadFlags(),
		Action: shell.Connected(marketHistory),
	}
}

func marketHistory(ctx context.Context, c *cli.Context, node *client.Client) error {
	id := c.Args().First()
	changes, err := client.ReadAll(ctx, node, api.GetMarketHistory.Of(id), nil)
	if err != nil {
		return fmt.Errorf("requesting the history of market %s: %w", id, err)
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, changes)
	}
	if len(changes) == 0 {
		return shell.Prosef(c, "Market %s has the parameters of genesis. Nobody has changed them.\n", id)
	}
	reader, err := shell.DescriberFrom(ctx, c, node)
	if err != nil {
		return err
	}
	texts := words.Each(changes, func(change api.MarketChange) string { return changeText(reader, change, shell.OutputWidth(c)) + "\n" })
	return shell.Prosef(c, "%s", strings.Join(texts, ""))
}

// changeText describes a change of a market: its time, signers, first epoch and parameters.
func changeText(reader words.Describer, change api.MarketChange, width terminal.Width) string {
	what := fmt.Sprintf("changed it from epoch %d on", change.ActivationEpoch)
	switch {
	case change.Before == nil:
		what = "added the market"
	case change.ActivationEpoch == 0 && change.UndoneEpoch == nil:
		what = "set it from the start"
	case change.UndoneEpoch != nil && *change.UndoneEpoch == change.ActivationEpoch:
		what = fmt.Sprintf("cancelled the change planned for epoch %d", *change.UndoneEpoch)
	case change.UndoneEpoch != nil:
		what = fmt.Sprintf("undid the change of epoch %d, from epoch %d on", *change.UndoneEpoch, change.ActivationEpoch)
	}
	text := fmt.Sprintf("%s  %s %s (%s, receipt at leaf %d)\n", words.Time(change.At-change.At%1000), strings.Join(change.Signers, " and "), what, change.Command, change.Receipt.Leaf)
	if change.Before == nil {
		return text + "  " + strings.Join(reader.Market(change.After.Parameters()), "\n  ") + "\n"
	}
	return text + changeTable(reader, change.Before.Parameters(), change.After.Parameters()).Fit(width)
}
