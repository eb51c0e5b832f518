package bankstatement

import (
	"math/big"
	"regexp"
	"slices"
	"strings"
)

// entry is a movement with the facts that decide on its sign.
type entry struct {
	Movement
	row     row
	signed  bool
	balance *big.Int // after it, or nil
}

// sumRow matches a row below the movements that has a total.
var sumRow = regexp.MustCompile(`(?i)balance|saldo|solde|kontostand|total|summe`)

// statement reads the rows.
func (t *table) statement() Statement {
	s := Statement{Accounts: t.accounts()}
	var entries []entry
	for _, r := range t.rows {
		e, problem := t.read(r)
		switch {
		case t.isOther(r):
		case problem == "" && r.cell(t.day) == "" && len(entries) > 0: // more text of the movement before
			last := &entries[len(entries)-1]
			last.Texts = append(last.Texts, e.Texts...)
		case problem == "" && e.Amount.Sign() != 0:
			entries = append(entries, e)
		case problem != "":
			s.Unread = append(s.Unread, Unread{r.line, filled(slices.Clone(r.cells)...), problem})
		}
	}
	if t.isNewestFirst(entries) {
		slices.Reverse(entries)
	}
	entries = t.findSigns(entries, &s)
	s.Opening, s.Closing = balancesOf(entries)
	for _, e := range entries {
		s.Movements = append(s.Movements, e.Movement)
	}
	slices.SortStableFunc(s.Movements, func(a, b Movement) int { return a.Date.Compare(b.Date) })
	return s
}

// isOther reports whether a row is no movement: it is empty, repeats the titles, has one remark, or has a
// total instead of a day.
func (t *table) isOther(r row) bool {
	texts := filled(slices.Clone(r.cells)...)
	if len(texts) == 0 || slices.EqualFunc(r.cells, t.titles.cells, strings.EqualFold) {
		return true
	}
	if len(texts) == 1 {
		return !strings.ContainsAny(texts[0], ",;\t|0123456789")
	}
	day := r.cell(t.day)
	return sumRow.MatchString(day) || day == "" && sumRow.MatchString(strings.Join(texts, " "))
}

// read reads a row. One without a day and an amount only has texts.
func (t *table) read(r row) (e entry, problem string) {
	e.row, e.Amount = r, new(big.Int)
	for column, cell := range r.cells {
		if cell != "" && !slices.Contains([]int{t.day, t.amount, t.out, t.side, t.balance}, column) {
			e.Texts = append(e.Texts, cell)
		}
	}
	money := r.cell(t.amount) + r.cell(t.out)
	if money == "" && r.cell(t.day) == "" {
		return e, ""
	}
	var known bool
	if e.Date, known = parseDay(r.cell(t.day), t.monthFirst); !known {
		return e, "its date cannot be read"
	}
	var err error
	if e.Amount, e.signed, err = t.amountOf(r); err != nil {
		return e, err.Error()
	}
	if balance, _, err := parseAmount(r.cell(t.balance), t.money); err == nil {
		e.balance = balance
	}
	return e, ""
}

// amountOf returns the amount in one or two columns, and whether it has a sign.
func (t *table) amountOf(r row) (sum *big.Int, signed bool, err error) {
	in, out := r.cell(t.amount), r.cell(t.out)
	if in == "" && out == "" {
		return nil, false, errNoAmount
	}
	sum = new(big.Int)
	if in != "" {
		if sum, signed, err = parseAmount(in, t.money); err != nil {
			return nil, false, err
		}
	}
	if out != "" {
		amount, _, err := parseAmount(out, t.money)
		if err != nil {
			return nil, false, err
		}
		sum.Sub(sum, amount.Abs(amount))
	}
	if cameIn, known := sides[strings.ToUpper(r.cell(t.side))]; known && !signed {
		if signed = true; !cameIn {
			sum.Neg(sum)
		}
	}
	return sum, signed, nil
}

// isNewestFirst reports whether the first row is the last movement.
func (t *table) isNewestFirst(entries []entry) bool {
	if len(entries) < 2 {
		return false
	}
	if first, last := entries[0].Date, entries[len(entries)-1].Date; !first.Equal(last) {
		return first.After(last)
	}
	up, down := 0, 0
	for i := 1; i < len(entries); i++ {
		before, after := entries[i-1], entries[i]
		if before.balance == nil || after.balance == nil {
			continue
		}
		change := new(big.Int).Sub(after.balance, before.balance)
		if change.CmpAbs(after.Amount) == 0 {
			up++
		}
		if change.CmpAbs(before.Amount) == 0 {
			down++
		}
	}
	return down > up
}

// findSigns takes the signs from the balance if the amounts have none. That of the oldest movement stays
// unknown then.
func (t *table) findSigns(entries []entry, s *Statement) []entry {
	if t.out >= 0 || slices.ContainsFunc(entries, func(e entry) bool { return e.signed }) {
		return entries
	}
	wentOut := false
	for i := 1; i < len(entries); i++ {
		before, e := entries[i-1].balance, entries[i]
		if before != nil && e.balance != nil && new(big.Int).Sub(before, e.Amount).Cmp(e.balance) == 0 {
			e.Amount.Neg(e.Amount)
			wentOut = true
		}
	}
	if !wentOut {
		return entries
	}
	oldest := entries[0].row
	s.Unread = append(s.Unread, Unread{oldest.line, filled(slices.Clone(oldest.cells)...), "no column shows whether this money came in or went out"})
	return entries[1:]
}

// balancesOf returns the balances before the first and after the last movement. They are nil if the column
// has something else, such as the present balance in every row.
func balancesOf(entries []entry) (opening, closing *big.Int) {
	sum, steps, right := new(big.Int), 0, 0
	for _, e := range entries {
		sum.Add(sum, e.Amount)
		if e.balance == nil {
			continue
		}
		if opening == nil {
			opening = new(big.Int).Sub(e.balance, sum)
		} else if steps++; new(big.Int).Add(closing, sum).Cmp(e.balance) == 0 {
			right++
		}
		closing, sum = new(big.Int).Set(e.balance), new(big.Int)
	}
	if closing == nil || steps > 1 && right == 0 {
		return nil, nil
	}
	return opening, closing.Add(closing, sum)
}
