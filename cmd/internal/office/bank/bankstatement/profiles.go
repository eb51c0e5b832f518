package bankstatement

import (
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// profile is what the cells of a column show before any of them is an amount of money.
type profile struct {
	amounts, others int  // cells in the rows with a day
	minus, plain    int  // amounts of possible movements, apart from zeros
	signed          bool // one of these has a sign
	bare            bool // one has none
	fraction        bool // an amount has a point or a comma
	changes         bool // the amounts are not all equal
	counts          bool // they number the rows
	code            bool // one has zeros before it, or is too long for money

	marks marks
}

// marks is what amounts show of their decimal mark.
type marks struct {
	shown, open, fine string // sets of marks: certain; before three digits; and these have more decimals than the money
	whole             bool   // an amount has no mark, and is not 0
	typed             bool   // one is a text among the numbers of a workbook
	example           string // an amount with an open mark
}

func (m *marks) add(n numeral, decimals int) {
	m.typed = m.typed || n.typed
	switch open := n.open; {
	case n.mark != 0:
		m.shown = withMark(m.shown, n.mark)
	case open == 0:
		m.whole = m.whole || !n.IsZero()
	default:
		m.open = withMark(m.open, open)
		m.example = first(m.example, n.Digits)
		if len(strings.TrimRight(n.Digits[len(n.Digits)-3:], "0")) > decimals {
			m.fine = withMark(m.fine, open)
		}
	}
}

func (m *marks) join(other marks) {
	for _, mark := range []byte{'.', ','} {
		if hasMark(other.shown, mark) {
			m.shown = withMark(m.shown, mark)
		}
	}
	m.open += other.open
	m.fine += other.fine
	m.whole = m.whole || other.whole
}

func withMark(set string, mark byte) string {
	if hasMark(set, mark) {
		return set
	}
	return set + string(rune(mark))
}

func hasMark(set string, mark byte) bool { return strings.IndexByte(set, mark) >= 0 }

func (p profile) moves() bool { return p.minus+p.plain > 0 }

// marksOnlyCredits reports whether some amounts have a plus or CR, and the others no sign. These may be debits.
func (p profile) marksOnlyCredits() bool { return p.signed && p.bare && p.minus == 0 }

func (t *sheet) profileColumns() {
	t.profiles = make([]profile, t.width)
	for column := range t.width {
		if column != t.day && !t.ignored[column] {
			t.profiles[column] = t.profileOf(column)
		}
	}
	for _, l := range t.lines {
		t.statesBalances = t.statesBalances || l.label != ""
		if l.kind == stated {
			n, _ := splitAmount(l.Cell(0)) // it is one
			t.statedMarks.add(n, int(t.Money.Decimals))
		}
	}
}

// codeDigits is the length of a whole number that is rather a reference than an amount.
const codeDigits = 15

func (t *sheet) profileOf(column int) (p profile) {
	var before numeral
	steps := 0 // from one whole number to the next
	for i := range t.lines {
		l := &t.lines[i]
		cell := l.Cell(column)
		if l.kind != dated || isBlank(cell) {
			continue
		}
		n, ok := splitAmount(cell)
		if !ok || n.isCode(t.Money) || t.isDayAmongDays(cell, column) {
			p.others++
			continue
		}
		if p.amounts++; p.amounts > 1 {
			p.changes = p.changes || n != before
			steps += stepBetween(before.Digits, n.Digits)
		}
		before = n
		p.add(n, l)
		if l.problem == nil {
			p.marks.add(n, int(t.Money.Decimals))
		}
	}
	p.counts = p.amounts > 1 && !p.signed && max(steps, -steps) == p.amounts-1
	return p
}

// isDayAmongDays tells a day such as 20261203 from an amount with the same digits.
func (t *sheet) isDayAmongDays(text string, column int) bool {
	return cell.IsDay(text) && only(t.words(column), cell.IsDay) && !t.hasTitle(column, titleAmount)
}

func (p *profile) add(n numeral, l *line) {
	whole := !strings.ContainsAny(n.Digits, ".,")
	p.fraction = p.fraction || !whole
	p.code = p.code || whole && !n.IsZero() && (n.Digits[0] == '0' || len(n.Digits) >= codeDigits)
	if !l.mayMove() || n.IsZero() {
		return
	}
	p.signed = p.signed || n.Sign != ""
	p.bare = p.bare || n.Sign == ""
	if n.isNegative() {
		p.minus++
	} else {
		p.plain++
	}
}

// stepBetween returns 1 or -1 if two whole numbers follow each other, and else 0.
func stepBetween(before, after string) int {
	if strings.ContainsAny(before+after, ".,") {
		return 0
	}
	a, _ := strconv.Atoi(before) // 0 for a number that is too long
	b, _ := strconv.Atoi(after)
	if step := b - a; step == 1 || step == -1 {
		return step
	}
	return 0
}
