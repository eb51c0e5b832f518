package treasury

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func ProviderStatementCommand() *cli.Command {
	return &cli.Command{
		Name:      "statement",
		Hidden:    true,
		Usage:     "deprecated: use statement",
		ArgsUsage: "PROVIDER",
		Description: `Shows the current balances of a provider, in minor units.

   tallyvault provider statement sunny --lines --key sunny.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "lines", Usage: "list the settlements that are held or receivable"}, shell.ReaderKeyFlag(), shell.JSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.OwnChecks,
		Action: providerStatement,
	}
}

func providerStatement(c *cli.Context) error {
	shell.PrintMessage(c, "\"provider statement\" is deprecated: use \"tallyvault statement PROVIDER\".\n")
	if err := shell.RequireArguments(c, 1, 1); err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	// Pages come from states a moment apart. The totals are those of the last page.
	var last api.Position
	lines := []api.Settlement{}
	for query := (url.Values{"limit": {"1000"}}); ; query.Set("after", last.Next) {
		if last, err = client.Read(ctx, node, api.GetProviderPosition.Of(c.Args().First()), query); err != nil {
			return err
		}
		if lines = append(lines, last.Lines...); last.Next == "" || !c.Bool("lines") && !c.Bool("json") {
			break
		}
	}
	last.Lines = lines
	return shell.PrintProse(c, last, positionText(last, c.Bool("lines")))
}

// positionText returns the text of "provider statement". Scripts read it, so it keeps its words and its minor units.
func positionText(s api.Position, lines bool) string {
	var b strings.Builder
	standing := ""
	if !s.Active {
		standing = ", inactive"
	}
	fmt.Fprintf(&b, "Provider %s%s, at height %d, %s. Amounts in minor units of %s.\n\n", s.Provider, standing, s.Height, words.Time(s.Now), s.Asset)
	t := s.Totals
	b.WriteString(words.Columns([][]string{
		{"credited", phrase.Group(t.Credited), "all that was settled and paid for"},
		{"  released", phrase.Group(t.Released), "past its dispute window"},
		{"    available", phrase.Group(t.Available), ""},
		{"    paid out", phrase.Group(t.PaidOut), ""},
		{"  held", phrase.Group(t.Held), "until its dispute windows end"},
		{"receivable", phrase.Group(t.Receivable), "settled; waits for its payer's money"},
	}, 1))
	for _, m := range s.Markets {
		fmt.Fprintf(&b, "\nMarket %s: %s held, %s receivable, %s open", m.Market, phrase.Group(m.Held), phrase.Group(m.Receivable), phrase.Count(uint64(m.Settlements), "settlement"))
		if m.Rehearsals > 0 {
			fmt.Fprintf(&b, ", %s without money", phrase.Count(uint64(m.Rehearsals), "rehearsal"))
		}
		b.WriteString("\n")
		if len(m.Due) == 0 {
			continue
		}
		rows := [][]string{{"  available on", "amount", "settlements", "by height", "about"}}
		for _, d := range m.Due {
			rows = append(rows, []string{"  " + d.Date, phrase.Group(d.Amount), phrase.Group(shell.Number(d.Settlements)), shell.Number(d.UntilHeight), words.Time(d.At - d.At%1000)})
		}
		b.WriteString(words.Columns(rows, 1, 2, 3))
	}
	if lines && len(s.Lines) > 0 {
		rows := [][]string{{"settlement", "meter", "payer", "net", "status", "until height"}}
		for _, l := range s.Lines {
			until := "-"
			if l.ReleaseHeight != nil {
				until = shell.Number(*l.ReleaseHeight)
			}
			rows = append(rows, []string{fmt.Sprintf("%s/%d", l.Market, l.Number), l.Meter, l.Payer, phrase.Group(l.Net), l.Status, until})
		}
		b.WriteString("\n" + words.Columns(rows, 3, 5))
	}
	return b.String()
}
