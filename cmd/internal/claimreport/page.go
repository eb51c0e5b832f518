package claimreport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// Heading has the parts of a report's page that no proof confirms.
type Heading struct {
	Cluster string
	Title   string
	Names   map[string]string // of companies, by id
	LeftOut []string          // claims of the period that have no verdict
}

// Page returns the page of totals.
func (r Report) Page(h Heading, money phrase.Money) ([]byte, error) {
	companies, months, amounts, claims := r.tables(money)
	for i, row := range companies.Rows {
		companies.Rows[i].Name = phrase.Called(h.Names[row.Name], row.Name)
	}
	months.Chart = r.chart()
	page := explorer.Report{
		Cluster: h.Cluster, Title: h.Title, Symbol: money.Symbol, Digits: money.Decimals,
		Extent: explorer.Figure{Key: "completeness", Text: r.Extent()},
		Tables: []explorer.ReportTable{companies, months, amounts, claims}, Limits: limits,
	}
	for i, title := range r.titles() {
		page.Headline = append(page.Headline, explorer.ReportRow{Name: title, Figures: companies.Total.Figures[i : i+1]})
	}
	for _, p := range r.Proofs {
		page.Claims = append(page.Claims, p.Claim.Name())
	}
	if len(h.LeftOut) > 0 {
		page.Warning = "Left out, since they have no verdict yet: " + strings.Join(h.LeftOut, ", ") + "."
	}
	return page.HTML()
}

// chart has the owed amount of each month from the first to the last, also of one without a claim.
func (r Report) chart() (bars []explorer.ReportBar) {
	month, _ := claim.ParseMonth(r.Months[0].Name) // the proofs have valid names
	for rest := r.Months; len(rest) > 0; month++ {
		bar := explorer.ReportBar{Month: month.String(), Owed: "0"}
		if rest[0].Name == bar.Month {
			bar.Owed, rest = rest[0].Amounts.Owed, rest[1:]
		}
		bars = append(bars, bar)
	}
	return bars
}

// comparePage returns an error unless a stored page has the claims and the figures of the report.
func (r Report) comparePage(stored explorer.SavedReport) error {
	file, err := r.Page(Heading{}, phrase.Money{Symbol: stored.Symbol, Decimals: stored.Digits})
	if err != nil {
		return err
	}
	own, _ := explorer.ReportIn(file)
	for _, name := range stored.Claims {
		if !slices.Contains(own.Claims, name) {
			return fmt.Errorf("it counts claim %.100q, whose proof is not in the folder", name)
		}
	}
	for _, name := range own.Claims {
		if !slices.Contains(stored.Claims, name) {
			return fmt.Errorf("it does not count claim %s, whose proof is in the folder", name)
		}
	}
	return compareFigures(stored.Figures, own.Figures)
}

// compareFigures also compares the order, which says in whose row and column a figure stands.
func compareFigures(shown, computed []explorer.Figure) error {
	for i, want := range computed {
		switch {
		case i >= len(shown) || shown[i].Key != want.Key:
			return fmt.Errorf("it lacks the figure %q in its place, for which the proofs give %s", want.Key, want.Text)
		case shown[i].Text != want.Text:
			return fmt.Errorf("it shows %.60q for %q, and the proofs give %q", shown[i].Text, want.Key, want.Text)
		}
	}
	if len(shown) > len(computed) {
		return fmt.Errorf("it shows a figure %.60q that the proofs do not give", shown[len(computed)].Key)
	}
	return nil
}
