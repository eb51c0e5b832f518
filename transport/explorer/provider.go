package explorer

import (
	"cmp"
	"html/template"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
)

type providerView struct {
	earnings
	ID         string
	Earned     string // since the beginning, or "" if the statement could not be read
	Fund       *fund
	Deals      deals
	Delivered  delivery
	Meters     meterList
	MoreMeters string      // address of the page with the next ones
	Idle       []api.Meter // some of those that earn nothing
	Months     []month     // the newest first
	Chart      template.HTML
	Conditions []api.Condition // on which the provider can act
}

// shownMonths is the length of the table of months.
const shownMonths = 12

// month is one row of the months of a provider or payer.
type month struct {
	Name, From, Until string // the first day, and that of the next month
	Amount            string // earned from readings by a provider, or spent by a payer
	Out               string // withdrawn by a provider, or paid in by a payer
	Granted           string // paid to a provider by the treasury
	Debited           string
	Units             []monthUnits // measured in it, one for each unit
}

type monthUnits struct{ Units, Markets string }

func providerPage(v *visit) any {
	name := v.request.PathValue("provider")
	out := providerView{ID: name, earnings: v.earnings(v.frame(members, name), name)}
	out.Deals = v.deals(out.Frame, api.KindProvider, name)
	out.Fund = v.fund(out.Frame, "", name)
	statement := v.statementFrom(name, "1970-01-01") // the ledger's totals mix earnings with payments from the treasury
	out.Frame.Title = cmp.Or(statement.DisplayName, name)
	if out.Frame.provisional || !out.Frame.ShowsGateways() {
		return out
	}
	out.Meters, out.MoreMeters = v.metersOf(out.Frame, api.KindProvider, name)
	out.Conditions = v.conditionsFor(name)
	out.Idle = read(v, api.GetMeters, stale("provider", name, "idle", "true", "limit", "5")).Meters
	if statement.Account != "" {
		out.Earned = earned(statement.Sums...)
	}
	out.Delivered.energy = v.energy(out.Frame, api.KindProvider, name)
	out.Months = months(statement, out.Delivered.energy, func(m *month, s api.StatementSum) {
		m.Amount = total(m.Amount, earned(s))
		switch s.Reason {
		case "disbursement":
			m.Granted = total(m.Granted, difference(s.In, s.Out))
		case "withdrawal":
			m.Out = total(m.Out, difference(s.Out, s.In))
		}
	})
	out.Chart = out.Frame.bars(out.Months, "Earned each month. The table below has the figures.")
	return out
}

// earned is [api.Earned] for a page.
func earned(sums ...api.StatementSum) string {
	sum, err := api.Earned(sums)
	if err != nil {
		return noNumber
	}
	return sum.String()
}

// Granted reports whether the treasury paid the provider in one of the months.
func (p providerView) Granted() bool {
	return slices.ContainsFunc(p.Months, func(m month) bool { return p.Frame.Some(m.Granted) })
}

// Debited reports whether one of the months has a debit.
func (f frame) Debited(list []month) bool {
	return slices.ContainsFunc(list, func(m month) bool { return f.Some(m.Debited) })
}

// statement reads the last months of a provider or payer.
func (v *visit) statement(account string) api.Statement {
	now := v.pages.config.Clock().UTC()
	from := time.Date(now.Year(), now.Month()+1-shownMonths, 1, 0, 0, 0, 0, time.UTC)
	return v.statementFrom(account, from.Format(time.DateOnly))
}

func (v *visit) statementFrom(account, from string) api.Statement {
	return allowed(v, api.GetStatement.Of(account), stale("from", from, "limit", "1"))
}

// months returns the newest months in which money was booked or units were measured. add adds a sum to its month.
func months(s api.Statement, count energy, add func(*month, api.StatementSum)) (out []month) {
	sums := map[string][]api.StatementSum{}
	for _, series := range count.Series {
		for _, measured := range series.Months {
			sums[measured.Period] = nil
		}
	}
	for _, stated := range s.Months {
		sums[stated.Period] = stated.Sums
	}
	for _, period := range slices.Backward(slices.Sorted(maps.Keys(sums))) {
		first, err := time.Parse(monthLayout, period)
		if err != nil {
			continue
		}
		m := month{Name: first.Format("January 2006"), From: first.Format(time.DateOnly), Until: first.AddDate(0, 1, 0).Format(time.DateOnly), Amount: "0", Out: "0", Granted: "0"}
		for _, sum := range sums[period] {
			if add(&m, sum); sum.Reason == "debit" {
				m.Debited = total(m.Debited, difference(sum.Out, sum.In))
			}
		}
		for _, series := range count.Series {
			if shown := series.month(first); shown.Some {
				m.Units = append(m.Units, monthUnits{shown.Units, series.Name})
			}
		}
		out = append(out, m)
	}
	return out[:min(len(out), shownMonths)]
}

// bars draws months.
func (f frame) bars(list []month, label string) template.HTML {
	if len(list) < 2 {
		return "" // one bar says less than its figure
	}
	var out []bar
	for _, m := range slices.Backward(list) {
		out = append(out, bar{name: m.Name[:3], title: m.Name + ": " + f.Amount(m.Amount), class: "s4", value: float(m.Amount)})
	}
	return bars(out, 150, label, f.axis)
}

// noNumber is the result of a calculation with a text that is no number. A page shows it in place of a wrong sum.
const noNumber = "???"

// total adds minor units.
func total(amounts ...string) string {
	sum, err := decimal.Sum(amounts...)
	if err != nil {
		return noNumber
	}
	return sum.String()
}

// difference subtracts minor units.
func difference(a, b string) string {
	n, err := decimal.Sum(b)
	if err != nil {
		return noNumber
	}
	return total(a, n.Neg(n).String())
}

// isAbove reports whether both texts are numbers, and the first is the larger one.
func isAbove(a, b string) bool {
	n, err := decimal.Int(difference(a, b))
	return err == nil && n.Sign() > 0
}
