package explorer

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ownView is the part of the first page about the reader's own account.
type ownView struct {
	Frame      frame
	Link       string // her page
	Energy     energy
	Earnings   *earnings // of a provider
	Unpaid     []unpaid
	Payer      *api.PayerPosition
	payerOwes  string // for lost payouts and debits
	conditions []api.Condition
}

// unpaid are units for which a provider has got nothing.
type unpaid struct {
	Cause, Prospect string
	Units, Worth    string // either can be unknown
	Link            string
}

func (v *visit) own(f frame, conditions []api.Condition) *ownView {
	name := f.Reader.Principal
	out := &ownView{Frame: f, Link: f.object(f.Reader.Role, name), conditions: conditions}
	if f.ShowsGateways() {
		out.Energy = v.energy(f, f.Reader.Role, name)
		slices.SortStableFunc(out.Energy.Series, func(a, b energySeries) int { return cmp.Compare(turnover(b), turnover(a)) })
	}
	if f.Reader.Role == api.KindPayer {
		out.Payer, out.payerOwes = new(read(v, api.GetPayerPosition.Of(name), stale())), v.account(api.KindPayer, name).OwedPayouts
		return out
	}
	out.Earnings = new(v.earnings(f, name))
	if f.ShowsGateways() {
		out.readUnpaid(v)
	}
	return out
}

// turnover is the money of all months of a series. The largest one has the chart.
func turnover(s energySeries) (sum float64) {
	for _, month := range s.Months {
		sum += float(month.Gross)
	}
	return sum
}

// readUnpaid finds the units that the provider's meters have counted, and that have earned nothing.
func (o *ownView) readUnpaid(v *visit) {
	f, position := o.Frame, o.Earnings.Position
	for _, m := range position.Markets {
		if float(m.ExcludedUnits) > 0 {
			o.Unpaid = append(o.Unpaid, unpaid{
				Cause:    "Excluded by the oracles",
				Prospect: "In market " + m.Market + ", of all months, on your present devices. A dispute can claim them while their settlement is held.",
				Units:    f.Measured(m.ExcludedUnits, m.Unit),
			})
		}
	}
	list := allowed(v, api.GetMeters, stale("provider", f.Reader.Principal, "details", "true", "limit", decimalText(metersShown)))
	for _, m := range list.Meters {
		o.addMeter(m)
	}
	if f.Some(position.Totals.Receivable) {
		o.Unpaid = append(o.Unpaid, unpaid{
			Cause: "A payer lacks money", Prospect: "They are paid after its next deposit.",
			Units: v.receivableUnits(f, list.Meters), Worth: f.Amount(position.Totals.Receivable),
		})
	}
	if list.Next != "" {
		o.Unpaid = append(o.Unpaid, unpaid{Cause: "Further meters", Prospect: "This list has your first " + decimalText(metersShown) + " meters.", Link: o.Link + "#meters"})
	}
}

// addMeter adds the units of a meter that wait above a ceiling, or in a reading that earned nothing.
func (o *ownView) addMeter(m api.Meter) {
	f, link := o.Frame, o.Frame.object(api.KindMeter, m.Meter)
	if m.Waiting > 0 {
		o.Unpaid = append(o.Unpaid, unpaid{
			Cause: "Meter " + m.Meter + " is above the ceiling of its agreement", Prospect: "They wait until the admins raise it.", Link: link,
			Units: f.Units(m.Waiting, m.Decimals, m.Unit), Worth: f.Amount(m.WaitingGross),
		})
	}
	isReported := slices.ContainsFunc(o.conditions, func(c api.Condition) bool { return c.Object == m.Meter && reportsFall(c) })
	switch {
	case isReported && hasRestarted(m):
		o.Unpaid = append(o.Unpaid, unpaid{
			Cause: "Meter " + m.Meter + " started again", Prospect: "It earns nothing until the admins record the new device.", Link: link,
			Units: "up to " + f.Units(*m.Closed.Register, m.Decimals, m.Unit),
		})
	case isUncredited(m) && *m.Closed.Register < m.Base.Register:
		prospect := "It counts again above " + f.counter(m.Base.Register, m.Decimals, m.Unit) + ". "
		if isReported {
			prospect += "The admins see it on their first page."
		} else {
			prospect += "A low value can be a glitch."
		}
		o.Unpaid = append(o.Unpaid, unpaid{Cause: "The last reading of meter " + m.Meter + " was too low", Prospect: prospect, Link: link})
	case isUncredited(m) && *m.Closed.Register > m.Base.Register+m.Waiting:
		o.Unpaid = append(o.Unpaid, unpaid{
			Cause: "The last reading of meter " + m.Meter + " did not count", Prospect: sentence.Of(m.Closed.Cause), Link: link,
			Units: f.Units(*m.Closed.Register-m.Base.Register-m.Waiting, m.Decimals, m.Unit),
		})
	}
}

