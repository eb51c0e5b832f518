package market

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func GovernorCommand() *cli.Command {
	return &cli.Command{
		Name:        "governor",
		Usage:       "show whether the markets are steady enough for real money",
		Description: terminal.None.Paragraph(governor.Preset().String()+" Where readings come in claims, it compares the two newest months. The governor only advises. Admins let a steady market go live: tallyvault market set --market energy --stage live", 95, ""),
		Subcommands: []*cli.Command{
			{
				Name: "status", Usage: "show whether each market is steady, why, and what to do next",
				Description: "   tallyvault governor status --key auditor.key --genesis genesis.json",
				Flags:       shell.ReadFlags(),
				Before:      shell.OwnChecks, // releases ignore arguments here
				Action:      showGovernor(url.Values{}, governorStatus),
			},
			{
				Name: "history", Usage: "show the figures of one market or all markets by epoch",
				ArgsUsage:   "[MARKET]",
				Description: "   tallyvault governor history energy --key auditor.key --genesis genesis.json",
				Flags:       shell.ReadFlags(&cli.IntFlag{Name: "epochs", Value: 24, Usage: "`NUMBER` of recent epochs, at most 1000"}, shell.InsteadOf("epochs", "7d")),
				Action:      showHistory,
			},
		},
	}
}

func showHistory(c *cli.Context) error {
	if c.IsSet("period") {
		g, err := shell.NeededGenesis(c)
		if err == nil {
			err = shell.SetCounts(c, g, "epochs")
		}
		if err != nil {
			return err
		}
		if n := c.Int("epochs"); n < 1 || n > 1000 {
			return shell.Usage("--period has %d epochs: want 1 to 1000, at most %s", n, words.Duration(words.Length(g, 1000, "epoch")))
		}
	}
	return showGovernor(url.Values{"market": {c.Args().First()}, "limit": {strconv.Itoa(c.Int("epochs"))}}, governorHistory)(c)
}

// showGovernor returns an action that prints the answer of GET /v1/governor.
func showGovernor(query url.Values, text func(api.Governor, phrase.Money, terminal.Width) string) cli.ActionFunc {
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		answer, err := client.Read(ctx, node, api.GetGovernor, query)
		if err != nil {
			return err
		}
		if c.Bool("json") {
			return shell.PrintJSON(c, answer)
		}
		money, err := shell.ClusterMoney(ctx, c, node)
		if err != nil {
			return err
		}
		return shell.Prosef(c, "%s", text(answer, money, shell.OutputWidth(c)))
	})
}

func governorStatus(g api.Governor, _ phrase.Money, width terminal.Width) string {
	var b strings.Builder
	write := func(name string, s api.GovernorSeries) {
		b.WriteString(width.Paragraph(fmt.Sprintf("%s: %s. %s", name, stateWords[s.State], s.Advice), 110, "  "))
		if s.Command != "" {
			b.WriteString("  Next: " + s.Command + "\n")
		}
	}
	if g.Economy != nil {
		write("all markets", *g.Economy)
	}
	for _, m := range g.Markets {
		write(fmt.Sprintf("%s (%s)", m.Market, m.Stage), m.GovernorSeries)
	}
	if b.Len() == 0 {
		return "There is no market whose figures your key may read.\n"
	}
	return b.String()
}

var stateWords = map[string]string{"steady": "steady", "unsteady": "not steady", "unknown": "not known yet"}

func governorHistory(g api.Governor, money phrase.Money, width terminal.Width) string {
	series := g.Economy
	if len(g.Markets) == 1 && series == nil {
		series = &g.Markets[0].GovernorSeries
	}
	if series == nil {
		return "Your key may not read the figures of all markets. Name one: tallyvault governor history MARKET\n"
	}
	if series.Monthly {
		return width.Paragraph(series.Advice+" Its readings come in claims, so epochs show nothing: tallyvault claim list", 110, "")
	}
	t := words.Table{
		Header: []string{"epoch", "intervals", "price", "fees", "capacity used", "providers' part", "accepted", "", "weekly changes"},
		Right:  []int{0, 1, 2, 3, 4, 5, 6}, Prose: "weekly changes", Optional: []string{"intervals", "providers' part", "capacity used", "accepted"},
		Piped: map[string]string{"weekly changes": "changed from week to week"},
	}
	for _, j := range series.Judgements {
		changed := make([]string, len(j.Changes))
		for i, c := range j.Changes {
			changed[i] = c.Figure
		}
		accepted := ""
		if j.AcceptedPpm != nil {
			accepted = shell.RoundPercent(*j.AcceptedPpm)
		}
		t.Rows = append(t.Rows, []string{
			strconv.FormatUint(uint64(j.Epoch), 10), phrase.Number(uint64(j.Transactions)), money.Number(j.Volume), money.Number(j.Inflow),
			ppmWords(strconv.FormatUint(uint64(j.UtilizationPpm), 10)), ppmWords(j.MarginPpm), accepted, stateWords[j.State], strings.Join(changed, ", "),
		})
	}
	return t.Fit(width)
}

// ppmWords writes parts per million, which can be below 0, with one digit behind the point.
func ppmWords(ppm string) string {
	digits, negative := strings.CutPrefix(ppm, "-")
	n, err := strconv.ParseUint(digits, 10, 32)
	switch {
	case err != nil:
		return ppm + " ppm"
	case negative:
		return "-" + shell.RoundPercent(uint32(n))
	}
	return shell.RoundPercent(uint32(n))
}
