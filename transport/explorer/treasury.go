package explorer

import (
	"cmp"
	"html/template"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

type treasuryView struct {
	Frame        frame
	Balance      api.TreasuryBalance
	Summary      api.TreasurySummary
	Chart        template.HTML
	Waiting      []waitingGroup
	Rules        api.TreasuryRules
	Admins       api.AdminRules // without a threshold if the node is of an older release
	Owed, Debits []api.Withdrawal
	Months       []flowMonth // the newest first
	BankDays     bool        // the protocol version records the bank's lines
}

// waitingGroup is the payments that wait for the same thing.
type waitingGroup struct {
	For string
	api.WaitCount
	List []api.Disbursement // the newest
	More api.Uint64         // how many others there are
}

// waitWords are the headings of payments by what they wait for, in the order of a payment's life.
var waitWords = []struct{ wait, words string }{
	{treasury.WaitOpening, "Drafts whose vote is not open yet"},
	{treasury.WaitVotes, "Open votes"},
	{treasury.WaitFunds, "Approved, but the treasury lacks the money"},
	{treasury.WaitDependencies, "Approved, after other payments"},
	{treasury.WaitTimelock, "Approved; they can still be stopped"},
	{treasury.WaitConfirmation, "Due; two admins must confirm"},
	{treasury.WaitRetry, "Due, but not possible yet"},
	{treasury.WaitExecutor, "Due now"},
	{treasury.WaitUnpause, "Stopped, since the treasury is paused"},
	{treasury.WaitWindow, "Paid, but can still be rolled back"},
	{"", "Others"}, // nodes of a newer release may know more reasons
}

// waitOf returns the reason why a payment waits, or "" if it is unknown.
func waitOf(d api.Disbursement) string {
	if d.Waits == nil {
		return ""
	}
	return knownWait(d.Waits.For)
}

// knownWait returns a reason to wait, or "" if it has no words here.
func knownWait(reason string) string {
	for _, row := range waitWords {
		if reason == row.wait {
			return reason
		}
	}
	return ""
}

func treasuryPage(v *visit) any {
	out := treasuryView{Frame: v.frame("Treasury", "Treasury")}
	out.Balance = read(v, api.GetTreasuryBalance, stale())
	out.Summary = read(v, api.GetTreasurySummary, stale())
	out.Rules = read(v, api.GetTreasuryRules, stale())
	out.Chart = v.course(out.Frame)
	out.Months = v.flowMonths(out.Balance.Accrued)
	out.readWaiting(v)
	out.BankDays = v.rules() >= waiting.RulesWithLines
	out.Admins = newer(v, api.GetAdminRules, stale())
	out.Owed = newer(v, api.GetOwedPayouts, stale("limit", "50")).Withdrawals
	if out.Frame.Some(out.Balance.Debited) {
		newest := newer(v, api.GetWithdrawals, stale("account", string(treasury.Treasury), "limit", "10")).Withdrawals
		out.Debits = slices.DeleteFunc(newest, func(w api.Withdrawal) bool { return !w.Debit })
	}
	return out
}

// openTransfers are the states of withdrawals that have not arrived.
func openTransfers() string {
	var names []string
	for s := treasury.Requested; s.Open(); s++ {
		names = append(names, s.String())
	}
	return strings.Join(names, ",")
}

// readWaiting reads the payments under way, by what they wait for.
func (t *treasuryView) readWaiting(v *visit) {
	waiting := read(v, api.GetDisbursements, stale("status", livePayments, "limit", "200"))
	for _, row := range waitWords {
		g := waitingGroup{For: row.words}
		for _, c := range t.Summary.Waiting {
			if knownWait(c.For) == row.wait {
				g.Count, g.Amount = g.Count+c.Count, total(g.Amount, c.Amount)
			}
		}
		if g.Count == 0 {
			continue
		}
		for _, d := range waiting.Disbursements {
			if waitOf(d) == row.wait {
				g.List = append(g.List, d)
			}
		}
		g.More = g.Count - min(g.Count, api.Uint64(len(g.List)))
		t.Waiting = append(t.Waiting, g)
	}
}

// flowMonth is what moved in one month.
type flowMonth struct {
	Name           string
	From           int64 // the oldest movement that the state still knows, if the month began before it
	In, Paid, Back string
	Debited        string
	Left           string // at its end
}

// flowMonths adds up the treasury's history by month. The state forgets old epochs, so what came in by month can
// be less than all that ever came in. The oldest month is incomplete then.
func (v *visit) flowMonths(everIn string) (out []flowMonth) {
	const most, reads = 12, 5 // the state keeps 4,096 epochs
	before, in, oldest := "", "0", int64(0)
	for range reads {
		history := read(v, api.GetTreasuryHistory, stale("before", before, "limit", "1000"))
		for _, e := range history.Epochs {
			in, oldest = total(in, e.Accrued), e.At
			name := time.UnixMilli(e.At).UTC().Format("January 2006")
			if len(out) == 0 || out[len(out)-1].Name != name {
				if len(out) == most {
					return out
				}
				out = append(out, flowMonth{Name: name, In: "0", Paid: "0", Back: "0", Left: e.Current})
			}
			m := &out[len(out)-1]
			m.In, m.Paid, m.Back = total(m.In, e.Accrued), total(m.Paid, e.Executed), total(m.Back, e.Compensated)
			m.Debited = total(m.Debited, e.Debited)
		}
		if before = history.Next; before == "" {
			break
		}
	}
	if len(out) > 0 && isAbove(everIn, in) {
		out[len(out)-1].From = oldest
	}
	return out
}

// Spendable returns the free money that is not set aside.
func (f frame) Spendable(m api.TreasuryMoney) string {
	if left := difference(m.Free, m.SetAside); isAbove(left, "0") {
		return left
	}
	return "0"
}

// Lead says where the money is that is not free.
func (t treasuryView) Lead() string {
	b, parts := t.Balance, []string(nil)
	for _, p := range []struct{ amount, words string }{
		{b.SetAside, "set aside for owed payouts and debits"}, {b.Reserved, "reserved for approved payments"}, {b.Held, "paid but can still be rolled back"}, {b.Leaving, "on their way to a bank"},
	} {
		if t.Frame.Some(p.amount) {
			parts = append(parts, t.Frame.Amount(p.amount)+" are "+p.words)
		}
	}
	if len(parts) == 0 {
		return "No other money is reserved or on its way."
	}
	return strings.Join(parts, "; ") + "."
}

// Stopped says who paused payments, why, and how the pause ends.
func (t treasuryView) Stopped() (out []string) {
	for _, p := range t.Summary.Pauses {
		said := "Payments are paused"
		if p.By != "" {
			said += " by " + t.Frame.Person(p.By)
		}
		end := "."
		if p.Reason != "" {
			end = ": " + sentence.End(p.Reason)
		}
		if t.Frame.HasButtons() {
			p.Ends, _, _ = strings.Cut(p.Ends, ": "+advice.Program)
		}
		out = append(out, said+end+" The pause ends "+p.Ends+".")
	}
	return out
}

// VotesNeeded says how many votes payments need, by their amount.
func (t treasuryView) VotesNeeded() (out []string) {
	for i, b := range t.Rules.Brackets {
		payments := "Every payment"
		switch {
		case i+1 < len(t.Rules.Brackets):
			payments = "A payment below " + t.Frame.Amount(t.Rules.Brackets[i+1].FromAmount)
		case i > 0:
			payments = "A payment of " + t.Frame.Amount(b.FromAmount) + " or more"
		}
		out = append(out, payments+" needs "+t.needed(b)+".")
	}
	return out
}

// needed writes the votes that each house must give: 2 of 3 votes.
func (t treasuryView) needed(b api.TreasuryBracket) string {
	parts := make([]string, 0, len(b.Quorum))
	for _, q := range b.Quorum {
		tally, house := treasury.Tally{House: q.House, Ppm: q.Ppm}, ""
		for _, h := range t.Rules.Houses {
			for _, m := range h.Members {
				if h.House == q.House {
					tally.Total += uint64(m.Weight)
				}
			}
		}
		if len(t.Rules.Houses) > 1 {
			house = " of " + q.House
		}
		parts = append(parts, phrase.Number(tally.Required())+" of "+phrase.Count(tally.Total, "vote")+house)
	}
	return cmp.Or(phrase.List(parts, "and"), "no votes")
}

// LastMonth is the newest month whose books are complete.
func (f frame) LastMonth() string {
	return f.now.UTC().AddDate(0, 0, -f.now.UTC().Day()).Format("2006-01")
}

// longestMark bounds the titles in the chart. A longer one is on the page of payments.
const longestMark = 40

// courseClasses are the colours of free, reserved, held and leaving money.
var courseClasses = []string{"s1", "s2", "s3", "s4"}

// course draws the treasury's money over time.
func (v *visit) course(f frame) template.HTML {
	past := read(v, api.GetTreasuryCourse, stale())
	if len(past.Moments) == 0 {
		return ""
	}
	first, last := past.Moments[0], past.Moments[len(past.Moments)-1]
	chart := areas{
		classes: courseClasses, until: past.Now, height: 190, width: 1050, value: f.axis,
		label: "Free money of the treasury over " + span.Rounded(past.Now-first.At) + ": " + f.Amount(first.Free) + " at first, " + f.Amount(last.Free) + " now",
	}
	chart.label += ". Above it: reserved, held and leaving money; the figures beside the chart are those of now"
	paid := map[string]bool{} // the others are still here, or came back
	for _, m := range past.Moments {
		paid[m.Disbursement] = m.Step == api.MoneyPaid || m.Step == api.MoneyFinal
	}
	for _, m := range past.Moments {
		l := level{at: m.At, parts: []float64{float(m.Free), float(m.Reserved), float(m.Held), float(m.Leaving)}}
		if m.Step == api.MoneyReserved && paid[m.Disbursement] {
			l.size, l.mark = float(m.Amount), "−"+f.short(m.Amount)
			if len(m.Title) <= longestMark {
				l.mark += " " + m.Title
			}
		}
		chart.levels = append(chart.levels, l)
	}
	return chart.draw()
}

// float converts minor units for a chart.
func float(minor string) float64 {
	n, ok := new(big.Float).SetString(minor)
	if !ok {
		return 0
	}
	out, _ := n.Float64()
	return out
}

// short writes an amount inside a chart, where whole amounts have no cents.
func (f frame) short(minor string) string { return f.axis(float(minor)) + " " + f.money.Symbol }
