package bankstatement

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// totalOf matches what may follow the label of a total that must be that of the movements. "Total fees" need not be.
var totalOf = lazyregexp.New(` (amount|debits?|credits?|withdrawals?|deposits?):?$`)

func (t *sheet) isNamedTotal(l *line) bool {
	return slices.ContainsFunc(l.Cells, func(text string) bool {
		return !strings.Contains(text, "(") && cell.IsTotal(totalOf.ReplaceAllString(fold(text), ""))
	})
}

// maySummarise reports whether the text of a line could be the name of a balance or a total in any language.
// Its word for the sign is no text, nor is an IBAN that all rows have.
func (t *sheet) maySummarise(i, side int) bool {
	if i == none {
		return false
	}
	l := &t.lines[i]
	if !l.mayMove() || l.Cell(t.reference) != "" {
		return false
	}
	texts := slices.DeleteFunc(t.phrases(l.Row), func(text string) bool {
		return text == l.Cell(side) || onlyIBAN(text) != "" && len(t.words(slices.Index(l.Cells, text))) == 1
	})
	return len(texts) == 1 && balanceName.MatchString(cell.Normal(texts[0]))
}

// balanceName matches some words, which may end with a day. The text of a payment has a number or an account.
var balanceName = lazyregexp.New(`^(?i:[bc]/f|[\pL\pM .:'-])+( \d\d[\d./-]{6,8})?$`)

// findDatedTotal takes the last line for a total although it has a day, if it has the sums of two columns, or the name
// of a total and one sum.
func (t *sheet) findDatedTotal() {
	last := len(t.lines) - 1
	if last < 1 || !t.maySummarise(last, none) {
		return
	}
	sums := 0
	for column := range t.width {
		if column != t.day && t.hasSumOfOthers(last, column) {
			sums++
		}
	}
	const rowsForProof = 2 // a single movement may have been made twice
	if sums > 1 && last >= rowsForProof || sums > 0 && t.isNamedTotal(&t.lines[last]) {
		t.lines[last].kind = undated
	}
}

// hasSumOfOthers reports whether a line has the sum of the movements in a column, and that is not zero.
func (t *sheet) hasSumOfOthers(i, column int) bool {
	total := parseValue(t.lines[i].Cell(column), t.Money, 0).minor
	if total == nil || total.Sign() == 0 {
		return false
	}
	sum := new(big.Int)
	for j := range t.lines {
		if l := &t.lines[j]; j != i && l.mayMove() {
			if v := parseValue(l.Cell(column), t.Money, 0); v.minor != nil {
				sum.Add(sum, v.minor)
			}
		}
	}
	return sum.CmpAbs(total) == 0
}

// isTotalled reports whether the last line has no day, and the sum of several amounts in a column.
func (t *sheet) isTotalled(column int) bool {
	last := len(t.lines) - 1
	p := t.profiles[column]
	if _, known := t.totalled[column]; !known {
		t.totalled[column] = t.lines[last].kind == undated && p.minus+p.plain > 1 && t.hasSumOfOthers(last, column)
	}
	return t.totalled[column]
}

// endsAddUp reports whether the rows that a reading takes for balances or a total agree with the movements.
func (t *sheet) endsAddUp(r *reading) bool {
	s := r.sequence
	if s.oldest == s.newest {
		return false
	}
	lr := t.readerFor(r)
	if r.ends == endsOpening { // the next balance shows the rest
		return r.balance != none && lr.balances[s.oldest].isBlank()
	}
	sum, count := t.sumOf(r)
	if r.ends == endsTotalled {
		total, err := lr.asWritten(s.lastRow)
		return err == nil && at(lr.balances, s.lastRow).isBlank() && total.Cmp(sum) == 0
	}
	opening, closing := lr.ownBalance(s.oldest), lr.ownBalance(s.newest)
	if opening == nil || closing == nil || count == 0 {
		return false
	}
	return sum.Add(sum, opening).Cmp(closing) == 0
}

