package claim

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

func listCommand() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list claims by month of delivery, with totals",
		Description: `Statements and exports show money in the month in which it moved. This list shows it in the month
of the delivery. OWED is the accepted amount, less refunds and corrections. DAYS is the time from
the claim to its last decision. RECOVERED is the part of CORRECTED that the payer has recovered.

With --from or --until, the list ends with the totals of that period: the net units of each market,
and the money. --json then prints an object with the fields claims and totals.

   tallyvault claim list
   tallyvault claim list --from 2026-10 --until 2026-12
   tallyvault claim list --month 2026-11 --out results.xlsx`,
		Flags:  shell.ReadFlags(append(selectionFlags(), shell.OutFlag("a sheet, xlsx or CSV, with the units and reasons,"))...),
		Before: shell.NeedsAnd(checkPeriod),
		Action: connected(list),
	}
}

// selectionFlags are those of [run.listing].
func selectionFlags() []cli.Flag {
	return []cli.Flag{
		monthFlag(),
		&cli.StringFlag{Name: "from", Usage: "first `MONTH` of a period, such as 2026-10"},
		&cli.StringFlag{Name: "until", Usage: "last `MONTH` of a period, which is included"},
		&cli.StringFlag{Name: "payer", Usage: "only claims to this `PAYER`"},
		&cli.StringFlag{Name: "provider", Usage: "only claims of this `PROVIDER`"},
	}
}

// A period is the months that the flags select. Their texts sort like the months, and either can be "".
type period struct {
	From  string `json:"from,omitempty"`
	Until string `json:"until,omitempty"`
}

func periodOf(c *cli.Context) period { return period{c.String("from"), c.String("until")} }

func (p period) has(month string) bool {
	return month >= p.From && (p.Until == "" || month <= p.Until)
}

func (p period) String() string {
	switch {
	case p.Until == "":
		return "from " + p.From
	case p.From == "":
		return "until " + p.Until
	}
	return "from " + p.From + " until " + p.Until
}

func checkPeriod(c *cli.Context) error {
	for _, flag := range []string{"from", "until"} {
		if !c.IsSet(flag) {
			continue
		}
		if _, err := claim.ParseMonth(c.String(flag)); err != nil {
			return shell.Usage("--%s: %v", flag, err)
		}
		if c.IsSet("month") {
			return shell.Usage("pass --month or --%s, but not both", flag)
		}
	}
	if p := periodOf(c); !p.has(p.From) {
		return shell.Usage("--from %s is after --until %s", p.From, p.Until)
	}
	return checkMonth(c)
}

// listing is the JSON output for a period.
type listing struct {
	period
	Claims []api.Claim     `json:"claims"`
	Totals api.ClaimTotals `json:"totals"`
}

func list(r *run) error {
	l, err := r.listing()
	if err != nil {
		return err
	}
	var output any = l
	if l.period == (period{}) {
		output = l.Claims
	}
	switch {
	case r.c.IsSet("out"):
		return r.write(r.results(l))
	case len(l.Claims) == 0 && l.period != (period{}):
		return shell.PrintProse(r.c, output, "This period has no claim, as far as your key may read. Without --from and --until, you see the other months.\n")
	case len(l.Claims) == 0:
		return shell.PrintProse(r.c, output, "There is no claim that your key may read.\n")
	}
	text := r.overview(l.Claims).Fit(shell.OutputWidth(r.c)) + "Amounts are in " + r.money.Symbol + ".\n"
	if l.period != (period{}) {
		text += "\n" + r.totals(l)
	}
	return shell.PrintProse(r.c, output, text)
}

// listing reads the claims that the flags select.
func (r *run) listing() (l listing, err error) {
	query := url.Values{}
	for _, filter := range []string{"month", "payer", "provider"} {
		if r.c.IsSet(filter) {
			query.Set(filter, r.c.String(filter))
		}
	}
	months := url.Values{}
	for _, filter := range []string{"from", "until"} {
		if r.c.IsSet(filter) {
			months.Set(filter, r.c.String(filter))
		}
	}
	answers, err := readSome(r, api.GetClaims, query, months)
	if err != nil {
		return l, err
	}
	l = listing{period: periodOf(r.c), Claims: []api.Claim{}}
	for _, answer := range answers {
		c, err := claimview.Complete(answer)
		if err != nil {
			return l, err
		}
		if l.has(c.Month) {
			l.Claims = append(l.Claims, c)
		}
	}
	l.Totals, err = claimview.AddUp(l.Claims)
	return l, err
}

// overview writes a line for each claim, and the sums of each month and of all.
func (r *run) overview(claims []api.Claim) words.Table {
	rows := [][]string{{
		"CLAIM", "CLAIMED", "STRUCK", "BEYOND", "CONTESTED", "ACCEPTED", "REFUNDED", "CORRECTED", "OWED", "HELD", "PAID", "DAYS", "STAGE", "RECOVERED",
	}}
	add := func(name string, a api.ClaimAmounts, days, stage string) {
		claimview.AddAmounts(&a, api.ClaimAmounts{}) // an older node leaves some out
		amounts := []string{a.Claimed, a.Struck, a.Beyond, a.Contested, a.Accepted, a.Refunded, a.Corrected, a.Owed, a.Held, a.Paid}
		rows = append(rows, slices.Concat([]string{name}, words.Each(amounts, r.money.Number), []string{days, stage, r.money.Number(cmp.Or(a.Recovered, "0"))}))
	}
	var all api.ClaimAmounts
	months := words.GroupBy(claims, func(c api.Claim) string { return c.Month })
	for _, month := range months {
		var sum api.ClaimAmounts
		for _, c := range month {
			add(c.Name(), c.Amounts, c.Days(), stageOf(c))
			claimview.AddAmounts(&sum, c.Amounts)
		}
		claimview.AddAmounts(&all, sum)
		if len(month) > 1 {
			add("  all of "+month[0].Month, sum, "", "")
		}
	}
	if len(months) > 1 {
		add("  all months", all, "", "")
	}
	if all.Corrected == "0" { // most funds never need the column
		dropColumn(rows, "CORRECTED")
	}
	if all.Recovered == "" { // likewise, and an older node does not state it
		dropColumn(rows, "RECOVERED")
	}
	return overviewTable(rows[0], rows[1:], r.money.Number("0"))
}

