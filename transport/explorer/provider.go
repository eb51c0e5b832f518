package explorer

import (
	"cmp"
	"html/template"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

type providerView struct {
	earnings
	ID         string
	Booked     string // for settlements since the beginning, or "" if the statement could not be read
	Paid       string // what has reached the bank
	PaidIsPart bool   // it lacks the oldest transfers
	Fund       *fund
	Deals      deals
	Delivered  delivery
	Meters     meterList
	MoreMeters string      // address of the page with the next ones
	Idle       []api.Meter // some of those that need attention
	Months     []month     // the newest first
	Chart      template.HTML
	Conditions []api.Condition // on which the provider can act
}

// shownMonths is the length of the table of months.
const shownMonths = 12

// month is one row of the months of a provider or payer.
type month struct {
	Name    string
	Units   []monthUnits // measured in it, one for each unit
	Worth   string       // of these units, or "" if there are none
	Booked  string       // for settlements, less refunds
	Out     string       // paid out to a provider, or paid in by a payer
	Granted string       // paid to a provider by the treasury
	Debited string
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
		out.Booked = earned(statement.Sums...)
	}
	out.Delivered.energy = v.energy(out.Frame, api.KindProvider, name)
	months := monthsOf(statement, out.Delivered.energy, func(m *month, s api.StatementSum) {
		m.Booked = total(m.Booked, earned(s))
		if s.Reason == "disbursement" {
			m.Granted = total(m.Granted, difference(s.In, s.Out))
		}
	})
	out.readPaid(v, months)
	out.Months = months.newest()
	out.Chart = out.Frame.bars(out.Months, "Earned each month. The table below has the figures.")
	return out
}

// readPaid adds up the transfers that have reached the provider's bank. The ledger's total also has fines, debits and
// transfers that came back.
func (p *providerView) readPaid(v *visit, months monthTable) {
	const most = 1_000
	query := stale("account", api.KindProvider+"/"+p.ID, "state", treasury.Paid.String(), "limit", decimalText(most))
	list := allowed(v, api.GetWithdrawals, query).Withdrawals
	p.Paid, p.PaidIsPart = "0", len(list) == most
	for _, w := range list {
		if !w.Debit && w.Returned == nil {
			m := months.at(time.UnixMilli(w.Changed.At).UTC().Format(monthLayout))
			p.Paid, m.Out = total(p.Paid, w.Amount), total(m.Out, w.Amount)
		}
	}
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

// monthTable has the months in which something was measured, booked or paid out.
type monthTable map[string]*month

// monthsOf begins a table with a count and a statement. add adds a sum of the statement to its month.
func monthsOf(s api.Statement, count energy, add func(*month, api.StatementSum)) monthTable {
	t := monthTable{}
	for _, series := range count.Series {
		for _, measured := range series.Months {
			m := t.at(measured.Period)
			m.Units = append(m.Units, monthUnits{series.figure(measured).Units, series.Name})
			m.Worth = total(m.Worth, series.money(measured))
		}
	}
	for _, stated := range s.Months {
		m := t.at(stated.Period)
		for _, sum := range stated.Sums {
			if add(m, sum); sum.Reason == "debit" {
				m.Debited = total(m.Debited, difference(sum.Out, sum.In))
			}
		}
	}
	return t
}

func (t monthTable) at(period string) *month {
	if t[period] == nil {
		t[period] = &month{Booked: "0", Out: "0", Granted: "0"}
	}
	return t[period]
}

// newest returns the rows that a page shows.
func (t monthTable) newest() (out []month) {
	for _, period := range slices.Backward(slices.Sorted(maps.Keys(t))) {
		if first, err := time.Parse(monthLayout, period); err == nil {
			t[period].Name = first.Format("January 2006")
			out = append(out, *t[period])
		}
	}
	return out[:min(len(out), shownMonths)]
}

// bars draws what the units of months were worth.
func (f frame) bars(list []month, label string) template.HTML {
	var out []bar
	for _, m := range slices.Backward(list) {
		if m.Worth != "" {
			out = append(out, bar{name: m.Name[:3], title: m.Name + ": " + f.Amount(m.Worth), class: "s4", value: float(m.Worth)})
		}
	}
	if len(out) < 2 {
		return "" // one bar says less than its figure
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
