package claimreport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

const extentKey = "completeness"

// Heading has the parts of a report's page that no proof confirms.
type Heading struct {
	Cluster string
	Title   string
	Names   map[string]string // of companies, by id
	LeftOut []string          // claims of the period that have no verdict
}

// Page returns the page of totals.
func (r Report) Page(h Heading, money phrase.Money) ([]byte, error) {
	page := explorer.Report{
		Cluster: h.Cluster, Title: h.Title, Symbol: money.Symbol, Digits: money.Decimals,
		Extent: explorer.Figure{Key: extentKey, Text: r.Extent()},
		Tables: r.tables(money, h.Names), Caveat: limits[0], Limits: limits[1:], LeftOut: h.LeftOut,
	}
	totals := r.figures("all", r.Totals, money)
	for i, title := range r.titles() {
		page.Headline = append(page.Headline, explorer.ReportRow{Name: title, Figures: totals[i : i+1]})
	}
	for _, p := range r.Proofs {
		page.Claims = append(page.Claims, p.Claim.Name())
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
	if stored.Format != explorer.ReportFormat {
		return fmt.Errorf("its format is %.40q, and this release reads %q", stored.Format, explorer.ReportFormat)
	}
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
	if isOlder(stored) {
		own.Figures = slices.DeleteFunc(own.Figures, explorer.Figure.IsAdded)
	}
	return r.compareFigures(stored.Figures, own.Figures)
}

// isOlder reports whether a page has only the figures that v1.2.0 wrote.
func isOlder(stored explorer.SavedReport) bool {
	return !slices.ContainsFunc(stored.Figures, explorer.Figure.IsAdded)
}

// compareFigures also compares the order, which says in whose row and column a figure stands.
func (r Report) compareFigures(shown, computed []explorer.Figure) error {
	for i, want := range computed {
		switch {
		case i >= len(shown) || shown[i].Key != want.Key:
			return fmt.Errorf("it lacks the figure %q in its place, for which the proofs give %s", want.Key, want.Text)
		case want.Key == extentKey && !r.Complete: // a recovery or an old policy chain can void genuine seals
		case shown[i].Text != want.Text:
			return fmt.Errorf("it shows %.60q for %q, and the proofs give %q", shown[i].Text, want.Key, want.Text)
		}
	}
	if len(shown) > len(computed) {
		return fmt.Errorf("it shows a figure %.60q that the proofs do not give", shown[len(computed)].Key)
	}
	return nil
}

// remarksOn returns the facts about a stored page that its figures do not show.
func (r Report) remarksOn(stored explorer.SavedReport) (remarks []string) {
	if !slices.Contains(stored.Figures, explorer.Figure{Key: extentKey, Text: r.Extent()}) {
		remarks = append(remarks, "WARNING: the page of totals says that no decision is missing, and the proofs do NOT show that. The causes are below.")
	}
	if r.hasCorrections() && isOlder(stored) {
		remarks = append(remarks, "The page of totals has no checked figure for recovered money, as before v1.3.0. The last table below has it from the proofs.")
	}
	if len(stored.LeftOut) > 0 {
		names := words.Line(strings.Join(words.FirstOf(stored.LeftOut, words.ShownProblems), ", "))
		remarks = append(remarks, "LEFT OUT, since they had no verdict when the report was written: "+names+".")
	}
	return remarks
}
