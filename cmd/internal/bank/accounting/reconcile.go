package accounting

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/bankstatement"
)

// Difference is a movement without its transfer in the books of the period.
type Difference struct {
	Date   string `json:"date"`
	Amount string `json:"amount"` // minor units, below zero for money that went out
	Text   string `json:"text"`
	Reason string `json:"reason"`
	Next   string `json:"next,omitempty"`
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
}

// matching is the state of a comparison.
type matching struct {
	*Books
	index     index
	transfers []*Transfer
	found     map[*Transfer]bool
	back      map[*Transfer]bool // payouts that come back on this statement
}

// Reconcile compares a bank statement with the books.
func (b *Books) Reconcile(s bankstatement.Statement) (Reconciliation, error) {
	all := s.Movements
	missing := s.Missing()
	if s = s.Within(b.period.From, b.period.Until); len(s.Movements) == 0 && len(all) > 0 {
		return Reconciliation{}, fmt.Errorf("the statement is of another time: its movements are from %s to %s", day(all[0].Date), day(all[len(all)-1].Date))
	}
	r := Reconciliation{
		Movements: len(s.Movements), Perhaps: []Difference{}, Statement: []Difference{}, Books: []Transfer{}, Unread: append([]bankstatement.Unread{}, s.Unread...),
		Missing: missing.String(), InBooks: Side{balanceOf(b.opening), balanceOf(b.closing)},
	}
	if len(s.Movements) > 0 {
		r.First, r.Last = day(s.Movements[0].Date), day(s.Movements[len(s.Movements)-1].Date)
	}
	if s.Closing != nil {
		r.AtBank = &Side{s.Opening.String(), s.Closing.String()}
	}
	m := &matching{Books: b, transfers: b.inOrder(), found: map[*Transfer]bool{}, back: map[*Transfer]bool{}}
	m.index = indexOf(m.transfers)
	m.compare(s.Movements, &r)
	return r, nil
}

func balanceOf(balances map[string]*big.Int) string {
	if balance := balances[bank]; balance != nil {
		return balance.String()
	}
	return "0"
}

// compare first finds the movements with a transfer of the same reference and amount, and then explains
// the others.
func (m *matching) compare(movements []bankstatement.Movement, r *Reconciliation) {
	onlyStatement, onlyBooks := new(big.Int), new(big.Int)
	mentions := make([][]candidate, len(movements))
	var others []int
	for i, movement := range movements {
		mentions[i] = m.mentioned(movement)
		if !m.match(movement, mentions[i]) {
			others = append(others, i)
		}
	}
	r.Matched = len(movements) - len(others)
	for _, i := range others {
		movement := movements[i]
		d := Difference{Date: day(movement.Date), Amount: movement.Amount.String(), Text: strings.Join(movement.Texts, ", ")}
		var t *Transfer
		if d.Reason, d.Next, t = m.explain(movement, mentions[i]); t != nil && m.has(t) {
			r.Perhaps = append(r.Perhaps, d)
			continue
		}
		onlyStatement.Add(onlyStatement, movement.Amount)
		r.Statement = append(r.Statement, d)
	}
	for _, t := range m.transfers {
		if m.has(t) && !m.found[t] {
			onlyBooks.Add(onlyBooks, t.minor)
			r.Books = append(r.Books, *t)
		}
	}
	r.OnlyStatement, r.OnlyBooks = onlyStatement.String(), onlyBooks.String()
}

// mentioned returns the transfers whose references a movement has. The record of a return has a reference
// made from that of the transfer that came back.
func (m *matching) mentioned(movement bankstatement.Movement) []candidate {
	list := m.index.find(movement.Texts)
	for _, c := range list {
		if len(c.transfers) == 1 && movement.Amount.Sign() != c.sum.Sign() {
			list = append(list, m.index.candidates[bare(returnOf(c.transfers[0]))]...)
		}
	}
	return list
}

// match finds the transfer of a movement, and notes payouts that came back.
func (m *matching) match(movement bankstatement.Movement, list []candidate) bool {
	for _, c := range list {
		open := !slices.ContainsFunc(c.transfers, func(t *Transfer) bool { return m.found[t] || !m.has(t) })
		if open && c.sum.Cmp(movement.Amount) == 0 {
			for _, t := range c.transfers {
				m.found[t] = true
			}
			return true
		}
	}
	for _, c := range list {
		if isReturn(movement, c) {
			for _, t := range c.transfers {
				m.back[t] = true
			}
		}
	}
	return false
}

// isReturn reports whether a movement brings a payout back.
func isReturn(movement bankstatement.Movement, c candidate) bool {
	return c.sum.Sign() < 0 && new(big.Int).Neg(c.sum).Cmp(movement.Amount) == 0
}

// nearby is the time between the bank's day and that of the record, within which equal amounts are
// probably the same money.
const nearby = 45 * 24 * time.Hour

// near returns the transfer with an amount that was recorded closest to a day, or nil.
func (m *matching) near(at time.Time, amount *big.Int, possible func(*Transfer) bool) (closest *Transfer) {
	distance := func(t *Transfer) time.Duration { return t.At.Sub(at).Abs() }
	for _, t := range m.transfers {
		if t.minor.Cmp(amount) == 0 && !m.found[t] && possible(t) && distance(t) <= nearby && (closest == nil || distance(t) < distance(closest)) {
			closest = t
		}
	}
	return closest
}
