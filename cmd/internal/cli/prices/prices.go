// Package prices has the subcommands for a market's price series: "market prices" and "oracle prices".
package prices

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/pricefile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// MarketCommand returns "market prices".
func MarketCommand() *cli.Command {
	return &cli.Command{
		Name:        "prices",
		Usage:       "show, begin and repair a price series",
		Subcommands: []*cli.Command{showCommand(), setCommand()},
	}
}

// market is the market of --market.
type market struct {
	api.Market
	money phrase.Money
	node  *client.Client
}

func readMarket(ctx context.Context, c *cli.Context, node *client.Client) (m market, err error) {
	var known bool
	if m.Market, known, err = narrow.Market(ctx, node, c.String("market")); err != nil {
		return m, err
	}
	if !known {
		return m, fmt.Errorf("the cluster has no market %s; tallyvault market list shows all", phrase.Escape(c.String("market")))
	}
	m.node = node
	m.money, err = shell.ClusterMoney(ctx, c, node)
	return m, err
}

func (m market) id() string { return m.Market.Market }

// price writes a price for the market's unit, and for a kWh.
func (m market) price(minor uint64) string { return unit.Price(m.money, minor, m.Unit) }

func (m market) needSeries() error {
	if m.Series != nil {
		return nil
	}
	return shell.WithAdvice(fmt.Errorf("market %s has no price series", m.id()),
		"Name another market with --market, or let the admins begin one: tallyvault market prices set --market %s --highest PRICE --post", phrase.Quote(m.id()))
}

// newOracles returns those that have a weight, but no vote before the next epoch.
func (m market) newOracles(p api.Prices) (names []string) {
	for _, o := range m.Oracles {
		if o.Weight > 0 && !slices.ContainsFunc(p.Votes, func(v api.PriceVote) bool { return v.Oracle == o.Oracle }) {
			names = append(names, o.Oracle)
		}
	}
	return names
}

// stepsOf reads the steps of a period, and the votes. With an until of 0, it reads to the end of the series.
func (m market) stepsOf(ctx context.Context, from, until int64) (api.Prices, error) {
	query := url.Values{"from": {strconv.FormatInt(max(from, 0), 10)}, "until": {strconv.FormatInt(until, 10)}}
	p, err := client.Read(ctx, m.node, api.GetMarketPrices.Of(m.id()), query)
	if err == nil && p.Series == nil {
		err = fmt.Errorf("%w: the node shows no series", client.ErrFalseAnswer)
	}
	if err != nil {
		return p, fmt.Errorf("requesting the prices of market %s: %w", m.id(), err)
	}
	return p, nil
}

// pricesBeside reads the series from the beginning of a file on, and at least its recent steps.
func (m market) pricesBeside(ctx context.Context, f pricefile.File) (api.Prices, error) {
	return m.stepsOf(ctx, min(f.From(), m.Series.PricedUntil-pricefile.Recent.Milliseconds()), 0)
}

// difference is the first time after which two lists of steps have different prices.
type difference struct {
	after      int64
	own, other uint64
}

// firstDifference compares two lists of steps that both begin at or before a time.
func firstDifference(own, other []oracle.Step, from int64) (difference, bool) {
	at, differ := oracle.SameUntil(own, other, from)
	if !differ {
		return difference{}, false
	}
	return difference{at, oracle.StepsAfter(own, at)[0].UnitPrice, oracle.StepsAfter(other, at)[0].UnitPrice}, true
}

// contradiction describes a difference between a file and another source of prices.
func (m market) contradiction(f pricefile.File, d difference, other string) string {
	return fmt.Sprintf("line %d gives %s from %s, but %s has %s", f.RowAfter(d.after).Line, m.price(d.own), words.Time(d.after), other, m.price(d.other))
}

// firstAbove returns the first row after a time whose price is above the highest one.
func firstAbove(f pricefile.File, from int64, highest uint64) (pricefile.Row, bool) {
	for _, r := range f.Rows {
		if r.Until > from && r.UnitPrice > highest {
			return r, true
		}
	}
	return pricefile.Row{}, false
}

const fileHelp = `FILE is CSV with the columns start, end and price, or - for standard input. The header is optional.
Times need an offset, and the rows must leave no hole:

      2026-10-25T12:00:00+01:00,2026-10-25T12:15:00+01:00,80.50

A step is price x factor + markup, rounded down. A negative price gives 0, and any other at least
the smallest amount. A file far from the market's usual prices is refused, unless it repeats a
price of the series or you pass --price-unit.`

func fileFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "price-unit", Usage: "`UNIT` of the file's prices, such as EUR/MWh or ct/kWh (default: what the file states, or the market's)"},
		&cli.StringFlag{Name: "factor", Usage: "`NUMBER` by which each price of the file is multiplied, such as 0.95 (default: 1)"},
		&cli.StringFlag{Name: "markup", Usage: "`PRICE` that is then added, for one unit of the market or such as 0.012/kWh; may be negative"},
		importer.DecimalFlag(),
	}
}

// input is the file of the first argument. It is read before the time limit of the requests begins, since a pipe can be slow.
type input struct {
	name    string
	content []byte
}

func readInput(c *cli.Context) (in input, err error) {
	if in.name = c.Args().First(); in.name == "" {
		return in, nil
	}
	in.content, err = shell.ReadFileOrInput(c, in.name, limited.MaxSmall)
	if in.name == "-" {
		in.name = "standard input"
	}
	return in, err
}

func (in input) named(err error) error { return fmt.Errorf("%s: %w", phrase.Escape(in.name), err) }

// parse reads the file with the flags of [fileFlags].
func (in input) parse(c *cli.Context, m market) (f pricefile.File, err error) {
	o := pricefile.Options{Money: m.money, MarketUnit: m.Unit, PriceUnit: c.String("price-unit")}
	if c.IsSet("factor") {
		if o.Factor, err = pricefile.ParseFactor(c.String("factor")); err != nil {
			return f, shell.Usage("--factor %q: %v", c.String("factor"), err)
		}
	}
	if c.IsSet("markup") {
		text, negative := strings.CutPrefix(c.String("markup"), "-")
		markup, err := m.parsePrice("markup", text)
		if o.Markup = int64(markup); negative {
			o.Markup = -o.Markup
		}
		if err != nil {
			return f, err
		}
	}
	f, err = importer.ReadList(c, func(list table.ListOptions) (pricefile.File, error) {
		o.ListOptions = list
		return o.Read(in.content)
	}, nil)
	if err != nil {
		return f, in.named(err)
	}
	return f, nil
}

// parsePrice reads the price of a flag.
func (m market) parsePrice(flag, text string) (uint64, error) {
	price, err := entered.ParsePrice(text, m.money, m.Unit)
	switch {
	case err != nil && m.isPricePerKWh(text):
		return 0, shell.Usage("--%s %s is too fine as a price for one %s. If it is for a kWh, pass %[2]s/kWh", flag, text, unit.Name(m.Unit))
	case err != nil:
		return 0, shell.Usage("--%s: %v", flag, err)
	case oracle.ValidateSetPrices(oracle.Prices{From: 1}, price) != nil:
		return 0, shell.Usage("--%s %s: this is too much for a market", flag, text)
	}
	return price, nil
}

// isPricePerKWh reports whether the market could hold a bare number as the price for a kWh.
func (m market) isPricePerKWh(text string) bool {
	_, err := entered.ParsePrice(text+"/"+unit.KWh, m.money, m.Unit)
	return err == nil
}
