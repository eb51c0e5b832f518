package prices

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/pricefile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client"
)

func setCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "begin a price series, change its highest price, or supply and repair its steps",
		ArgsUsage: "[FILE]",
		Description: `A series replaces the market's price from its start, and never ends. Once the market has readings,
its past prices stay. Each change drops the oracles' open votes, which their next run repeats.

Begin a series, or change only the highest price of an existing one:

   tallyvault market prices set --market spot --highest 4000 \
      --key ann.key --genesis genesis.json --post

Supply or repair steps, set one price from now on, or drop the future so that the oracles vote
on it again. Steps after the new ones stay unless you pass --cut.

   tallyvault market prices set prices.csv --market spot --key ann.key --genesis genesis.json --post
   tallyvault market prices set --market spot --flat 80 --key ann.key --genesis genesis.json --post
   tallyvault market prices set --market spot --cut --key ann.key --genesis genesis.json --post

Without --from, a beginning, --flat and --cut apply from a full hour that leaves a day for the
approvals, or minutes with --submit. If the series ends earlier, --flat continues it. A file
applies from its first price that the series does not have.

` + fileHelp + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(append([]cli.Flag{
			shell.MarketFlag(),
			&cli.StringFlag{Name: "highest", Usage: "highest `PRICE` of a new step, for one unit of the market or such as 4/kWh (default: unchanged)"},
			&cli.StringFlag{Name: "from", Usage: "`TIME` from which the change applies: 2026-11-23 in UTC, or 2026-11-23T00:00:00+01:00"},
			&cli.StringFlag{Name: "until", Usage: "`TIME` or last day up to which FILE or --flat applies (default: no limit)"},
			&cli.StringFlag{Name: "flat", Usage: "instead of FILE: one `PRICE` for the whole period"},
			&cli.BoolFlag{Name: "cut", Usage: "drop the steps after the new ones, or after --from"},
		}, fileFlags()...)...),
		Before: shell.NeedsAnd(checkSetFlags, "genesis"),
		Action: func(c *cli.Context) error {
			in, err := readInput(c)
			if err != nil {
				return err
			}
			return shell.Connected(in.set)(c)
		},
	}
}

func checkSetFlags(c *cli.Context) error {
	hasFile := c.Args().Present()
	switch {
	case hasFile && c.IsSet("flat"):
		return shell.Usage("pass FILE or --flat, not both")
	case !hasFile && !c.IsSet("flat") && c.IsSet("until"):
		return shell.Usage("--until needs FILE or --flat")
	case !hasFile && slices.ContainsFunc([]string{"factor", "markup", "price-unit"}, func(flag string) bool { return shell.IsTyped(c, flag) }):
		return shell.Usage("--factor, --markup and --price-unit apply only to a FILE; each oracle passes them to tallyvault oracle prices")
	}
	return shell.RefuseEmpty(c, "highest", "from", "until", "flat")
}

// change is what the flags of "market prices set" request.
type change struct {
	market
	series      oracle.Series  // its recent and future steps
	file        pricefile.File // without rows if there is none
	flat        *uint64
	cut         bool
	highest     uint64
	from, until int64 // from is 0 for the default
	earliest    int64 // the first time whose price can change if the market has readings
	approved    int64 // the same after the time for the approvals, at a full hour
}

func (in input) set(ctx context.Context, c *cli.Context, node *client.Client) error {
	ch, err := readChange(ctx, c, node)
	if err != nil {
		return err
	}
	if in.name != "" {
		if ch.file, err = in.parse(c, ch.market); err != nil {
			return err
		}
	}
	if err := ch.readSeries(ctx); err != nil {
		return err
	}
	from, steps, err := ch.plan()
	switch {
	case err != nil && in.name != "":
		return in.named(err)
	case err != nil:
		return err
	case from == words.Forever && ch.highest == ch.series.Highest:
		return shell.Usage("nothing changes: market %s is priced until %s, with these prices and this highest price", ch.id(), words.Time(ch.series.PricedUntil()))
	}
	return signing.RunThreshold(c, "set_prices", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetPrices{ThresholdHeader: h, PriceSteps: fsm.PriceSteps(oracle.PricesOf(ch.id(), from, steps)), Highest: ch.highest}, nil
	})
}

// readChange reads the market and the flags.
func readChange(ctx context.Context, c *cli.Context, node *client.Client) (ch change, err error) {
	if ch.market, err = readMarket(ctx, c, node); err != nil {
		return ch, err
	}
	status, err := node.Status(ctx)
	if err != nil {
		return ch, fmt.Errorf("requesting the cluster's time: %w", err)
	}
	toApprove := 24 * time.Hour
	if signing.ModeOf(c).Submit {
		toApprove = 5 * time.Minute
	}
	ch.cut, ch.earliest = c.Bool("cut"), status.Now+ch.SkewMs
	ch.approved = time.UnixMilli(ch.earliest).Add(toApprove + time.Hour).Truncate(time.Hour).UnixMilli()
	if ch.from, ch.until, err = period(c, status.Now, 0, words.Forever); err != nil {
		return ch, err
	}
	if c.IsSet("flat") {
		ch.flat = new(uint64)
		if *ch.flat, err = ch.parsePrice("flat", c.String("flat")); err != nil {
			return ch, err
		}
	}
	switch {
	case ch.Series == nil && ch.UnitPrice < oracle.MinSeriesPrice:
		return ch, shell.WithAdvice(fmt.Errorf("the price of market %s, %s, is too coarse for a series", ch.id(), ch.price(uint64(ch.UnitPrice))),
			"Add a market that suits one: tallyvault market set --market MARKET --for-series --unit-price PRICE --post")
	case c.IsSet("highest"):
		ch.highest, err = ch.parsePrice("highest", c.String("highest"))
	case ch.Series == nil:
		err = shell.Usage("market %s has no series yet: to begin one, pass --highest with the highest price that the oracles may attest", ch.id())
	default:
		ch.highest = uint64(ch.Series.Highest)
	}
	return ch, err
}

// period returns the times of --from and --until, or their defaults.
func period(c *cli.Context, now, from, until int64) (_, _ int64, err error) {
	calendar := entered.Calendar{Now: time.UnixMilli(now)}
	if c.IsSet("from") {
		if from, err = calendar.Begin(c.String("from")); err != nil {
			return 0, 0, shell.Usage("--from %q: %v", c.String("from"), err)
		}
	}
	if c.IsSet("until") {
		// Prices often end at midnight, which the calendar accepts only as a beginning.
		if until, err = calendar.End(c.String("until")); err != nil {
			until, err = calendar.Begin(c.String("until"))
		}
		if err != nil {
			return 0, 0, shell.Usage("--until %q: %v", c.String("until"), err)
		}
	}
	if c.IsSet("from") && until <= from {
		return 0, 0, shell.Usage("--until must be after --from")
	}
	return from, min(until, words.Forever), nil
}

// readSeries reads the steps with which the change is compared.
func (ch *change) readSeries(ctx context.Context) error {
	if ch.Series == nil {
		return nil
	}
	from := min(ch.earliest, ch.Series.PricedUntil-pricefile.Recent.Milliseconds())
	if ch.from > 0 {
		from = min(from, ch.from)
	}
	if ch.file.Rows != nil {
		from = min(from, ch.file.From())
	}
	prices, err := ch.stepsOf(ctx, from, 0)
	ch.series = prices.AsSeries()
	return err
}