// sumOf returns the sum and the number of the movements of a reading.
func (t *sheet) sumOf(r *reading) (sum *big.Int, count int) {
	sum = new(big.Int)
	for e := range t.movements(r) {
		sum.Add(sum, e.change())
		count++
	}
	return sum, count
}

// addsUpByChance reports whether the last row may well be a payment, although it has the sum of the others. Equal and
// round amounts often add up. The names of two balances have a word in common.
func (t *sheet) addsUpByChance(r *reading) bool {
	s := r.sequence
	sum, count := t.sumOf(r)
	last := s.newest
	if r.ends == endsTotalled {
		last = s.lastRow
	}
	if sum.Sign() == 0 || r.ends == endsTotalled && count < 2 {
		return true
	}
	const roundDigits = 2
	total, _ := t.readerFor(r).asWritten(last) // it adds up
	if len(strings.Trim(total.String(), "-0")) > roundDigits {
		return false
	}
	return r.ends == endsTotalled || !t.haveOwnWord(s.oldest, s.newest)
}

// haveOwnWord reports whether the texts of two lines have a word in common that no other line has.
func (t *sheet) haveOwnWord(a, b int) bool {
	words := func(i int) []string { return strings.Fields(fold(strings.Join(t.phrases(t.lines[i].Row), " "))) }
	shared := slices.DeleteFunc(words(a), func(word string) bool { return !slices.Contains(words(b), word) })
	for i := 0; i < len(t.lines) && len(shared) > 0; i++ {
		if i != a && i != b {
			others := words(i)
			shared = slices.DeleteFunc(shared, func(word string) bool { return slices.Contains(others, word) })
		}
	}
	return len(shared) > 0
}

// ownBalance returns the amount of a line if that can be the balance, or nil.
func (lr lineReader) ownBalance(i int) *big.Int {
	amount, err := lr.asWritten(i)
	if balance := at(lr.balances, i).minor; err != nil || balance != nil && balance.Cmp(amount) != 0 {
		return nil
	}
	return amount
}

// turnover is the sums that a line of totals can have.
type turnover struct {
	in, out       big.Int // of the movements
	first, second big.Int // of the cells in the columns with amounts, also in rows that are not booked
	count         int64
}

func (s *turnover) add(lr lineReader, e entry) {
	if in, out, err := lr.cells(e.index); err == nil {
		s.first.Add(&s.first, in)
		s.second.Add(&s.second, out)
	}
	if e.err != nil {
		return
	}
	s.count++
	if e.amount.Sign() > 0 {
		s.in.Add(&s.in, e.amount)
	} else {
		s.out.Sub(&s.out, e.amount)
	}
}

// has reports whether a number is one of the sums, apart from its sign.
func (s *turnover) has(number *big.Int) bool {
	sums := []*big.Int{&s.in, &s.out, &s.first, &s.second, new(big.Int).Sub(&s.in, &s.out), zero}
	return slices.ContainsFunc(sums, func(sum *big.Int) bool { return sum.CmpAbs(number) == 0 })
}

// totalsCheck compares the lines without a day with the movements.
type totalsCheck struct {
	lineReader
	all, above, part turnover // of the file, of the lines so far, and of those since the last total
	page             *page

	footer   int             // the index of the first line below movements that the balances prove
	fillBoth bool            // a movement has numbers in the columns for both directions
	sizes    map[string]bool // of the movements, once they are needed
}

// checkTotals accounts for each line that has an amount and no day. It is a total or a balance in any wording if it
// has their value. Otherwise it may be a movement, and is listed.
func (t *sheet) checkTotals(r *reading, entries []entry, footer int, p *page) {
	c := totalsCheck{lineReader: t.readerFor(r), page: p, footer: footer}
	if t.Ends != "" && r.ends != endsMove && !t.endsAddUp(r) {
		p.Gaps = append(p.Gaps, fmt.Sprintf("its first and last row do not add up as --end-rows %s says", r.ends))
	}
	if !slices.ContainsFunc(t.lines, func(l line) bool { return l.kind == undated }) {
		return
	}
	for i, e := range entries {
		if t.lines[i].kind == dated && !e.isBalance {
			c.all.add(c.lineReader, e)
		}
		c.fillBoth = c.fillBoth || t.lines[i].mayMove() && c.fillsBoth(i)
	}
	for i, e := range entries {
		switch kind := t.lines[i].kind; {
		case kind == dated && !e.isBalance:
			c.above.add(c.lineReader, e)
			c.part.add(c.lineReader, e)
		case kind == undated && !c.isBlank(i):
			c.check(i)
			c.part = turnover{}
		}
	}
}

