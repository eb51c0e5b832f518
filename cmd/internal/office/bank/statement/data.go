// Package statement writes the account statement of a provider or payer: as text for a terminal, as a
// table for a spreadsheet, and as a page for printing.
package statement

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Data is the content of a statement.
type Data struct {
	api.Statement
	Meters     []api.StatementMeter `json:"meters,omitempty"`   // only of whole months
	Readings   []api.Reading        `json:"readings,omitempty"` // of a provider, on request
	Provider   *api.Position        `json:"provider_now,omitempty"`
	Payer      *api.PayerPosition   `json:"payer_now,omitempty"`
	Waiting    []api.Withdrawal     `json:"withdrawals_now,omitempty"` // that have not arrived
	Owed       []api.Withdrawal     `json:"owed_now,omitempty"`        // debits and lost payouts for which the money was lacking
	Agreements []api.Agreement      `json:"agreements_now,omitempty"`

	Money    phrase.Money     `json:"-"`
	Decimals map[string]uint8 `json:"-"` // of the registers, by meter
	ByClaims bool             `json:"-"` // available money belongs to monthly claims
	Cluster  string           `json:"-"` // name or id of the cluster
	Node     string           `json:"-"` // URL at which the proofs are
}

// Title returns whose statement it is and for which period.
func (d Data) Title() string {
	return fmt.Sprintf("Statement of %s %s, %s", d.Role, d.called(), d.period())
}

func (d Data) called() string { return phrase.Called(d.DisplayName, d.Account) }

// period returns a month by its name, and any other period by its first and last day.
func (d Data) period() string {
	from, until := date(d.From), date(d.Until)
	month := from.AddDate(0, 1, 0)
	switch {
	case from.Day() != 1 || until.After(month):
	case d.Current():
		return from.Format("January 2006") + " so far"
	case until.Equal(month):
		return from.Format("January 2006")
	}
	last := until.AddDate(0, 0, -1)
	if from.Equal(last) {
		return d.From
	}
	return d.From + " to " + last.Format(time.DateOnly)
}

// date parses a day that a node wrote. Another text becomes the zero day.
func date(text string) time.Time {
	day, _ := time.Parse(time.DateOnly, text)
	return day
}

// basis states how far the statement is complete, and how to read it.
func (d Data) basis() string {
	text := fmt.Sprintf("Days are in UTC. Complete up to log entry %s, %s.", phrase.Number(uint64(d.Index)), time.UnixMilli(d.Now).UTC().Format(time.DateTime))
	if !d.Final {
		text += " The committee has not cosigned the newest receipts yet."
	}
	return text
}

// Answer states in one sentence how much a provider earned, or a payer spent.
func (d Data) Answer() string {
	sum, _ := api.Earned(d.Sums) // Check has accepted the amounts
	if d.Role == genesis.RoleProvider {
		return fmt.Sprintf("%s earned %s in %s.", d.called(), d.Money.Amount(sum.String()), d.period())
	}
	return fmt.Sprintf("%s spent %s in %s.", d.called(), d.Money.Amount(sum.Neg(sum).String()), d.period())
}

// change returns what came in without what went out.
func change(s api.StatementSum) *big.Int {
	return new(big.Int).Sub(decimal.MustSum(s.In), decimal.MustSum(s.Out))
}

// Check returns an error if an amount that the writers of a statement add is no number. Call it before them.
func (d Data) Check() error {
	var amounts []string
	sums := slices.Clone(d.Sums)
	for _, p := range slices.Concat(d.Months, d.Days) {
		sums = append(sums, p.Sums...)
	}
	for _, s := range sums {
		amounts = append(amounts, s.In, s.Out)
	}
	for _, m := range d.Movements {
		amounts = append(amounts, m.Amount)
	}
	for _, m := range d.Meters {
		amounts = append(amounts, m.Amount, m.Refunds)
	}
	return decimal.Check(amounts...)
}

// reasons has the reasons of movements in words.
var reasons = map[string]string{
	"deposit": "deposits", "settlement": "settlements", "refund": "refunds after disputes", "bond": "bonds of disputes",
	"fine": "fines", "debit": "debits by the admins", "withdrawal": "withdrawals", "disbursement": "payments from the treasury",
}

// signed writes an amount with its sign, also above zero.
func (d Data) signed(amount *big.Int) string {
	if amount.Sign() > 0 {
		return "+" + d.Money.Number(amount.String())
	}
	return d.Money.Number(amount.String())
}

// A table is a part of a statement, for text and for the page.
type table struct {
	Title    string
	Head     []string
	Rows     [][]string
	Sums     []int    // columns with amounts, aligned to the right
	Optional []string // the columns that a narrow terminal may omit
}

// tables returns the parts of a statement that have rows.
func (d Data) tables() []table {
	return slices.DeleteFunc([]table{
		d.summary(), d.movements(), d.notices(), d.parts("By month", d.Months), d.parts("By day", d.Days), d.meters(), d.cuts(), d.readings(),
		d.agreements(), d.now(), d.waiting(), d.due(),
	}, func(t table) bool { return len(t.Rows) == 0 || t.Title == "By month" && len(t.Rows) == 1 })
}

