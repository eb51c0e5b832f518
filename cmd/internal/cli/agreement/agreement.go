// Package agreement has the nouns agreement and account: the terms between a payer and a provider, and the
// bank accounts to which they are paid.
//
// Flags and the lines of a sheet both become rows. A plan compares the rows with the cluster, and collects
// problems and commands. The admins see the commands only if no row has a problem.
package agreement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Command returns the noun agreement.
func Command() *cli.Command {
	return &cli.Command{
		Name:        "agreement",
		Usage:       "manage prices and ceilings between payers and providers",
		Description: "Without an agreement a payer pays the market's price, without an end or a limit.\nSee runbooks/markets.md#agreements.",
		Subcommands: []*cli.Command{setCommand(), showCommand(), listCommand()},
	}
}

func listCommand() *cli.Command {
	return shell.MoneyListCommand("list", "the agreements", "tallyvault agreement list --payer grant",
		[]cli.Flag{
			&cli.StringFlag{Name: "payer", Usage: "only those of the payer with this `NAME`"},
			&cli.StringFlag{Name: "provider", Usage: "only those of the provider with this `NAME`"},
		},
		fetchChosen,
		words.Table{
			Header: []string{"agreement", "ceiling", "used", "remaining", "waiting", "until", "warnings"},
			Prose:  "warnings", Optional: []string{"used", "until", "ceiling"}, Empty: "No agreements to list.",
		},
		func(money phrase.Money, a api.Agreement) []string {
			var warnings []string
			for _, w := range a.Warnings {
				warnings = append(warnings, strings.ReplaceAll(w.Kind, "_", " "))
			}
			return []string{
				phrase.Called(a.ProviderDisplayName, a.Name()), limit(money, a.Ceiling), money.Amount(a.Used), limit(money, a.Remaining),
				money.Amount(a.Waiting), lastDay(a.Ends), cmp.Or(strings.Join(warnings, ", "), "-"),
			}
		})
}

// fetchChosen returns the agreements that the flags select. If there is none, it names a party that has none at all.
func fetchChosen(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Agreement, error) {
	list, err := fetchAgreements(ctx, node, url.Values{"payer": {c.String("payer")}, "provider": {c.String("provider")}})
	if err != nil || len(list) > 0 || c.String("payer")+c.String("provider") == "" {
		return list, err
	}
	all, err := fetchAgreements(ctx, node, nil)
	known := map[string][]string{}
	for _, a := range all {
		known["payer"], known["provider"] = append(known["payer"], a.Payer), append(known["provider"], a.Provider)
	}
	for _, role := range []string{"payer", "provider"} {
		if name := c.String(role); err == nil && name != "" && !slices.Contains(known[role], name) {
			shell.PrintMessage(c, "No agreement that this key may read has the %s %q%s\n", role, name,
				hint(name, slices.Compact(slices.Sorted(slices.Values(known[role]))), "omit --"+role+" to see all."))
		}
	}
	return list, err
}

// fetchAgreements returns no agreements for a node whose release lacks them.
func fetchAgreements(ctx context.Context, node *client.Client, query url.Values) ([]api.Agreement, error) {
	list, err := client.ReadAll(ctx, node, api.GetAgreements, query)
	if client.IsCode(err, string(fsm.NotFound)) {
		return []api.Agreement{}, nil
	}
	return list, err
}

func showCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show an agreement and how much of its ceiling is used",
		ArgsUsage: "PAYER/PROVIDER",
		Description: `Used is what the payer has paid or owes. Units above the ceiling wait: they are not a debt, and
the next reading of their meter credits them once there is room. Both parties may read this.

   tallyvault agreement show grant/sola --key sola.key --genesis genesis.json`,
		Flags: append([]cli.Flag{shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			_, _, err := pairOf(c.Args().First())
			return err
		}),
		Action: shell.Connected(show),
	}
}

// pairOf splits the name of an agreement.
func pairOf(name string) (payer, provider string, err error) {
	payer, provider, _ = strings.Cut(name, "/")
	if !oracle.ValidID(payer) || !oracle.ValidID(provider) {
		err = shell.Usage("%q: want PAYER/PROVIDER, such as grant/sola; \"tallyvault agreement list\" has the names", name)
	}
	return payer, provider, err
}

