package table

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/unit"
)

// MoveTotals moves further rows to the totals. [ReadList] finds only those with a label and with several empty cells,
// since another row may have such a name.
func (l *List) MoveTotals(isTotal func(Row) bool) {
	kept := 0
	for i, r := range l.Rows {
		if isTotal(r) {
			l.Totals = append(l.Totals, r)
			continue
		}
		l.Rows[kept] = r
		l.Whole[kept] = l.Whole[i]
		kept++
	}
	l.Rows = l.Rows[:kept]
	l.Whole = l.Whole[:kept]
	slices.SortFunc(l.Totals, func(a, b Row) int { return a.Line - b.Line })
}

// CheckTotals compares the totals of a column with its rows, whose numbers must be settled. A total may be that of
// all rows, of those above it, or of those up to the next total on either side. It may differ by what rounding for
// display explains. A column with words, shares or several units has no sum, and passes.
func (l List) CheckTotals(column int) error {
	if len(l.Totals) == 0 {
		return nil
	}
	s, ok := l.sumsOf(column, '.')
	if !ok {
		return nil
	}
	if wrong, _ := l.misfit(column, s, '.', ','); wrong != nil {
		return fmt.Errorf("line %d has the total %.40q in the column %.40q, but all rows add up to %s: a row may be missing or wrong, so correct it or the total",
			wrong.Line, wrong.Cells[column], l.Titles[column], strings.TrimSpace(unit.Shift(s.upTo[len(s.upTo)-1].FloatString(min(s.decimals, summedDecimals)), 0)+" "+s.unit))
	}
	return nil
}

// markOfTotals returns the only decimal mark with which a column fits its totals, or 0.
func (l List) markOfTotals(column int) (only rune) {
	if len(l.Totals) == 0 {
		return 0
	}
	for _, mark := range ".," {
		s, ok := l.sumsOf(column, mark)
		if !ok {
			return 0
		}
		if wrong, checked := l.misfit(column, s, mark); wrong != nil || checked == 0 {
			continue
		}
		if only != 0 {
			return 0
		}
		only = mark
	}
	return only
}

// sums adds up a column.
type sums struct {
	upTo     []*big.Rat // of the rows above each total, and then of all
	rows     []int      // the number of these rows
	decimals int        // the most that a row has
	unit     string
}

func (l List) sumsOf(column int, mark rune) (s sums, ok bool) {
	sum, counted := new(big.Rat), 0
	pass := func(line int) {
		for len(s.upTo) < len(l.Totals) && l.Totals[len(s.upTo)].Line < line {
			s.upTo = append(s.upTo, new(big.Rat).Set(sum))
			s.rows = append(s.rows, counted)
		}
	}
	for _, r := range l.Rows {
		pass(r.Line)
		if r.Cells[column] == "" {
			continue
		}
		n, isNumber := numberIn(r.Cells[column], mark)
		if !isNumber || counted > 0 && n.unit != s.unit {
			return s, false
		}
		s.unit = n.unit
		s.decimals = max(s.decimals, n.decimals)
		sum.Add(sum, n.value)
		counted++
	}
	pass(l.Totals[len(l.Totals)-1].Line + 1)
	s.upTo = append(s.upTo, sum)
	s.rows = append(s.rows, counted)
	return s, true
}

// misfit returns the first total that fits with none of some decimal marks, and the number of totals that it compared.
func (l List) misfit(column int, s sums, marks ...rune) (wrong *Row, checked int) {
	for i, r := range l.Totals {
		if n, isNumber := numberIn(r.Cells[column], '.'); !isNumber || !s.isIn(n.unit) {
			continue
		}
		checked++
		fits := func(mark rune) bool {
			n, _ := numberIn(r.Cells[column], mark)
			return s.fits(i, n)
		}
		if !slices.ContainsFunc(marks, fits) {
			return &l.Totals[i], checked
		}
	}
	return nil, checked
}

// isIn reports whether a total with this unit can be compared with the rows.
func (s sums) isIn(unit string) bool { return unit == "" || strings.EqualFold(unit, s.unit) }

// fits reports whether a number can be the total with this index.
func (s sums) fits(index int, n number) bool {
	const start = -1
	for _, span := range [][2]int{{start, len(s.upTo) - 1}, {start, index}, {index - 1, index}, {index, index + 1}} {
		sum, rows := new(big.Rat).Set(s.upTo[span[1]]), s.rows[span[1]]
		if span[0] != start {
			sum.Sub(sum, s.upTo[span[0]])
			rows -= s.rows[span[0]]
		}
		room := halfSteps(1, n.decimals)
		if s.decimals > 0 || n.decimals > 0 { // Whole numbers with a whole total show no rounding.
			room.Add(room, halfSteps(rows, s.decimals))
		}
		if sum.Sub(sum, n.value).Abs(sum).Cmp(room) <= 0 && (rows > 0 || s.rows[len(s.rows)-1] == 0) {
			return true
		}
	}
	return false
}

// summedDecimals survive the sum of a spreadsheet.
const summedDecimals = 6

// halfSteps returns the most by which so many numbers change if they are rounded to some decimals.
func halfSteps(count, decimals int) *big.Rat {
	half, _ := new(big.Rat).SetString(fmt.Sprintf("%de-%d", 5*count, min(decimals, summedDecimals)+1)) // it is a number
	return half
}

// A number is a cell of a sum.
type number struct {
	value    *big.Rat
	decimals int
	unit     string
}

func numberIn(cell string, mark rune) (number, bool) {
	const longest = 400 // bytes; floating point writes 1e-300 in full
	digits, unit, _ := SplitUnit(cell)
	if digits = plain(digits, mark); len(digits) > longest || !plainNumber.MatchString(digits) {
		return number{}, false
	}
	value, ok := new(big.Rat).SetString(digits)
	_, fraction, _ := strings.Cut(digits, ".")
	return number{value, len(strings.TrimRight(fraction, "0")), unit}, ok
}