// summary leads from the opening to the closing balance by reason.
func (d Data) summary() table {
	t := table{Title: "Balance", Head: []string{"", "movements", d.Money.Symbol, ""}, Sums: []int{1, 2}}
	t.Rows = append(t.Rows, []string{"opening balance " + d.From, "", d.Money.Number(d.Opening.Total), d.held(d.Opening)})
	for _, s := range d.Sums {
		t.Rows = append(t.Rows, []string{"  " + cmp.Or(reasons[s.Reason], s.Reason), phrase.Number(uint64(s.Movements)), d.signed(change(s)), ""})
	}
	closing := "closing balance " + date(d.Until).AddDate(0, 0, -1).Format(time.DateOnly)
	if d.Current() {
		closing = "balance now"
	}
	t.Rows = append(t.Rows, []string{closing, "", d.Money.Number(d.Closing.Total), d.held(d.Closing)})
	return t
}

// Current reports whether the period has not ended yet.
func (d Data) Current() bool { return time.UnixMilli(d.Now).Before(date(d.Until)) }

func (d Data) held(b api.StatementBalance) string {
	if b.Held == "0" {
		return ""
	}
	return "of which " + d.Money.Number(b.Held) + " held until dispute windows end"
}

func (d Data) movements() table {
	t := table{Title: "Movements", Head: []string{"date", "amount", "balance", "reason", "receipt", "details"}, Sums: []int{1, 2, 4}}
	t.Optional = []string{"receipt"}
	for _, m := range d.Movements {
		t.Rows = append(t.Rows, []string{
			time.UnixMilli(m.At).UTC().Format(time.DateOnly), d.signed(decimal.MustSum(m.Amount)), d.Money.Number(m.Balance), m.Reason, fmt.Sprint(uint64(m.Leaf)), m.Text,
		})
	}
	return t
}

func (d Data) parts(title string, parts []api.StatementPart) table {
	t := table{Title: title, Head: []string{"", "change", "balance", "settlements", "other"}, Sums: []int{1, 2, 3, 4}}
	for _, p := range parts {
		all, settled := new(big.Int), new(big.Int)
		for _, s := range p.Sums {
			all.Add(all, change(s))
			if s.Reason == "settlement" {
				settled = change(s)
			}
		}
		t.Rows = append(t.Rows, []string{p.Period, d.signed(all), d.Money.Number(p.Closing.Total), d.signed(settled), d.signed(new(big.Int).Sub(all, settled))})
	}
	return t
}

func (d Data) meters() table {
	t := table{Title: "By meter", Head: []string{"meter", "market", "settled", "", "amount", "refunds"}, Sums: []int{2, 4, 5}}
	for _, m := range d.Meters {
		t.Rows = append(t.Rows, []string{m.Meter, m.Market, m.Units, m.Unit, d.signed(decimal.MustSum(m.Amount)), d.signed(decimal.MustSum(m.Refunds))})
	}
	return t
}

func (d Data) readings() table {
	t := table{Title: "Closed readings", Head: []string{"reading", "meter", "measured (UTC)", "register", "result", "receipt", "reason"}, Sums: []int{3, 5}}
	t.Optional = []string{"receipt", "register", "reading"}
	for _, r := range d.Readings {
		register, receipt := d.provenRegister(r)
		t.Rows = append(t.Rows, []string{
			fmt.Sprintf("%s/%d", r.Market, r.Number), r.Meter, time.UnixMilli(r.MeasuredAt).UTC().Format(time.DateTime), register, r.Status, receipt, r.Cause,
		})
	}
	return t
}

// provenRegister returns the register of a reading in the unit of its market, and the number of its
// receipt.
func (d Data) provenRegister(r api.Reading) (register, receipt string) {
	if r.Register != nil {
		register = phrase.Decimal(uint64(*r.Register), d.Decimals[r.Meter])
	}
	if r.Receipt != nil {
		receipt = fmt.Sprint(uint64(r.Receipt.Leaf))
	}
	return register, receipt
}

// cuts shows the units of a month that agreements have taken out of the settlements.
func (d Data) cuts() table {
	t := table{Title: "Cut by agreements", Head: []string{"meter", "outside the dates", "waiting above the ceiling", "lost in a rebase"}, Sums: []int{1, 2, 3}}
	for _, m := range d.Meters {
		row := []string{m.Meter}
		for _, units := range []string{m.Outside, m.Waiting, m.Lost} {
			if units == "" {
				row = append(row, "-")
			} else {
				row = append(row, units+" "+m.Unit+unit.Beside(unit.InKWh(units, m.Unit)))
			}
		}
		if m.Outside+m.Waiting+m.Lost != "" {
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

func (d Data) notices() table {
	t := table{Title: "Notices, which moved no money", Head: []string{"date", "event", "receipt", "details"}, Sums: []int{2}}
	for _, n := range d.Notices {
		t.Rows = append(t.Rows, []string{time.UnixMilli(n.At).UTC().Format(time.DateOnly), n.Event, fmt.Sprint(uint64(n.Leaf)), n.Text})
	}
	return t
}