// isUncredited reports whether the last closed reading of a meter is newer than all that count.
func isUncredited(m api.Meter) bool {
	return m.Closed != nil && m.Closed.Register != nil && m.Base != nil && m.Closed.MeasuredAt > m.Base.MeasuredAt
}

// hasRestarted reports whether that reading is nearer to zero than to the last one that counts.
func hasRestarted(m api.Meter) bool { return isUncredited(m) && *m.Closed.Register < m.Base.Register/2 }

// receivableUnits writes the units of the settlements that wait for a deposit, or "" if they are not all known.
func (v *visit) receivableUnits(f frame, meters []api.Meter) string {
	position := read(v, api.GetProviderPosition.Of(f.Reader.Principal), stale("limit", "1000"))
	if position.Next != "" {
		return ""
	}
	sums := map[string]string{} // by unit, with the most decimals that a meter can have
	for _, s := range position.Lines {
		if s.Status != "receivable" {
			continue
		}
		at := slices.IndexFunc(meters, func(m api.Meter) bool { return m.Meter == s.Meter })
		taken := s.DisputedUnits + s.RefundedUnits
		isOlderNode := taken == 0 && s.Disputed+s.Refunded != ""
		if at < 0 || s.Delta == nil || isOlderNode {
			return ""
		}
		m, owed := meters[at], *s.Delta-min(*s.Delta, taken)
		sums[m.Unit] = total(sums[m.Unit], unit.Shift(unit.Plain(uint64(owed), m.Decimals), oracle.MaxDecimals))
	}
	var said []string
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		said = append(said, f.Measured(unit.Shift(sums[name], -oracle.MaxDecimals), name))
	}
	return strings.Join(said, " and ")
}

// Unsettled is the price of the readings that have counted, and are not in the month's figures yet.
func (o *ownView) Unsettled() string {
	if o.Payer != nil {
		return o.Payer.Unsettled
	}
	return o.Earnings.Position.Totals.Unsettled
}

func (o *ownView) verdict() string {
	switch {
	case o.Payer != nil:
		return o.Frame.Amount(o.Payer.Balance) + " are left."
	case o.Earnings.Available():
		return o.Frame.Amount(o.Earnings.Position.Totals.Available) + " can be paid out now."
	}
	return o.Earnings.Unavailable()
}

// lead continues the verdict. It is empty, or ends with a space.
func (o *ownView) lead() string {
	switch f := o.Frame; {
	case o.Payer != nil:
		return f.lasting(*o.Payer, o.payerOwes) + " "
	case f.Some(o.Earnings.Owes) && !f.ShowsGateways():
		return "You owe " + f.Amount(o.Earnings.Owes) + " for corrections, payouts or debits. "
	}
	return ""
}

// readReturns adds the member's transfers that came back, until she asks for the next one.
func (n *nowView) readReturns(v *visit) {
	f := n.Frame
	list := newer(v, api.GetWithdrawals, stale("account", f.Reader.Role+"/"+f.Reader.Principal, "limit", decimalText(listedJobs))).Withdrawals
	for _, w := range list {
		if w.Returned == nil || list[0].Requested.At > w.LatestAt() {
			continue
		}
		n.Jobs.add(job{
			Object: paymentObject(w.ID), Link: f.TransferLink(w), Title: "A transfer to you came back", Mine: true,
			Line:   "The money is in your balance again. Check the bank account before the next payout: “" + w.Payee + "”.",
			Amount: f.Amount(cmp.Or(w.Returned.Amount, w.Amount)), Since: w.Returned.At,
		})
	}
}