// overviewTable lets a narrow terminal hide the columns that have only zeros, and then the details that claim show has too.
// CLAIMED, OWED and PAID always stay.
func overviewTable(header []string, rows [][]string, zero string) words.Table {
	t := words.Table{Header: header, Rows: rows}
	for column, title := range header {
		if title != "CLAIM" && title != "STAGE" {
			t.Right = append(t.Right, column)
		}
	}
	var details []string
	for _, title := range []string{"DAYS", "ACCEPTED", "HELD", "BEYOND", "RECOVERED", "REFUNDED", "STRUCK", "CORRECTED", "CONTESTED"} {
		switch column := slices.Index(header, title); {
		case column < 0:
		case slices.ContainsFunc(rows, func(row []string) bool { return row[column] != zero }):
			details = append(details, title)
		default:
			t.Optional = append(t.Optional, title)
		}
	}
	t.Optional = append(t.Optional, details...)
	return t
}

func dropColumn(rows [][]string, title string) {
	column := slices.Index(rows[0], title)
	for i := range rows {
		rows[i] = slices.Delete(rows[i], column, column+1)
	}
}

// totals writes the net units and the money of a period.
func (r *run) totals(l listing) string {
	var rows [][]string
	for _, net := range l.Totals.Net {
		rows = append(rows, []string{"  " + net.Market + ", net", unit.ForPeople(net.Units, net.Unit), r.money.Amount(net.Amount)})
	}
	for _, line := range l.Totals.Lines() {
		rows = append(rows, []string{"  " + line.Reason, "", r.money.Amount(line.Amount)})
	}
	totals := words.Table{Rows: rows, Right: []int{1, 2}}
	var b strings.Builder
	fmt.Fprintf(&b, "Totals of %s %s:\n%s", count(len(l.Claims), "claim"), l.period, totals.Fit(shell.OutputWidth(r.c)))
	if l.Totals.Undecided > 0 {
		fmt.Fprintf(&b, "The totals will change: a verdict or a decision is missing in %s.\n", count(l.Totals.Undecided, "claim"))
	}
	return b.String()
}

// results returns one row for each figure, so that a pivot table can add them up in any way. The totals of a period
// have titles of their own.
func (r *run) results(l listing) table.Sheet {
	s := table.Sheet{
		Rows:    [][]string{{"Month", "Payer", "Provider", "Stage", "Days", "Market", "Result", "Units", "Unit", "Amount", "Currency"}},
		Numbers: []string{"Days", "Units", "Amount"},
	}
	add := func(claimCells []string, market, unit string, line api.ClaimReason) {
		figure := []string{market, line.Reason, "", "", r.money.Plain(line.Amount), r.money.Symbol}
		if market != "" {
			figure[2], figure[3] = fund.Cell(line.Units, unit), fund.ShownUnit(unit)
		}
		s.Rows = append(s.Rows, slices.Concat(claimCells, figure))
	}
	for _, c := range l.Claims {
		cells := []string{c.Month, c.Payer, c.Provider, stageOf(c), c.Days()}
		for _, one := range c.Results {
			for _, line := range resultLines(one) {
				add(cells, one.Market, one.Unit, line)
			}
		}
		for _, line := range moneyLines(c) {
			add(cells, "", "", line)
		}
	}
	if l.period == (period{}) {
		return s
	}
	cells := []string{l.period.String(), "", "", "", ""}
	for _, net := range l.Totals.Net {
		add(cells, net.Market, net.Unit, api.ClaimReason{Reason: "Total: Net", ClaimPart: net.ClaimPart})
	}
	for _, line := range l.Totals.Lines() {
		line.Reason = "Total: " + line.Reason
		add(cells, "", "", line)
	}
	return s
}

// resultLines returns the lines of a market, always with the owed units, so that their sum over all claims is right.
func resultLines(r api.ClaimResults) []api.ClaimReason {
	const title = "Owed"
	lines := slices.DeleteFunc(r.Lines(), func(line api.ClaimReason) bool { return line.Reason == title })
	return append(lines, api.ClaimReason{Reason: title, ClaimPart: r.Owed})
}

// moneyLines returns the terms of a claim's owed amount, and then its recovered money. Held and Paid are there even if they are zero.
func moneyLines(c api.Claim) []api.ClaimReason {
	lines := slices.DeleteFunc(c.OwedLines(), func(line api.ClaimReason) bool { return line.Reason == "Held" })
	if c.Amounts.Recovered != "" {
		lines = append(lines, api.ClaimReason{Reason: "Recovered", ClaimPart: api.ClaimPart{Amount: c.Amounts.Recovered}})
	}
	held := api.ClaimReason{Reason: "Held", ClaimPart: api.ClaimPart{Amount: c.Amounts.Held}}
	return slices.Insert(lines, 0, held)
}
