package accounting

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// bankDays has the bank's side of books that follow its lines.
type bankDays struct {
	accounts []banklines.Book // one for each bank account

	// The lines by the references of their bookings: for money that came in by the normal reference, and for money that
	// went out by [fsm.DebitID]. The first receipt of a debit has only that id.
	in  map[string]*entry
	out map[fsm.Identity]*entry

	entries []*entry // the bank's, and then the ledger's
}

// An entry is a movement in the suspense account: a line of the bank together with its records, a balance of the bank,
// or a record without a line.
type entry struct {
	at   time.Time
	text string
	rest *big.Int       // the amount that it leaves in the suspense account
	line *treasury.Line // or nil
}

// FollowBank makes the books follow the recorded lines of the bank. Call it before the first receipt is added.
func (b *Books) FollowBank(book banklines.Book) error {
	b.days = &bankDays{in: map[string]*entry{}, out: map[fsm.Identity]*entry{}}
	for _, name := range book.BankAccounts() {
		own := book.Of(name)
		b.days.accounts = append(b.days.accounts, own)
		if err := b.addBankAccount(own); err != nil {
			return fmt.Errorf("the node's lines of the bank account %q are not valid: %w", name, err)
		}
	}
	return nil
}

// addBankAccount posts the opening balance, the lines and the gaps of a bank account. With the gaps, its account has
// the bank's balance again at the end of each run.
func (b *Books) addBankAccount(own banklines.Book) error {
	account := accountOfBank(own.Name())
	if first, balance := own.Opening(); balance != nil {
		if _, err := b.addToBank(account, first, balance, description{text: "balance before the first recorded line"}); err != nil {
			return err
		}
	}
	for _, n := range own.Lines {
		amount := banklines.Signed(n)
		if n.State == treasury.LineVoid {
			amount = new(big.Int)
		}
		e, err := b.addToBank(account, n.Day, amount, describeLine(n))
		if err != nil {
			return err
		}
		b.days.link(e, &n)
	}
	for _, g := range own.Gaps() {
		if _, err := b.addToBank(account, g.Until, g.Missing, description{text: "change since " + g.From + " that no recorded line explains"}); err != nil {
			return err
		}
	}
	return nil
}

// addToBank posts an amount between the account of a bank and the suspense account.
func (b *Books) addToBank(account, on string, amount *big.Int, about description) (*entry, error) {
	at, err := time.Parse(time.DateOnly, on)
	if err != nil {
		return nil, err
	}
	about.party = "bank"
	against := new(big.Int).Neg(amount)
	if amount.Sign() != 0 {
		b.post(transaction{at: at, about: about, postings: []posting{{account, amount}, {suspense, against}}})
	}
	e := &entry{at: at, text: about.line(), rest: new(big.Int).Set(against)}
	b.days.entries = append(b.days.entries, e)
	return e, nil
}

// link gives the references of a line its day.
func (d *bankDays) link(e *entry, n *treasury.Line) {
	e.line = n
	for _, k := range n.Bookings {
		switch {
		case k.Reference == "":
		case k.Kind.IsCredit():
			d.in[payouts.Normal(k.Reference)] = e
		default:
			d.out[fsm.DebitID(k.Reference)] = e
		}
	}
}

// lineOf returns the line that has the reference of a receipt that moved money, or nil. Both steps of a debit have its
// line. Of another withdrawal, only the step that pays it has one.
func (d *bankDays) lineOf(receipt any) *entry {
	switch r := receipt.(type) {
	case *fsm.ThresholdReceipt: // only deposits move money
		return d.in[payouts.Normal(r.Fact("reference"))]
	case *fsm.WithdrawalReceipt:
		if r.State == treasury.Paid.String() {
			return d.out[fsm.DebitID(r.Reference)]
		}
		return d.out[r.Withdrawal]
	}
	return nil
}

// place returns the time of a receipt's transaction in the books, and adds its amount to the entry of its line.
func (d *bankDays) place(t transaction, receipt any) time.Time {
	e := d.lineOf(receipt)
	i := slices.IndexFunc(t.postings, func(p posting) bool { return p.account == suspense })
	if e == nil && i >= 0 {
		d.entries = append(d.entries, &entry{at: t.at, text: "(" + t.receipt + ") " + t.about.line() + ", in no line of the bank", rest: t.postings[i].amount})
	}
	if e == nil {
		return t.at
	}
	if i >= 0 {
		e.rest.Add(e.rest, t.postings[i].amount)
	}
	return e.at
}

// sortByDay orders the transactions, since a record may have the day of an earlier line. Within a day, those of the
// bank stay first, and the others stay in the order of the journal.
func (b *Books) sortByDay() {
	slices.SortStableFunc(b.transactions, func(s, t transaction) int { return midnight(s.at).Compare(midnight(t.at)) })
}

// lastDay returns the day of the closing balances. In an open period, the day of a bank may be ahead of the cluster's.
func (b *Books) lastDay() time.Time {
	last := b.period.last(timeOf(b.export.Now))
	if n := len(b.transactions); b.followsBank() && n > 0 && b.transactions[n-1].at.After(last) {
		return b.transactions[n-1].at
	}
	return last
}

// accountOfBank returns the account in the books for the name of a bank account. It spells letters beyond ASCII with
// their numbers, since Beancount cannot begin a name with each of them.
func accountOfBank(name string) string {
	var text strings.Builder
	for _, c := range name {
		if c > unicode.MaxASCII {
			fmt.Fprintf(&text, "u%x-", c)
		} else {
			text.WriteRune(c)
		}
	}
	return bank + ":" + text.String()
}

func describeLine(n treasury.Line) description {
	about := description{text: "debit", reference: n.Evidence.ID}
	if n.Credit {
		about.text = "credit"
	}
	if n.State != treasury.LineDecided {
		about.text = string(n.State) + " " + about.text
	}
	if n.Evidence.Text != "" {
		about.text += " (" + n.Evidence.Text + ")"
	}
	return about
}
