package accounting

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
)

// Difference is a movement without its transfer in the books of the period.
type Difference struct {
	Date   string `json:"date"`
	Amount string `json:"amount"` // minor units, below zero for money that went out
	Text   string `json:"text"`
	Reason string `json:"reason"`
	Next   string `json:"next,omitempty"`
}

// A Transfer is a bank transfer that the cluster knows by its reference.
type Transfer struct {
	Reference string    `json:"reference"`
	Party     string    `json:"party"`
	State     string    `json:"state"` // deposited, or the state of the payout
	Receipt   string    `json:"receipt"`
	Amount    string    `json:"amount"` // minor units, below zero for a payout
	At        time.Time `json:"at"`
	// Archived is set if the receipt is in the journal of the cluster before a migration.
	Archived bool `json:"archived,omitempty"`
}

// Side has the balances of the bank accounts in minor units, according to the bank or to the books.
type Side struct {
	Opening string `json:"opening"`
	Closing string `json:"closing"`
}

// Reconciliation compares a bank statement with the books of a period. The bank's closing balance minus
// that in the books is the same difference at the beginning, plus the sum that only the statement has,
// minus the sum that only the books have.
type Reconciliation struct {
	Movements int                    `json:"movements"` // on the statement
	First     string                 `json:"first"`     // day of the first one
	Last      string                 `json:"last"`
	Matched   int                    `json:"matched"`
	Perhaps   []Difference           `json:"perhaps_in_books"` // with the same amount, but another reference
	Statement []Difference           `json:"only_in_statement"`
	Books     []Transfer             `json:"only_in_books"`
	Unread    []bankstatement.Unread `json:"unread"`
	Missing   string                 `json:"missing"` // part of the bank's balance that no row explains
	InBooks   Side                   `json:"books"`
	AtBank    *Side                  `json:"bank,omitempty"` // nil: the statement has no balances
	// OnlyStatement and OnlyBooks are sums of the differences.
	OnlyStatement string `json:"sum_only_in_statement"`
	OnlyBooks     string `json:"sum_only_in_books"`

	Unbooked []bankstatement.Unread `json:"not_booked,omitempty"`
	Gaps     []string               `json:"balance_problems,omitempty"`
	Notes    []string               `json:"notes,omitempty"`
	Sums     []matching.Sum         `json:"outcomes"` // what recording the statement would do
}

// Reconcile compares a bank statement with the books. The ledger has only the accounts and their addresses yet.
func (b *Books) Reconcile(whole bankstatement.Statement, ledger matching.Ledger) (Reconciliation, error) {
	s, all := whole.Within(b.period.From, b.period.Until), whole.Movements
	if len(s.Movements) == 0 && len(all) > 0 {
		return Reconciliation{}, fmt.Errorf("the statement is of another time: its movements are from %s to %s", day(all[0].Date), day(all[len(all)-1].Date))
	}
	r := Reconciliation{
		Movements: len(s.Movements), Perhaps: []Difference{}, Statement: []Difference{}, Books: []Transfer{}, Unread: append([]bankstatement.Unread{}, s.Unread...),
		Missing: whole.Missing().String(), Unbooked: s.Unbooked, Gaps: s.Gaps, Notes: s.Notes, InBooks: Side{balanceOf(b.opening), balanceOf(b.closing)},
	}
	if len(s.Movements) > 0 {
		r.First, r.Last = day(s.Movements[0].Date), day(s.Movements[len(s.Movements)-1].Date)
	}
	if s.Closing != nil {
		r.AtBank = &Side{s.Opening.String(), s.Closing.String()}
	}
	// Movements outside the period take part, since they can take one within it back.
	ledger.Money, ledger.Now, ledger.Records, ledger.Expected = b.money, timeOf(b.export.Now), b.Records(), b.has
	results := slices.DeleteFunc(matching.Match(whole, ledger), func(m *matching.Result) bool {
		return m.Amount.Sign() == 0 || m.Date.Before(b.period.From) || b.period.ended(m.Date)
	})
	b.compare(results, ledger.Records, &r)
	r.Sums = matching.SumsOf(results)
	return r, nil
}

func balanceOf(balances map[string]*big.Int) string {
	if balance := balances[bank]; balance != nil {
		return balance.String()
	}
	return "0"
}

// cancelled returns the debits of failed payouts and their returns, if the period has both. The books have moved no
// money for them, and neither has the bank.
func (b *Books) cancelled(results []*matching.Result) map[*matching.Result]bool {
	returns := map[*matching.Record]*matching.Result{}
	for _, m := range results {
		for _, p := range m.Returns {
			if m.Outcome == matching.Before && len(m.Records) == 0 {
				returns[p] = m
			}
		}
	}
	found := map[*matching.Result]bool{}
	for _, m := range results {
		if m.Outcome != matching.Before {
			continue
		}
		if list := b.returnsOf(m, returns); len(list) > 0 {
			for _, one := range append(list, m) {
				found[one] = true
			}
		}
	}
	return found
}

// returnsOf returns the credits that bring back exactly the part of a debit that the books lack, or nil.
func (b *Books) returnsOf(debit *matching.Result, returns map[*matching.Record]*matching.Result) (list []*matching.Result) {
	left := new(big.Int).Set(debit.Amount)
	for _, p := range debit.Records {
		if b.has(p) {
			left.Sub(left, p.Amount)
		} else if back := returns[p]; back != nil && !slices.Contains(list, back) {
			left.Add(left, back.Amount)
			list = append(list, back)
		}
	}
	if left.Sign() != 0 {
		return nil
	}
	return list
}

// compare lists the movements and the transfers of the period that do not stand for each other.
func (b *Books) compare(results []*matching.Result, records []*matching.Record, r *Reconciliation) {
	onlyStatement, onlyBooks, found := new(big.Int), new(big.Int), map[*matching.Record]bool{}
	cancelled := b.cancelled(results)
	for _, m := range results {
		d := Difference{Date: day(m.Date), Amount: m.Amount.String(), Text: strings.Join(m.Texts, ", "), Reason: m.Reason, Next: m.Next}
		outside := slices.IndexFunc(m.Records, func(record *matching.Record) bool { return !b.has(record) })
		if len(m.Records) > 0 && outside < 0 || cancelled[m] {
			for _, record := range m.Records {
				found[record] = true
			}
			if m.Likely {
				d.Next = m.Records[0].Lookup()
				r.Perhaps = append(r.Perhaps, d)
			} else {
				r.Matched, m.Outcome = r.Matched+1, matching.Before
			}
			continue
		}
		if outside >= 0 && m.Outcome == matching.Before && m.Records[outside].Booked() {
			d.Reason = "it was recorded on " + day(m.Records[outside].At) + ", in another period"
		}
		onlyStatement.Add(onlyStatement, m.Amount)
		r.Statement = append(r.Statement, d)
	}
	left := slices.DeleteFunc(slices.Clone(records), func(record *matching.Record) bool { return !b.has(record) || found[record] })
	reversed := matching.Cancelling(left)
	for _, record := range left {
		if !reversed[record] {
			onlyBooks.Add(onlyBooks, record.Amount)
			r.Books = append(r.Books, Transfer{
				Reference: record.Reference, Party: record.Party, State: record.State, Receipt: record.Receipt,
				Amount: record.Amount.String(), At: record.At, Archived: record.Archived,
			})
		}
	}
	r.OnlyStatement, r.OnlyBooks = onlyStatement.String(), onlyBooks.String()
}
