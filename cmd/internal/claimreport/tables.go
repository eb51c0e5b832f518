package claimreport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// The page and the program show the same tables. Stored pages are compared with them by the keys of their figures, so a
// key and the text of its figure are a format. Titles and notes are not.

// limits are the facts that no report can show.
var limits = []string{
	"This report cannot show that no further claim exists: each proof covers one claim.",
	"It does not prove that the meters exist and show these values. The verifier vouches for that.",
	"It does not prove that the money arrived. The admins have recorded the answer of the bank.",
}

func (r Report) tables(money phrase.Money) (companies, months, amounts, claims explorer.ReportTable) {
	companies = r.groupTable("By company", "Company", r.Companies, money)
	companies.Total = &explorer.ReportRow{Name: "In all", Figures: r.figures("all", r.Totals, money)}
	return companies, r.groupTable("By month of delivery", "Month", r.Months, money), r.moneyTable(money), r.claimTable(money)
}

// titles returns those of [Report.figures].
func (r Report) titles() (titles []string) {
	for _, net := range r.Totals.Net {
		name := net.Market
		if strings.EqualFold(net.Market, net.Unit) && unit.InKWh("1", net.Unit) != "" { // as in the preset of a fund
			name = "energy"
		}
		titles = append(titles, "Net "+name)
	}
	return append(titles, "Owed", "Paid")
}

// figures returns the net units of each market of the report, and the owed and paid money.
func (r Report) figures(key string, t fund.Totals, money phrase.Money) (list []explorer.Figure) {
	for _, market := range r.Totals.Net {
		units := "0"
		if i := slices.IndexFunc(t.Net, func(net fund.Net) bool { return net.Market == market.Market }); i >= 0 {
			units = t.Net[i].Units
		}
		list = append(list, explorer.Figure{Key: key + " net " + market.Market, Text: unit.ForPeople(units, market.Unit)})
	}
	return append(list, owedAndPaid(key, t.Amounts, money)...)
}

func owedAndPaid(key string, a api.ClaimAmounts, money phrase.Money) []explorer.Figure {
	return []explorer.Figure{{Key: key + " owed", Text: money.Amount(a.Owed)}, {Key: key + " paid", Text: money.Amount(a.Paid)}}
}

func (r Report) groupTable(title, kind string, groups []Group, money phrase.Money) explorer.ReportTable {
	t := explorer.ReportTable{Title: title, Columns: append([]string{kind}, r.titles()...)}
	for _, g := range groups {
		t.Rows = append(t.Rows, explorer.ReportRow{Name: g.Name, Figures: r.figures("of "+g.Name, g.Totals, money)})
	}
	return t
}

// moneyTable divides the owed amount.
func (r Report) moneyTable(money phrase.Money) explorer.ReportTable {
	a := r.Totals.Amounts
	row := func(key, name, amount string) explorer.ReportRow {
		return explorer.ReportRow{Name: name, Figures: []explorer.Figure{{Key: "money " + key, Text: money.Amount(amount)}}}
	}
	t := explorer.ReportTable{Title: "Where the money is", Columns: []string{"Part", "Amount"}, Total: new(row("owed", "Owed", a.Owed))}
	for _, part := range []struct{ key, name, amount string }{
		{"paid", "Paid", a.Paid},
		{"sent", "Sent, and not confirmed by the bank", a.Sent},
		{"unpaid", "Not paid under these claims", r.Totals.Payable},
		{"held", "Held until the time to contest ends", a.Held},
		{"unfunded", "Waiting for the payer's money", a.Unfunded},
		{"fee", "Fee", a.Fee},
		{"rehearsed", "Rehearsed, without money", a.Rehearsed},
		{"overpaid", "Less: paid above the owed amount", a.Overpaid},
	} {
		if part.amount != "0" {
			t.Rows = append(t.Rows, row(part.key, part.name, part.amount))
		}
	}
	return t
}

func (r Report) claimTable(money phrase.Money) explorer.ReportTable {
	t := explorer.ReportTable{Title: "The claims and their proofs", Columns: []string{"Claim", "Failed visits", "Owed", "Paid"}}
	for _, p := range r.Proofs {
		name := p.Claim.Name()
		visits := explorer.Figure{Key: name + " visits", Text: p.Visits}
		t.Rows = append(t.Rows, explorer.ReportRow{
			Name: name, Link: FileName(name) + ".html", Note: strings.Join(p.reservations(money), "; "),
			Figures: append([]explorer.Figure{visits}, owedAndPaid(name, p.Claim.Amounts, money)...),
		})
	}
	return t
}

func visitsOf(samples []claimproof.Drawn) string {
	if len(samples) == 0 {
		return "no sample"
	}
	failed, visits := 0, 0
	for _, s := range samples {
		failed += s.Failed
		visits += len(s.Meters)
	}
	return fmt.Sprintf("%d of %d", failed, visits)
}

// reservations returns the reasons for which the figures of a claim may be no final ones.
func (p Proof) reservations(money phrase.Money) (list []string) {
	if !p.Complete {
		list = append(list, p.Extent()+": "+p.NotShown)
	}
	list = slices.Concat(list, p.Gaps.Clauses(), p.SampleDoubts)
	if contested := p.Claim.Amounts.Contested; contested != "0" {
		list = append(list, money.Amount(contested)+" contested")
	}
	if p.Claim.Rehearsal {
		list = append(list, "a rehearsal")
	}
	return list
}

// Summary returns a clause with the main amounts.
func (r Report) Summary(money phrase.Money) string {
	a := r.Totals.Amounts
	return fmt.Sprintf("%s, %s owed, %s paid; %s", phrase.Count(uint64(len(r.Proofs)), "claim"), money.Amount(a.Owed), money.Amount(a.Paid), r.Extent())
}

// Words describes the report on a terminal.
func (r Report) Words(money phrase.Money) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Report of %s.\n", r.Summary(money))
	companies, months, amounts, claims := r.tables(money)
	for _, t := range []explorer.ReportTable{companies, months, amounts, claims} {
		b.WriteString("\n" + columnsOf(t))
	}
	for _, row := range claims.Rows {
		if row.Note != "" {
			fmt.Fprintf(&b, "%s: %s.\n", row.Name, row.Note)
		}
	}
	return b.String() + "\n" + strings.Join(limits, "\n") + "\n"
}

func columnsOf(t explorer.ReportTable) string {
	lines := [][]string{words.Each(t.Columns, strings.ToUpper)}
	add := func(row explorer.ReportRow) {
		lines = append(lines, append([]string{row.Name}, words.Each(row.Figures, func(f explorer.Figure) string { return f.Text })...))
	}
	for _, row := range t.Rows {
		add(row)
	}
	if t.Total != nil {
		add(*t.Total)
	}
	var numbers []int
	for column := 1; column < len(t.Columns); column++ {
		numbers = append(numbers, column)
	}
	return words.Columns(lines, numbers...)
}
