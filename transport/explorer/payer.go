package explorer

import (
	"cmp"
	"html/template"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
)

type payerView struct {
	Frame     frame
	Position  api.PayerPosition
	Fund      *fund
	Deals     deals
	Months    []month // the newest first
	Chart     template.HTML
	Deposits  []api.Movement // the newest first
	Meters    meterList
	Delivered delivery
	// MoreMeters is the address of the page with the next ones.
	MoreMeters string
	Conditions []api.Condition // on which the payer can act
}

func payerPage(v *visit) any {
	name := v.request.PathValue("payer")
	out := payerView{Frame: v.frame(members, name)}
	out.Position = read(v, api.GetPayerPosition.Of(name), stale())
	out.Deals = v.deals(out.Frame, api.KindPayer, name)
	statement := v.statement(name)
	out.Frame.Title = cmp.Or(statement.DisplayName, name)
	out.Deposits = v.deposits(name, statement.Days)
	out.Fund = v.fund(out.Frame, name, "")
	if out.Frame.provisional || !out.Frame.ShowsGateways() {
		return out
	}
	out.Delivered.energy = v.energy(out.Frame, api.KindPayer, name)
	out.Months = monthsOf(statement, out.Delivered.energy, func(m *month, s api.StatementSum) {
		m.Booked = difference(m.Booked, earned(s))
		if s.Reason == "deposit" {
			m.Out = total(m.Out, s.In)
		}
	}).newest()
	out.Chart = out.Frame.bars(out.Months, "The cost of each month. The table below has the figures.")
	out.Meters, out.MoreMeters = v.metersOf(out.Frame, api.KindPayer, name)
	out.Conditions = v.conditionsFor(name)
	return out
}

// deposits reads the newest deposits. The sums of the days say where they are.
func (v *visit) deposits(payer string, days []api.StatementPart) (out []api.Movement) {
	const most = 5
	daysRead := 0 // each has at least one
	for _, day := range slices.Backward(days) {
		if len(out) >= most || daysRead == most {
			break
		}
		if !slices.ContainsFunc(day.Sums, func(s api.StatementSum) bool { return s.Reason == "deposit" }) {
			continue
		}
		first, err := time.Parse(time.DateOnly, day.Period)
		if err != nil {
			v.fail(err)
			return nil
		}
		found := read(v, api.GetStatement.Of(payer), stale("reason", "deposit", "from", day.Period, "until", first.AddDate(0, 0, 1).Format(time.DateOnly), "limit", "50"))
		daysRead++
		slices.Reverse(found.Movements)
		out = append(out, found.Movements...)
	}
	return out[:min(len(out), most)]
}

// Lead says how long the money lasts.
func (p payerView) Lead() string { return p.Frame.lasting(p.Position, p.Deals.Owes) }

// HasSpareMoney reports whether the payer has money that nobody waits for.
func (p payerView) HasSpareMoney() bool {
	return isAbove(p.Position.Balance, total(p.Position.Receivable, p.Position.Unsettled, p.Deals.Owes))
}

// lasting says how long the money of a payer lasts, who may owe payouts or debits.
func (f frame) lasting(p api.PayerPosition, owes string) string {
	switch {
	case f.Some(owes) && f.Some(p.Receivable):
		return "The account owes " + f.Amount(owes) + " for payouts or debits, and providers wait for " + f.Amount(p.Receivable) + "."
	case f.Some(owes):
		return "The account owes " + f.Amount(owes) + " for payouts or debits. Only money beyond that pays providers."
	case f.Some(p.Receivable):
		return "Providers wait for " + f.Amount(p.Receivable) + ". A settlement is paid only when the balance covers all of it."
	case !f.ShowsGateways(): // claims come once a month, so there is no present rate
		return f.Amount(p.Balance) + " are left for further claims."
	case p.LastsMs == nil:
		return "How long the money lasts is known after the first settlements."
	}
	return "At the present rate the money lasts for " + f.Lasts(p.LastsMs) + "."
}
