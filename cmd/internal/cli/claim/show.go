package claim

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

func showCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show what became of a claim, and who must act", ArgsUsage: "CLAIM",
		Description: `"claim sheet" writes the same figures for each meter.

   tallyvault claim show grant/sola/2026-11`,
		Flags: shell.ReadFlags(), Before: shell.NeedsAnd(checkNames),
		Action: connected(func(r *run) error {
			list, err := r.claims()
			if err != nil {
				return err
			}
			return shell.PrintProse(r.c, list[0], r.describe(list[0]))
		}),
	}
}

func (r *run) describe(c api.Claim) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Claim %s of %s, %s: %s\n%s\n", c.Name(), phrase.Called(c.ProviderDisplayName, c.Provider), count(int(c.Rows), "meter"), stageOf(c), c.Sentence)
	if c.Command != "" {
		fmt.Fprintf(&b, "Next, %s: %s\n", c.Actor, c.Command)
	}
	fmt.Fprintf(&b, "\n%s", words.ClaimTable(r.money, c))
	if c.Returned > 0 {
		fmt.Fprintf(&b, "Rejected, and in no figure: %s. The sheet names them.\n", count(int(c.Returned), "row"))
	}
	if c.Days() != "" {
		fmt.Fprintf(&b, "Submitted on %s, and decided %s days later.\n", words.Time(c.SubmittedAt-c.SubmittedAt%1000), c.Days())
	}
	return b.String()
}

func stageOf(c api.Claim) string {
	if c.Rehearsal {
		return c.Stage + " (rehearsal)"
	}
	return c.Stage
}

func listCommand() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list the results by month of delivery, for each company and in all",
		Description: `Statements and exports show money in the month in which it moved. This list shows it in the month
of the delivery. DAYS is the time from the claim to its last decision.

   tallyvault claim list
   tallyvault claim list --month 2026-11 --out results.xlsx`,
		Flags: shell.ReadFlags(monthFlag(), &cli.StringFlag{Name: "payer", Usage: "only claims to this `PAYER`"},
			&cli.StringFlag{Name: "provider", Usage: "only claims of this `PROVIDER`"}, shell.OutFlag("a sheet, xlsx or CSV, with the units and reasons,")),
		Before: shell.NeedsAnd(checkMonth),
		Action: connected(list),
	}
}

func list(r *run) error {
	query := url.Values{}
	for _, filter := range []string{"month", "payer", "provider"} {
		if r.c.IsSet(filter) {
			query.Set(filter, r.c.String(filter))
		}
	}
	claims, err := readAll(r, api.GetClaims, query)
	switch {
	case err != nil:
		return err
	case r.c.IsSet("out"):
		return r.write(r.results(claims))
	case len(claims) == 0:
		return shell.Print(r.c, []api.Claim{}, "There is no claim that your key may read.\n")
	}
	rows := [][]string{{"CLAIM", "CLAIMED", "STRUCK", "BEYOND", "CONTESTED", "ACCEPTED", "HELD", "PAID", "DAYS", "STAGE"}}
	add := func(name string, a api.ClaimAmounts, rest ...string) {
		rows = append(rows, append(append([]string{name}, words.Each([]string{a.Claimed, a.Struck, a.Beyond, a.Contested, a.Accepted, a.Held, a.Paid}, r.money.Number)...), rest...))
	}
	var all api.ClaimAmounts
	months := words.GroupBy(claims, func(c api.Claim) string { return c.Month })
	for _, month := range months {
		var sum api.ClaimAmounts
		for _, c := range month {
			if err := claimview.CheckAmounts(c.Amounts); err != nil {
				return fmt.Errorf("reading the amounts of claim %s: %w", c.Name(), err)
			}
			add(c.Name(), c.Amounts, c.Days(), stageOf(c))
			claimview.AddAmounts(&sum, c.Amounts)
		}
		if claimview.AddAmounts(&all, sum); len(month) > 1 {
			add("  all of "+month[0].Month, sum, "", "")
		}
	}
	if len(months) > 1 {
		add("  all months", all, "", "")
	}
	return shell.Print(r.c, claims, words.Columns(rows, 1, 2, 3, 4, 5, 6, 7, 8)+"Amounts are in "+r.money.Symbol+".\n")
}

// results returns one row for each figure, so that a pivot table can add them up in any way.
func (r *run) results(claims []api.Claim) table.Sheet {
	s := table.Sheet{Rows: [][]string{{"Month", "Payer", "Provider", "Stage", "Days", "Market", "Result", "Units", "Unit", "Amount", "Currency"}}, Numbers: []string{"Days", "Units", "Amount"}}
	for _, c := range claims {
		add := func(market, title, units, unit, amount string) {
			s.Rows = append(s.Rows, []string{c.Month, c.Payer, c.Provider, stageOf(c), c.Days(), market, title, units, unit, r.money.Plain(amount), r.money.Symbol})
		}
		for _, one := range c.Results {
			for _, line := range one.Lines() {
				add(one.Market, line.Reason, fund.Cell(line.Units, one.Unit), fund.ShownUnit(one.Unit), line.Amount)
			}
		}
		add("", "Held", "", "", c.Amounts.Held)
		add("", "Paid", "", "", c.Amounts.Paid)
	}
	return s
}
