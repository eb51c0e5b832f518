package accounting

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Finding is a way in which books that follow the bank do not close with it.
type Finding struct {
	Text    string   // a clause
	Details []string // one for each movement
	Next    string   // a sentence, which may end with a command
	// Incomplete is set if the books lack money that has moved at the bank. Otherwise they can be right as they are.
	Incomplete bool

	unconfirmed bool // no statement confirms the period's last balance, so the books may lack money
}

const (
	maxDetails      = 10 // of a finding
	recordStatement = "tallyvault treasury record-statement FILE --post"
)

// Findings returns the findings of finished books that follow the bank.
func (b *Books) Findings() (list []Finding) {
	if len(b.days.accounts) == 0 {
		return []Finding{{
			Text: "no statement of the bank is recorded, so each transfer has the day of its record, and " + suspense + " has the money",
			Next: "Record the bank's statements, and export again: " + recordStatement, unconfirmed: true,
		}}
	}
	for _, own := range b.days.accounts {
		list = append(list, b.findingsOfBalances(own)...)
	}
	return slices.Concat(list, b.undecidedLines(), b.unbookedLines(), b.openSuspense())
}

// noteIncomplete writes into the books that they lack money, or may, since their reader may not have run the export.
func (b *Books) noteIncomplete() {
	note := func(text string) {
		b.notes = append(b.notes, transaction{at: b.lastDay(), about: description{party: "committee", text: text}})
	}
	for _, f := range b.Findings() {
		if f.Incomplete {
			note("INCOMPLETE: " + f.Text)
		} else if f.unconfirmed {
			note("NOT CONFIRMED: " + f.Text)
		}
	}
}

// findingsOfBalances returns the days of the period for which the balances of a bank account do not confirm the books.
func (b *Books) findingsOfBalances(own banklines.Book) (list []Finding) {
	account, last := accountOfBank(own.Name()), day(b.lastDay())
	for _, g := range own.GapsAt(day(b.period.From), last) {
		list = append(list, Finding{
			Text: "in " + account + ", " + g.Describe(b.money), Incomplete: true,
			Next: "Record the missing statement, or take the wrong line back with --void: " + recordStatement,
		})
	}
	first, _ := own.Opening()
	runs, next := own.Runs(), "If the bank has booked anything in the other days, record that statement: "+recordStatement
	switch {
	case len(runs) == 0 && b.closing[account] != nil:
		list = append(list, Finding{
			Text: "no recorded statement of " + account + " has balances, so that account begins with zero and is not compared with the bank",
			Next: "Record a statement that has balances, such as camt.053: " + recordStatement, unconfirmed: true,
		})
	case len(runs) == 0:
	case first > last:
		list = append(list, Finding{Text: "the recorded statements of " + account + " begin after the period, on " + first, Next: next, unconfirmed: true})
	case runs[len(runs)-1].Until < last && b.closing[account] != nil: // an account that is closed has no more statements
		list = append(list, Finding{Text: "the recorded balances of " + account + " end on " + runs[len(runs)-1].Until + ", before " + last, Next: next, unconfirmed: true})
	}
	return list
}

// undecidedLines also returns those before the period, since its opening balances lack them.
func (b *Books) undecidedLines() []Finding {
	var details []string
	for _, e := range b.days.entries {
		if e.line != nil && e.line.State == treasury.LineUndecided && !b.period.ended(e.at) {
			details = append(details, b.detail(e, banklines.Signed(*e.line), e.text))
		}
	}
	return incomplete(details, "undecided line", "Decide each line: tallyvault treasury record-statement --post")
}

// unbookedLines returns the bookings that the ledger lacks. An owed debit is not among them: it may stay so for years,
// and the suspense account has it as money that the committee is owed.
func (b *Books) unbookedLines() []Finding {
	recorded := map[string]bool{}
	for _, r := range b.references {
		if r.Booked() || r.State == api.StateOwed {
			recorded[directed(r.State == matching.Deposited, r.Reference)] = true
		}
	}
	var details []string
	for _, e := range b.days.entries {
		if e.line == nil || b.period.ended(e.at) {
			continue
		}
		for _, k := range e.line.Bookings {
			movesMoney := !k.Kind.IsNoted() && k.Kind != treasury.BookFailed
			if movesMoney && !recorded[directed(k.Kind.IsCredit(), k.Reference)] {
				details = append(details, b.detail(e, k.Amount.Big(), fmt.Sprintf("%s %q", k.Kind, k.Reference)))
			}
		}
	}
	return incomplete(details, "pending booking", "A debit reaches the ledger after the admins' delay. Wait for its end.")
}

func directed(credit bool, reference string) string {
	return fmt.Sprint(credit, " ", payouts.Normal(reference))
}

func incomplete(details []string, noun, next string) []Finding {
	if len(details) == 0 {
		return nil
	}
	text := "the books have " + phrase.Count(uint64(len(details)), noun) + " of the bank only in " + suspense
	return []Finding{{Text: text, Details: shortened(details), Next: next, Incomplete: true}}
}

// openSuspense explains a suspense account that does not end with zero. That can be right for ever, as for a transfer
// that leaves the bank in one month and comes back in the next.
func (b *Books) openSuspense() []Finding {
	balance := b.closing[suspense]
	if balance == nil || balance.Sign() == 0 {
		return nil
	}
	more := "the ledger has %s more than the bank"
	if balance.Sign() < 0 {
		more = "the bank has %s more than the ledger"
	}
	var details []string
	if before := b.opening[suspense]; before != nil {
		details = append(details, day(b.period.From)+"  "+b.money.Amount(before.String())+"  from before the period")
	}
	for _, e := range b.openEntries() {
		details = append(details, b.detail(e, e.rest, e.text))
	}
	return []Finding{{
		Text:    suspense + " is not zero on " + day(b.lastDay()) + ": " + fmt.Sprintf(more, b.money.Amount(new(big.Int).Abs(balance).String())),
		Details: shortened(details),
		Next:    "Money in transit needs nothing. For other amounts, see runbooks/accounting.md#close-the-month",
	}}
}

// openEntries returns the entries of the period that leave an amount in the suspense account, by day. It leaves out two
// that cancel each other, such as a move between own accounts.
func (b *Books) openEntries() (list []*entry) {
	waiting := map[string][]*entry{} // by their amounts
	cancelled := map[*entry]bool{}
	for _, e := range b.days.entries {
		if e.rest.Sign() == 0 || !b.period.has(e.at) {
			continue
		}
		opposite := new(big.Int).Neg(e.rest).String()
		if others := waiting[opposite]; len(others) > 0 {
			cancelled[others[0]], waiting[opposite] = true, others[1:]
			continue
		}
		waiting[e.rest.String()] = append(waiting[e.rest.String()], e)
		list = append(list, e)
	}
	list = slices.DeleteFunc(list, func(e *entry) bool { return cancelled[e] })
	slices.SortStableFunc(list, func(e, f *entry) int { return e.at.Compare(f.at) })
	return list
}

func (b *Books) detail(e *entry, amount *big.Int, text string) string {
	return strings.Join([]string{day(e.at), b.money.Amount(amount.String()), text}, "  ")
}

func shortened(details []string) []string {
	if len(details) <= maxDetails {
		return details
	}
	return append(details[:maxDetails:maxDetails], fmt.Sprintf("and %d more", len(details)-maxDetails))
}
