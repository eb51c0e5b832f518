package claimreport

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// The page and the program show the same tables. Stored pages are compared with them by the keys of their figures, so a
// key and the text of its figure are a format. Titles and notes are not.

// limits are the facts that no report can show. The page begins with the first.
var limits = []string{
	"This report cannot show that no further claim exists: each proof covers one claim.",
	"It does not prove that the meters exist, show these values, and were visited. The verifier vouches for that.",
	"It does not prove that the money arrived. The admins have recorded the answer of the bank.",
}

// tables returns those of the report. names has those of companies, and may be nil.
func (r Report) tables(money phrase.Money, names map[string]string) []explorer.ReportTable {
	companies := r.groupTable("By company", "Company", r.Companies, money)
	companies.Total = &explorer.ReportRow{Name: "In all", Figures: r.figures("all", r.Totals, money)}
	for i, row := range companies.Rows {
		companies.Rows[i].Note = names[row.Name]
	}
	months := r.groupTable("By month of delivery", "Month", r.Months, money)
	months.Chart = r.chart()
	tables := []explorer.ReportTable{companies, months, r.verdictTable(money), r.moneyTable(money), r.claimTable(money)}
	if r.hasCorrections() {
		tables = append(tables, r.recoveryTable(money))
	}
	return tables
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
func (r Report) figures(key string, t api.ClaimTotals, money phrase.Money) (list []explorer.Figure) {
	for _, market := range r.Totals.Net {
		units := "0"
		if i := slices.IndexFunc(t.Net, func(net api.ClaimNet) bool { return net.Market == market.Market }); i >= 0 {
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
		t.Rows = append(t.Rows, explorer.ReportRow{Key: "name of a row", Name: g.Name, Figures: r.figures("of "+g.Name, g.ClaimTotals, money)})
	}
	return t
}

// A term is a line of a sum of money.
type term struct{ key, name, amount string }

// sumTable returns terms that add up to the owed amount, without those of zero.
func (r Report) sumTable(title string, money phrase.Money, terms []term) explorer.ReportTable {
	row := func(t term) explorer.ReportRow {
		return explorer.ReportRow{Name: t.name, Figures: []explorer.Figure{{Key: "money " + t.key, Text: money.Amount(t.amount)}}}
	}
	terms = slices.DeleteFunc(terms, func(t term) bool { return t.amount == "0" })
	total := row(term{"owed", "Owed in all, paid or not", r.Totals.Amounts.Owed})
	return explorer.ReportTable{Title: title, Columns: []string{"Part", "Amount"}, Rows: words.Each(terms, row), Total: &total}
}

func negative(amount string) string { return new(big.Int).Neg(decimal.MustSum(amount)).String() }

func (r Report) verdictTable(money phrase.Money) explorer.ReportTable {
	a := r.Totals.Amounts
	return r.sumTable("What was claimed, and what counts", money, []term{
		{"claimed", "Claimed, in rows with a verdict", a.Claimed},
		{"struck", "Struck out by the verifier", negative(a.Struck)},
		{"beyond", "Beyond the agreements", negative(a.Beyond)},
		{"rounding", "Rounding, carried between months", decimal.MustSum(a.Accepted, a.Struck, a.Beyond, negative(a.Claimed)).String()},
		{"refunded", "Refunded after disputes", negative(a.Refunded)},
		{"corrected", "Corrected after the release", negative(a.Corrected)},
	})
}

func (r Report) moneyTable(money phrase.Money) explorer.ReportTable {
	a := r.Totals.Amounts
	return r.sumTable("Where the money is", money, []term{
		{"paid", "Paid", a.Paid},
		{"sent", "Sent, and not confirmed by the bank", a.Sent},
		{"unpaid", "Not paid under these claims", r.Totals.Payable},
		{"held", "Held until the time to contest ends", a.Held},
		{"unfunded", "Waiting for the payer's money", a.Unfunded},
		{"fee", "Fee", a.Fee},
		{"rehearsed", "Rehearsed, without money", a.Rehearsed},
		{"overpaid", "Paid above the owed amount, recovered or not", negative(a.Overpaid)},
	})
}

func (r Report) claimTable(money phrase.Money) explorer.ReportTable {
	t := explorer.ReportTable{Title: "The claims and their proofs", Columns: []string{"Claim", "Failed visits", "Owed", "Paid"}}
	for _, p := range r.Proofs {
		name := p.Claim.Name()
		visits := explorer.Figure{Key: name + " visits", Text: failedVisits(p.Visits)}
		t.Rows = append(t.Rows, explorer.ReportRow{
			Key: "name of a row", Name: name, Link: FileName(name) + ".html", Note: strings.Join(p.reservations(money), "; "),
			Figures: append([]explorer.Figure{visits}, owedAndPaid(name, p.Claim.Amounts, money)...),
		})
	}
	return t
}

func (r Report) hasCorrections() bool { return r.Totals.Amounts.Recovered != "" }

// recoveryTable divides the corrections of each claim into the money that the payer has got back, and the rest.
func (r Report) recoveryTable(money phrase.Money) explorer.ReportTable {
	row := func(name string, a api.ClaimAmounts) explorer.ReportRow {
		key := explorer.AddedKey + name
		outstanding := decimal.MustSum(a.Corrected, negative(a.Recovered))
		return explorer.ReportRow{Key: key, Name: name, Figures: []explorer.Figure{
			{Key: key + " corrected", Text: money.Amount(a.Corrected)},
			{Key: key + " recovered", Text: money.Amount(a.Recovered)},
			{Key: key + " outstanding", Text: money.Amount(outstanding.String())},
		}}
	}
	t := explorer.ReportTable{Title: "Money recovered after corrections", Columns: []string{"Claim", "Corrected", "Recovered", "Outstanding"}}
	for _, p := range r.Proofs {
		if p.Claim.Amounts.Recovered != "" {
			t.Rows = append(t.Rows, row(p.Claim.Name(), p.Claim.Amounts))
		}
	}
	t.Total = new(row("In all", r.Totals.Amounts))
	return t
}

func failedVisits(v claimproof.Visits) string {
	if v.Drawn == 0 {
		return "not shown"
	}
	return fmt.Sprintf("%d of %d", v.Failed, v.Drawn-v.WithoutResult)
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
	if len(p.Warnings) > 0 {
		list = append(list, "the genesis does not confirm its units")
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
func (r Report) Words(money phrase.Money, width terminal.Width) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Report of %s.\n", r.Summary(money))
	for _, t := range r.tables(money, nil) {
		b.WriteString("\n" + textTable(t).Fit(width))
		for _, row := range t.Rows {
			if row.Note != "" {
				fmt.Fprintf(&b, "%s: %s.\n", row.Name, row.Note)
			}
		}
	}
	return b.String() + "\n" + strings.Join(limits, "\n") + "\n"
}

func textTable(t explorer.ReportTable) words.Table {
	header := words.Each(t.Columns, strings.ToUpper)
	var lines [][]string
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
	return words.Table{Header: header, Rows: lines, Right: numbers, Prose: header[0]}
}
