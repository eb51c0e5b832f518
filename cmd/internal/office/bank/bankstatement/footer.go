package bankstatement

import (
	"errors"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// footerOf returns the index of the first line below the movements, if the balances prove all of these. Otherwise it
// returns the number of lines.
func (t *sheet) footerOf(r *reading, entries []entry, p *page) int {
	s := r.sequence
	if s.lastRow == none || p.Closing == nil || r.balance == none || entries[s.lastRow].balance == nil {
		return len(t.lines)
	}
	below := t.lines[s.lastRow+1:]
	states := func(balance *big.Int) bool {
		return slices.ContainsFunc(below, func(l line) bool {
			return slices.ContainsFunc(l.Cells, func(cell string) bool { return t.hasValue(r, cell, balance) })
		})
	}
	if r.fit == fits || r.fit == untested && states(p.Opening) && states(p.Closing) {
		return s.lastRow + 1
	}
	return len(t.lines)
}

func (t *sheet) hasValue(r *reading, cell string, number *big.Int) bool {
	v := parseValue(cell, t.Money, r.mark)
	return v.minor != nil && v.minor.Cmp(number) == 0
}

// isSummary reports whether a line of the footer cannot be a movement whose day is damaged. That would have a
// balance of its own, a part of a day, a reference or an account.
func (t *sheet) isSummary(r *reading, l *line, p *page) bool {
	if l.kind != undated && !errors.Is(l.problem, errNoDate) {
		return false
	}
	if day := cell.Normal(l.Cell(t.day)); day != "" && cell.IsDigit(day[0]) && !t.hasValue(r, day, p.Opening) {
		return false
	}
	if balance := l.Cell(r.balance); isAmount(balance) && !t.hasValue(r, balance, p.Closing) {
		return false
	}
	return countDigits(l.Cell(t.reference)) == 0 && !slices.ContainsFunc(l.Cells, accountName.MatchString)
}

// withTurnover returns a reading in which the rows before the closing balance are the sums of the debits and of the
// credits, if they have these values and the balances add up without them. Otherwise it returns the reading as it is.
func (t *sheet) withTurnover(r reading) reading {
	s := r.sequence
	end := slices.Index(s.lines, s.newest)
	for count := 2; count > 0; count-- {
		if end < count+2 { // the opening balance and a movement come first
			continue
		}
		summed := r
		summed.turnover = s.lines[end-count : end]
		if t.hasTurnover(&summed) && t.endsAddUp(&summed) {
			return summed
		}
	}
	return r
}

// hasTurnover reports whether the rows that a reading takes for the turnover have that of its movements.
func (t *sheet) hasTurnover(r *reading) bool {
	if slices.ContainsFunc(r.turnover, func(i int) bool { return !t.maySummarise(i, r.side) }) {
		return false
	}
	lr := t.readerFor(r)
	var stated, moved turnover
	for _, i := range r.turnover {
		e := entry{index: i}
		if lr.readAmounts(&e) != nil || !at(lr.balances, i).isBlank() {
			return false
		}
		stated.add(lr, e)
	}
	for e := range t.movements(r) {
		moved.add(lr, e)
	}
	return stated.in.Cmp(&moved.in) == 0 && stated.out.Cmp(&moved.out) == 0
}

// endsWithLabels reports whether the oldest and the newest row have the names of balances.
func (t *sheet) endsWithLabels(s *sequence) bool {
	return s.oldest != none && t.lines[s.oldest].label != "" && t.lines[s.newest].label != ""
}
