package prices

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/pricefile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func showCommand() *cli.Command {
	return &cli.Command{
		Name:  "show",
		Usage: "show the steps of a price series, and the oracles' open votes",
		Description: `Shows the steps of today and later, or of another period. Equal neighbours are one step.

   tallyvault market prices show --market spot --key auditor.key --genesis genesis.json

--csv writes the steps as a file for "market prices set". A step of 0 has a negative price there,
because only that is read as 0.`,
		Flags: shell.ReadFlags(
			shell.MarketFlag(),
			&cli.StringFlag{Name: "from", Usage: "`TIME` at which the period begins: 2026-11-23 in UTC, 2026-11-23T00:00:00+01:00 or \"2d ago\" (default: today)"},
			&cli.StringFlag{Name: "until", Usage: "`TIME` or day with which the period ends (default: the end of the series)"},
			&cli.BoolFlag{Name: "csv", Usage: "print the steps as a price file"},
		),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			if c.Bool("csv") && shell.IsTyped(c, "json") {
				return shell.Usage("pass --csv or --json, not both")
			}
			return nil
		}),
		Action: shell.Connected(show),
	}
}

func show(ctx context.Context, c *cli.Context, node *client.Client) error {
	now := time.Now()
	from, until, err := period(c, now.UnixMilli(), now.Truncate(24*time.Hour).UnixMilli(), words.Forever)
	if err != nil {
		return err
	}
	if until <= from {
		return shell.Usage("--until is before today, so it needs --from")
	}
	m, err := readMarket(ctx, c, node)
	if err != nil {
		return err
	}
	if err := m.needSeries(); err != nil {
		return err
	}
	p, err := m.stepsOf(ctx, from, until)
	switch {
	case err != nil:
		return err
	case c.Bool("csv"):
		return m.sheet(p).CSV(c.App.Writer)
	}
	return shell.Print(c, p, m.text(p, shell.OutputWidth(c)))
}

// sheet returns the steps as a price file.
func (m market) sheet(p api.Prices) table.Sheet {
	title := "price (" + pricefile.Options{Money: m.money, MarketUnit: m.Unit}.Unit() + ")"
	s := table.Sheet{Rows: [][]string{{"start", "end", title}}, Numbers: []string{title}, Unmarked: true}
	from := p.From
	for _, step := range p.Steps {
		price := m.money.Plain(shell.Number(step.UnitPrice))
		if step.UnitPrice == 0 {
			price = "-" + m.money.Plain("1")
		}
		s.Rows = append(s.Rows, []string{flagTime(from), flagTime(step.Until), price})
		from = step.Until
	}
	return s
}

func (m market) text(p api.Prices, width terminal.Width) string {
	var b strings.Builder
	steps := words.Table{Header: []string{"from", "until", "per " + unit.Name(m.Unit)}, Right: []int{2}}
	inKWh := unit.PerKWh(m.money, 0, m.Unit) != ""
	if inKWh {
		steps.Header = append(steps.Header, "")
	}
	from := p.From
	for _, step := range p.Steps {
		row := []string{words.Time(from), words.Time(step.Until), m.money.Amount(shell.Number(step.UnitPrice))}
		if inKWh {
			row = append(row, unit.PerKWh(m.money, uint64(step.UnitPrice), m.Unit))
		}
		steps.Rows, from = append(steps.Rows, row), step.Until
	}
	if len(p.Steps) == 0 {
		b.WriteString("The period has no steps.\n")
	} else {
		b.WriteString(steps.Fit(width))
	}
	fmt.Fprintf(&b, "\nMarket %s\n%s", m.id(), words.Columns([][]string{
		{"  start", words.Time(p.Series.Start)},
		{"  priced until", words.Time(p.Series.PricedUntil)},
		{"  highest", m.price(uint64(p.Series.Highest))},
		{"  required weight", shell.Number(p.Required)},
	}))
	return b.String() + "\n" + m.votesText(p, width)
}

// votesText lists the open vote of each oracle, and the first difference between each two of them.
func (m market) votesText(p api.Prices, width terminal.Width) string {
	var b strings.Builder
	if names := m.newOracles(p); len(names) > 0 {
		fmt.Fprintf(&b, "From the next epoch on, %s can vote.\n", phrase.List(names, "and"))
	}
	if len(p.Votes) == 0 {
		return cmp.Or(b.String(), fmt.Sprintf("No oracle has a weight in this market: tallyvault oracle weight --market %s --oracle ORACLE --weight 1 --post\n", phrase.Quote(m.id())))
	}
	votes := words.Table{Header: []string{"oracle", "weight", "open vote until", "steps"}, Right: []int{1, 3}}
	for _, v := range p.Votes {
		until := "-"
		if len(v.Steps) > 0 {
			until = words.Time(v.Steps[len(v.Steps)-1].Until)
		}
		votes.Rows = append(votes.Rows, []string{v.Oracle, shell.Number(v.Weight), until, strconv.Itoa(len(v.Steps))})
	}
	b.WriteString(votes.Fit(width))
	open := p.AsSeries().Votes
	for i, one := range open {
		for _, other := range open[i+1:] {
			if d, differ := firstDifference(one.Steps, other.Steps, p.Series.PricedUntil); differ {
				fmt.Fprintf(&b, "Votes differ from %s: %s has %s, and %s has %s.\n", words.Time(d.after), one.Oracle, m.price(d.own), other.Oracle, m.price(d.other))
			}
		}
	}
	return b.String()
}