func (c *totalsCheck) check(i int) {
	l := &c.lines[i]
	isSummary := slices.ContainsFunc(l.Cells, mentionsSum) || c.isNamedTotal(l)
	in, out, err := c.cells(i)
	switch {
	case err == nil && c.isKnown(in, isSummary) && c.isKnown(out, isSummary) && (isSummary || !c.mayBeMovement(i)):
	case err == nil && c.isNamedTotal(l) && c.r.foreign == nil:
		c.page.Gaps = append(c.page.Gaps, fmt.Sprintf("the total in line %d is not that of the movements, which have %s in and %s out",
			l.Line, c.Money.Amount(c.all.in.String()), c.Money.Amount(c.all.out.String())))
	case isSummary || i >= c.footer && c.isSummary(c.r, l, c.page):
		if strings.ContainsAny(cell.Normal(strings.Join(l.Cells, "")), "0123456789") {
			c.page.noteSummary(l)
		}
	case isAmount(l.Cell(max(c.r.amount, c.r.in))) || isAmount(l.Cell(c.r.out)) || l.Cell(c.day) == "":
		c.page.leaveOut(l.Line, l.Filled(), fmt.Errorf("it has no day: if it is no movement, add --ignore-line %d", l.Line))
	}
}

// isKnown reports whether a number is a sum or a balance. Beside the name of a total it may also count the rows.
func (c *totalsCheck) isKnown(number *big.Int, isSummary bool) bool {
	if c.all.has(number) || c.above.has(number) || c.part.has(number) {
		return true
	}
	if count, _ := minorUnits(fmt.Sprint(c.all.count), "", c.Money); isSummary && count.Cmp(number) == 0 { // it has no fraction
		return true
	}
	return c.page.Closing != nil && (number.Cmp(c.page.Closing) == 0 || number.Cmp(c.page.Opening) == 0)
}

// mayBeMovement reports whether a line with the value of a sum could be a movement whose day is that of the line
// above. Payments of one amount are frequent, so the sum of a single movement proves nothing.
func (c *totalsCheck) mayBeMovement(i int) bool {
	if c.lines[i].Cell(c.day) != "" {
		return false
	}
	if c.balances != nil && c.page.Closing != nil {
		balance := c.balances[i].minor
		return balance != nil && balance.Cmp(c.page.Closing) != 0 && balance.Cmp(c.page.Opening) != 0
	}
	aloneFillsBoth := c.fillsBoth(i) && !c.fillBoth
	return !aloneFillsBoth && !c.isSumOfSeveral(i)
}

// fillsBoth reports whether a line has numbers in the columns for both directions.
func (c *totalsCheck) fillsBoth(i int) bool {
	return !at(c.amounts, i).isBlank() && !at(c.outs, i).isBlank()
}

// isSumOfSeveral reports whether a line below the movements has an amount that none of them has, beside a mere name.
func (c *totalsCheck) isSumOfSeveral(i int) bool {
	total, _ := c.asWritten(i) // its cells were read
	texts := c.phrases(c.lines[i].Row)
	if c.above.count != c.all.count || len(texts) > 1 || len(texts) == 1 && !balanceName.MatchString(cell.Normal(texts[0])) {
		return false
	}
	if c.sizes == nil {
		c.sizes = map[string]bool{}
		for j := range c.lines {
			if amount, err := c.asWritten(j); c.lines[j].mayMove() && err == nil {
				c.sizes[amount.Abs(amount).String()] = true
			}
		}
	}
	return !c.sizes[total.Abs(total).String()]
}
