package explorer

import (
	"cmp"
	"html/template"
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
}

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
	out.Months = months(statement, func(m *month, s api.StatementSum) {
		m.Amount = total(m.Amount, earned(s))
		switch s.Reason {
		case "disbursement":
			m.Granted = total(m.Granted, difference(s.In, s.Out))
		case "withdrawal":
			m.Out = total(m.Out, difference(s.Out, s.In))
		}
	})
	out.Months = out.Months[:min(len(out.Months), shownMonths)]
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

// months converts the months of a statement. add adds a sum to its month.
func months(s api.Statement, add func(*month, api.StatementSum)) []month {
	var out []month
	for _, stated := range slices.Backward(s.Months) {
		first, err := time.Parse("2006-01", stated.Period)
		if err != nil {
			continue
		}
		m := month{Name: first.Format("January 2006"), From: first.Format(time.DateOnly), Until: first.AddDate(0, 1, 0).Format(time.DateOnly), Amount: "0", Out: "0", Granted: "0"}
		for _, sum := range stated.Sums {
			if add(&m, sum); sum.Reason == "debit" {
				m.Debited = total(m.Debited, difference(sum.Out, sum.In))
			}
		}
		out = append(out, m)
	}
	return out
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