func show(ctx context.Context, c *cli.Context, node *client.Client) error {
	payer, provider, _ := pairOf(c.Args().First())
	a, err := client.Read(ctx, node, api.GetAgreement.Of(payer, provider), nil)
	switch {
	case client.IsCode(err, string(fsm.NotFound)):
		return shell.WithAdvice(fmt.Errorf("there is no agreement %s/%s that this key may read", payer, provider), "The payer comes first. See all: tallyvault agreement list")
	case err != nil:
		return err
	case c.Bool("json"):
		return shell.PrintJSON(c, a)
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	markets, err := shell.FetchMarkets(ctx, node)
	if err != nil {
		return err
	}
	meters, err := client.ReadAll(ctx, node, api.GetMeters, url.Values{"payer": {payer}, "provider": {provider}})
	if err != nil {
		return err
	}
	width := shell.OutputWidth(c)
	text := fmt.Sprintf("Agreement %s, version %d: %s pays %s\n\n%s\n%s", a.Name(), a.Version, phrase.Called(a.PayerDisplayName, payer),
		phrase.Called(a.ProviderDisplayName, provider), linesTable(money, a.Lines, markets, node.Now(), width), amountsTable(money, a.Agreement, width))
	for _, w := range a.Warnings {
		text += "\nwarning: " + w.Sentence + "\n"
	}
	return shell.Prosef(c, "%s%s", text, meterNotes(a.Agreement, meters, width))
}

func linesTable(money phrase.Money, lines []api.AgreementLine, markets []api.Market, now time.Time, width terminal.Width) string {
	byID := map[string]api.Market{}
	for _, m := range markets {
		byID[m.Market] = m
	}
	t := words.Table{Header: []string{"market", "from", "until", "price"}, Prose: "price"}
	for _, l := range lines {
		m := byID[l.Market]
		m.Unit = l.Unit
		price := "the market's, " + words.PriceOfMarket(money, m, now)
		if l.UnitPrice != nil {
			price = unit.Price(money, uint64(*l.UnitPrice), l.Unit)
			if *l.UnitPrice > 0 && m.Series.Governs(cmp.Or(l.Until, math.MaxInt64)) {
				price += ", but nothing while the market's series is 0"
			}
		}
		t.Rows = append(t.Rows, []string{l.Market, dayOrTime(l.From, 0), lastDay(l.Until), price})
	}
	return t.Fit(width) + "Days are in UTC, and the last one is included.\n"
}

func amountsTable(money phrase.Money, a api.Agreement, width terminal.Width) string {
	rows := [][]string{{"ceiling", limit(money, a.Ceiling)}}
	for _, e := range a.Earlier {
		rows = append(rows, []string{"", limit(money, e.Ceiling), "for readings that were measured up to " + words.Time(e.Until)})
	}
	rows = append(rows, []string{"used", money.Amount(a.Used)}, []string{"remaining", limit(money, a.Remaining)}, []string{"waiting", money.Amount(a.Waiting)})
	if a.Corrected != "" {
		rows = append(rows, []string{"corrected", money.Amount(a.Corrected), "taken back after the release, and not in used"})
	}
	text := words.Table{Rows: rows, Right: []int{1}}.Fit(width)
	if a.Document != "" {
		text += "\nSHA-256 of the contract: " + a.Document + "\n"
	}
	return text
}

// meterNotes lists the meters with waiting units, and names the markets in which meters of the pair have no line.
func meterNotes(a api.Agreement, meters []api.Meter, width terminal.Width) (text string) {
	waiting, covered := words.Table{Header: []string{"meter", "waiting units"}}, map[string]bool{}
	for _, l := range a.Lines {
		covered[l.Market] = true
	}
	for _, m := range meters {
		if m.Payer != a.Payer || m.Provider != a.Provider {
			continue
		}
		if m.Waiting > 0 {
			waiting.Rows = append(waiting.Rows, []string{m.Meter, unit.Fixed(uint64(m.Waiting), m.Decimals, m.Unit)})
		}
		if !covered[m.Market] && m.Until == 0 {
			text, covered[m.Market] = text+"\nwarning: "+review.Uncovered(a.Name(), m.Market)+"\n", true
		}
	}
	if len(waiting.Rows) > 0 {
		text += "\n" + waiting.Fit(width)
	}
	return text
}

func limit(money phrase.Money, amount string) string {
	if amount == "" {
		return "no limit"
	}
	return money.Amount(amount)
}

// lastDay writes the end of a line as people type it.
func lastDay(until int64) string {
	if until == 0 {
		return "no end"
	}
	return dayOrTime(until, -1)
}

// dayOrTime writes a midnight in UTC as the day that begins then, moved by some days.
func dayOrTime(ms int64, days int) string {
	if ms%(24*time.Hour).Milliseconds() != 0 {
		return words.Time(ms)
	}
	return time.UnixMilli(ms).UTC().AddDate(0, 0, days).Format(time.DateOnly)
}
