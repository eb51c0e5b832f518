// Package market has the nouns market, meter, reading, settle, dispute, governor and asset, and the
// noun of each single market, such as energy.
package market

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/prices"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:        "market",
		Usage:       "show markets, and change their parameters",
		Subcommands: []*cli.Command{marketListCommand(), marketShowCommand(), marketSummaryCommand(), marketHistoryCommand(), marketSetCommand(), marketRollbackCommand(), prices.MarketCommand()},
	}
}

func marketSetCommand() *cli.Command {
	return &cli.Command{
		Name:  "set",
		Usage: "add a market or change its parameters",
		Description: `The flags change single parameters; the others stay as they are in the cluster. You see the
difference before you sign. The change applies from the next epoch that leaves enough time
for the signatures, or as --activation-in or --activation-epoch says.

Until a market has credited its first reading, --from-start sets its parameters immediately, and
the price also for readings that were measured before. A new quorum still waits for the next
epoch. A price is for one unit of the market, unless you name another size, such as 0.0812/kWh in
a market of MWh. A market that has meters cannot get a unit of another size.

An unknown ID adds a market, which opens immediately. Then set the oracles' weights
(tallyvault oracle weight) and register meters.

   tallyvault market set --market energy --unit-price 0.27 \
      --key ann.key --genesis genesis.json --post
   tallyvault market set --market water --noun meter --unit m3 --unit-price 4.00 \
      --key ann.key --genesis genesis.json --post
   tallyvault market set --market spot --for-series --unit-price 80 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			shell.MarketFlag(),
			&cli.Uint64Flag{Name: "activation-epoch", Usage: "epoch from which the new values apply (default: one of the next)"},
			&cli.DurationFlag{Name: "activation-in", Usage: "instead of --activation-epoch: the first epoch that begins after this `DURATION`, such as 14d"},
			&cli.BoolFlag{Name: "from-start", Usage: "instead of --activation-epoch: apply immediately, with the price for all readings; only before the first credited reading"},
		}, RowFlags()...)...),
		Before: shell.NeedsAnd(checkActivation, "genesis"),
		Action: shell.Connected(marketSet),
	}
}

func checkActivation(c *cli.Context) error {
	if c.IsSet("activation-in") && c.IsSet("activation-epoch") {
		return shell.Usage("pass --activation-in or --activation-epoch, not both")
	}
	if c.Bool("from-start") && (c.IsSet("activation-in") || c.IsSet("activation-epoch")) {
		return shell.Usage("--from-start applies immediately, so it takes no --activation-in or --activation-epoch")
	}
	return nil
}

func marketSet(ctx context.Context, c *cli.Context, node *client.Client) error {
	row, epoch, err := nextRow(ctx, c, node)
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "set_market", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetMarket{ThresholdHeader: h, Market: row, ActivationEpoch: epoch}, nil
	})
}

// marketState adds the steps of the verbs to a market.
type marketState struct{ review.MarketState }

func readMarket(ctx context.Context, c *cli.Context, node *client.Client, id string) (m marketState, err error) {
	if _, err := shell.ReadGenesis(c); err != nil {
		return m, err
	}
	describer, err := shell.DescriberFrom(ctx, c, node)
	if err != nil {
		return m, err
	}
	m.MarketState, err = review.ReadMarket(ctx, node, describer, id)
	return m, err
}

// nextRow returns the parameters that the flags request, and the epoch from which they apply.
func nextRow(ctx context.Context, c *cli.Context, node *client.Client) (row genesis.Market, epoch uint64, err error) {
	m, err := readMarket(ctx, c, node, c.String("market"))
	if err != nil {
		return row, 0, err
	}
	if !m.Exists && c.IsSet("activation-in") {
		return row, 0, shell.Usage("--activation-in: a new market opens immediately; to move no money yet, pass --stage rehearsal")
	}
	if !m.Exists {
		if row, err = NewRow(c, m.Words.Genesis.Profile, c.String("market")); err == nil {
			err = ApplyRowFlags(c, m.Words.Money, &row, &m.Words.Genesis.Genesis)
		}
		return row, 0, err
	}
	if epoch, err = m.activation(c); err != nil {
		return row, 0, err
	}
	row = m.RowAt(epoch)
	if next := requestedUnit(c, row.Unit); isOtherSize(next, row.Unit) && isOtherSize(next, m.Unit) {
		if err := checkNoMeters(ctx, node, row, next); err != nil {
			return row, 0, err
		}
	}
	if err := ApplyRowFlags(c, m.Words.Money, &row, &m.Words.Genesis.Genesis); err != nil {
		return row, 0, err
	}
	if m.Changes(row, epoch) == "" {
		return row, 0, shell.Usage("nothing changes: market %s has these parameters already", row.Market)
	}
	return row, epoch, m.checkPriceApplies(row, epoch)
}

// checkNoMeters refuses another size of the unit for a market with meters. They would keep their decimals, and be paid a multiple.
func checkNoMeters(ctx context.Context, node *client.Client, row genesis.Market, next string) error {
	meters, err := shell.FetchMeters(ctx, node, row.Market)
	if err != nil || len(meters) == 0 {
		return err
	}
	return shell.WithAdvice(fmt.Errorf("--unit %s: market %s has %s, and each %s of a register would be paid as one %[1]s",
		phrase.Escape(next), row.Market, phrase.Count(uint64(len(meters)), "meter"), phrase.Escape(row.Unit)),
		"Move the meters to a market with that unit. The first command adds one:\n"+
			"  tallyvault market set --market MARKET --noun %s --unit %s --unit-price PRICE --post\n"+
			"  tallyvault oracle weight --market MARKET --oracle ORACLE --weight 1 --post\n  tallyvault meter move --meter METER --to-market MARKET --post",
		phrase.Quote(row.Noun), phrase.Quote(next))
}

// activation returns the epoch from which a change of an existing market applies, or 0 for from the start.
func (m marketState) activation(c *cli.Context) (uint64, error) {
	switch epoch := c.Uint64("activation-epoch"); {
	case c.Bool("from-start") && m.Cluster.Rules.Known < 2:
		return 0, shell.WithAdvice(errors.New("--from-start needs protocol version 2, which this node's release does not support"), "tallyvault rules show names the nodes to upgrade.")
	case c.Bool("from-start") && !m.Uncredited:
		return 0, shell.WithAdvice(fmt.Errorf("--from-start: market %s has credited readings, which keep their price", m.Market.Market),
			"Omit it to change the market for later readings.")
	case c.Bool("from-start"):
		return 0, nil
	case !c.IsSet("activation-epoch"):
		return m.EpochAfter(timeToSign(c, m.Words.Genesis)), nil
	case epoch <= uint64(m.Cluster.Epoch):
		return 0, shell.Usage("--activation-epoch %d: this epoch has begun already; the current one is %d", epoch, uint64(m.Cluster.Epoch))
	default:
		return epoch, nil
	}
}

// timeToSign is the time that a change of a market leaves for its signatures. With all keys at
// hand, one person reads and confirms it. Otherwise several people pass a file on.
func timeToSign(c *cli.Context, g *genesis.Signed) time.Duration {
	switch {
	case c.IsSet("activation-in"):
		return c.Duration("activation-in")
	case !signing.ModeOf(c).Submit:
		const epochs = 24
		return epochs * time.Duration(g.EpochBlocks) * time.Duration(g.BlockMs) * time.Millisecond
	case c.Bool("yes"):
		return 10 * time.Second
	}
	return 2 * time.Minute
}

// NewRow returns the initial parameters of a new market: those of its preset. Any other market
// begins with the limits and windows of the first preset, and the flags say what it trades. The
// interval of a settlement is left to [ApplyRowFlags], because it depends on the time between blocks.
func NewRow(c *cli.Context, profile, id string) (genesis.Market, error) {
	preset, err := genesis.Preset(profile)
	if err != nil {
		return genesis.Market{}, err
	}
	for _, row := range preset.Markets {
		row.BatchIntervalBlocks = 0
		if row.Market == id {
			return row, nil
		}
	}
	needed := []string{"noun", "unit", "unit-price"}
	if c.Bool("for-series") {
		needed = []string{"unit-price"}
	}
	if err := shell.RequireFlags(c, needed...); err != nil {
		return genesis.Market{}, fmt.Errorf("market %s does not exist yet: %w", id, err)
	}
	row := preset.Markets[0]
	row.Market, row.BatchIntervalBlocks = id, 0
	return row, nil
}
