package statement

import (
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// agreements shows how much of each agreement is used at present.
func (d Data) agreements() table {
	t := table{Title: "Agreements now", Head: []string{"agreement", "ceiling", "used", "remaining", "waiting", "ends"}, Sums: []int{1, 2, 3, 4}}
	for _, a := range d.Agreements {
		row := []string{a.Name(), "none", d.Money.Number(a.Used), "-", d.Money.Number(a.Waiting), "never"}
		if a.Ceiling != "" {
			row[1], row[3] = d.Money.Number(a.Ceiling), d.Money.Number(a.Remaining)
		}
		if a.Ends != 0 && a.Ends%(24*time.Hour).Milliseconds() == 0 { // the last day, as people type it
			row[5] = time.UnixMilli(a.Ends - 1).UTC().Format(time.DateOnly)
		} else if a.Ends != 0 {
			row[5] = words.Time(a.Ends)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// now shows where the money is at present, if the period has not ended yet.
func (d Data) now() table {
	t := table{Title: "Now", Head: []string{"", d.Money.Symbol, ""}, Sums: []int{1}}
	add := func(name, amount, text string) { t.Rows = append(t.Rows, []string{name, d.Money.Number(amount), text}) }
	unless0 := func(name, amount, text string) {
		if amount != "0" {
			add(name, amount, text)
		}
	}
	if d.Provider != nil {
		p := d.Provider.Totals
		advice := "tallyvault treasury withdraw requests its payment"
		if d.ByClaims {
			advice = "includes money of claims, which the admins pay, so do not withdraw it; see tallyvault claim list"
		}
		add("available", p.Available, advice)
		add("held", p.Held, "until the dispute windows end")
		add("receivable", p.Receivable, "settled, but the payer's account lacks the money")
		readings := uint64(0)
		for _, m := range d.Provider.Markets {
			readings += uint64(m.UnsettledReadings)
		}
		add("to be settled", p.Unsettled, fmt.Sprintf("for %s; tallyvault settle METER does not wait", phrase.Count(readings, "credited reading")))
		unless0("disputed", p.Disputed, "part of the held amount; it stays held until the disputes end")
		unless0("refunded", p.Refunded, "went back to payers after disputes, since the beginning")
		unless0("fined", p.Fined, "after disputes of its readings, since the beginning")
		unless0("owed for fines", p.FinesOwed, "money that comes in pays it first")
	}
	if d.Payer != nil {
		add("balance", d.Payer.Balance, lasting(d.Payer))
		add("to be settled", d.Payer.Unsettled, "for credited readings; it cannot be withdrawn")
		unless0("owed", d.Payer.Receivable, fmt.Sprintf("for %s for which the balance does not suffice; make a deposit", phrase.Count(uint64(d.Payer.Settlements), "settlement")))
		unless0("disputed", d.Payer.Disputed, "paid for units that open disputes concern")
	}
	for _, w := range d.Owed {
		const until = "as soon as the account has that much, and nothing can be withdrawn before"
		switch c := w.Correction; {
		case c == nil:
			add("owed to the committee", w.Amount, fmt.Sprintf("for %q, reference %q; it is debited %s", w.Payee, w.Reference, until))
		case d.Payer != nil:
			add("to come back", w.Amount, fmt.Sprintf("for %s of meter %s, %q; as soon as %s has that much", w.Reference, c.Meter, w.Payee, w.Account))
		default:
			add("owed to "+c.Payer, w.Amount, fmt.Sprintf("for %s of meter %s, %q; it is paid back %s", w.Reference, c.Meter, w.Payee, until))
		}
	}
	return t
}

// lasting says how long the money of a payer lasts.
func lasting(p *api.PayerPosition) string {
	if p.LastsMs == nil {
		return ""
	}
	const longest = 3_650 * 24 * 3_600_000
	if *p.LastsMs > longest {
		return "lasts for more than ten years at the present rate"
	}
	return "lasts for " + phrase.About(*p.LastsMs) + " at the present rate"
}

// waiting shows the withdrawals that have left the balance and not arrived at a bank account.
func (d Data) waiting() table {
	t := table{Title: "Withdrawals that have not arrived", Head: []string{"requested", "amount", "to", "now"}, Sums: []int{1}}
	for _, w := range d.Waiting {
		state := map[string]string{
			treasury.Requested.String(): "waits until the committee makes the bank transfer",
			treasury.Sent.String():      "the committee makes the bank transfer " + w.Reference + "; the answer of its bank is not recorded yet",
			treasury.Unknown.String():   "the committee finds out whether the bank transfer " + w.Reference + " arrived",
			treasury.Failed.String(): "the bank transfer came back. The committee can repeat it. If the account is wrong, take the money back and withdraw it again: " +
				"tallyvault treasury cancel-withdrawal " + phrase.Quote(w.ID),
		}[w.State]
		switch {
		case w.AccountOwes != "":
			state = "waits, because the account owes " + d.Money.Amount(w.AccountOwes) + " for " + d.debts()
		case w.Reference == "" && w.State == treasury.Unknown.String():
			state = "was open at a recovery; the committee compares the statement of its bank"
		case w.Reference == "" && w.State == treasury.Failed.String():
			state = "not sent, because it was open at a recovery. If you still want the money, take it back and withdraw it again: tallyvault treasury cancel-withdrawal " + phrase.Quote(w.ID)
		case w.Reference == "":
			state = "waits until the committee makes the bank transfer"
		}
		t.Rows = append(t.Rows, []string{time.UnixMilli(w.Requested.At).UTC().Format(time.DateOnly), d.Money.Number(w.Amount), w.Payee, state})
	}
	return t
}

// debts names the kinds of debts that the account has.
func (d Data) debts() string {
	if slices.ContainsFunc(d.Owed, func(w api.Withdrawal) bool { return w.Correction != nil }) {
		return "the debts that are listed under Now"
	}
	return "a debit, or for a payout that a recovery has lost"
}

// Empty says that nothing happened in the period, so that nobody takes an empty table for a fault.
func (d Data) Empty() string { return fmt.Sprintf("No movements in %s.", d.period()) }

// due shows when held money becomes available.
func (d Data) due() table {
	t := table{Title: "Available later", Head: []string{"about", "amount", "settlements", "market", "by height"}, Sums: []int{1, 2, 4}}
	if d.Provider == nil {
		return t
	}
	for _, m := range d.Provider.Markets {
		for _, due := range m.Due {
			t.Rows = append(t.Rows, []string{words.Time(due.At - due.At%1000), d.Money.Number(due.Amount), phrase.Number(uint64(due.Settlements)), m.Market, fmt.Sprint(uint64(due.UntilHeight))})
		}
	}
	return t
}

// notes returns sentences about an empty period, and about markets whose units do not all count.
func (d Data) notes() (notes []string) {
	if len(d.Movements) == 0 {
		notes = append(notes, d.Empty())
	}
	for _, a := range d.Agreements {
		for _, w := range a.Warnings {
			notes = append(notes, "Agreement "+a.Name()+": "+w.Sentence)
		}
	}
	if d.Provider == nil {
		return notes
	}
	for _, m := range d.Provider.Markets {
		if excluded, _ := new(big.Rat).SetString(m.ExcludedUnits); excluded != nil && excluded.Sign() > 0 {
			notes = append(notes, fmt.Sprintf("%s %s on the registers do not count, as oracles excluded them: tallyvault meter list --market %s", m.ExcludedUnits, m.Unit, phrase.Quote(m.Market)))
		}
		if m.Rehearsals > 0 {
			notes = append(notes, fmt.Sprintf("%s of market %s moved no money.", phrase.Count(uint64(m.Rehearsals), "rehearsal"), m.Market))
		}
	}
	return notes
}
