package bankstatement

import (
	"errors"
	"math/big"
	"slices"
)

// evidence is what speaks for a reading, and what it assumes.
type evidence struct {
	guessedWords bool  // nothing explains one of its words for the sign
	guessedFee   bool  // no title says that its column of fees has fees
	unusedSigns  []int // columns that may have signs, and are taken for text

	named  bool // flags or known titles give its columns their roles
	signed bool // no other column has amounts, and these have signs
	fit    fit
	steps  int // from one balance to the next that hold
	unread int // lines, as far as the balances were followed
}

// fit is what the balances say of a reading.
type fit int

const (
	untested fit = iota
	fits
	fitsAtEnds // the last balance follows from the first, and those between them do not
	fails
)

// weigh tests readings against the file, and returns those that it does not exclude.
func (t *sheet) weigh(list []reading) (left []*reading) {
	for i := range list {
		r := &list[i]
		if !t.allowsMark(r) {
			continue
		}
		r.named = t.isNamed(r)
		t.followBalances(r)
		if t.isPossible(r) && t.allowsEnds(r) {
			r.signed = !r.named && t.hasOwnSigns(r)
			left = append(left, r)
		}
	}
	return slices.DeleteFunc(slices.Clone(left), func(r *reading) bool { return t.assumesTooMuch(r, left) })
}

// isPossible reports whether the balances leave a reading standing. A guess at a role needs their support. A reading
// by known titles stands against them: the file then lacks a row, and is refused for that.
func (t *sheet) isPossible(r *reading) bool {
	switch {
	case r.guessedFee, r.byBalance && !t.signsAreBalances():
		return r.fit == fits
	case r.balance != none && len(t.money.balances) == 0:
		return r.fit != fails && r.steps > 0
	}
	return true
}

// isNamed reports whether flags or known titles state the columns of a reading, and it leaves no amounts out.
func (t *sheet) isNamed(r *reading) bool {
	m := t.money
	isStated := slices.Contains(m.amounts, r.amount) || r.amount == none && r.in == m.in && r.out == m.out
	return isStated && len(t.leftOut(r)) == 0
}

// leftOut returns the columns that have amounts just where the one column of a reading has none.
func (t *sheet) leftOut(r *reading) []int {
	if len(r.moneyIn()) > 1 {
		return nil
	}
	column := r.moneyIn()[0]
	if _, known := t.partnersOf[column]; !known {
		t.partnersOf[column] = t.partners(column)
	}
	return slices.DeleteFunc(slices.Clone(t.partnersOf[column]), func(other int) bool { return other == r.balance && r.amount != none })
}

// hasOwnSigns reports whether the cells of a reading's columns show that they are movements, and which way these go.
func (t *sheet) hasOwnSigns(r *reading) bool {
	if !t.hasOnlyAmounts(r) {
		return false
	}
	if r.amount == none {
		isPair := r.in != none && r.out != none
		return isPair && t.profiles[r.out].plain == 0 && t.profiles[r.in].minus == 0
	}
	p := t.profiles[r.amount]
	switch {
	case p.amounts > 1 && !p.changes && r.side == none: // it may be the balance at the time of the download
		return false
	case r.side != none:
		return !r.guessedWords
	}
	// In one of two columns, a minus takes a movement back.
	return p.signed && (p.minus > p.plain || !t.hasBlankNeighbour(r.amount))
}

// hasOnlyAmounts reports whether no other column can have the amounts, because none has numbers, or a total.
func (t *sheet) hasOnlyAmounts(r *reading) bool {
	used := r.moneyIn()
	if len(t.leftOut(r)) > 0 {
		return false
	}
	isTotalled := !slices.ContainsFunc(used, func(column int) bool { return !t.isTotalled(column) })
	return !slices.ContainsFunc(t.money.possible, func(other int) bool {
		isRival := t.profiles[other].moves() && !slices.Contains(used, other)
		return isRival && (!isTotalled || t.isTotalled(other))
	})
}

// followBalances tests whether each balance follows from the one before. For a reading by known titles it is enough
// that the last follows from the first, because some banks shuffle the rows of a day.
func (t *sheet) followBalances(r *reading) {
	if r.balance == none && !t.statesBalances {
		return
	}
	t.followSteps(r)
	isTrusted := r.named && !r.guessedFee && !r.byBalance && (r.balance == none || len(t.money.balances) > 0)
	switch {
	case r.fit == fails && isTrusted:
		r.fit = t.followEnds(r)
	case r.fit == fails && t.isConstant(r.balance):
		r.fit, r.steps = untested, 0
	case r.fit == fits && t.fitsByChance(r):
		r.fit = untested
	}
}

// fitsByChance reports whether the balances prove nothing of a reading that fits them. It may take rows or the other
// one of two columns for balances, or the numbers of the rows for amounts.
func (t *sheet) fitsByChance(r *reading) bool {
	if len(t.leftOut(r)) > 0 || r.balance == none && r.ends == endsBalances {
		return true
	}
	if len(t.money.balances) == 0 && r.balance != none && t.alternate(r.moneyIn()[0], r.balance) {
		return true
	}
	counts := func(column int) bool { return t.profiles[column].counts }
	return !r.named && slices.ContainsFunc(r.moneyIn(), counts) || r.guessedFee && counts(r.fees[0])
}

func (t *sheet) isConstant(column int) bool { return column != none && !t.profiles[column].changes }

// followSteps stops at the first balance that does not follow. A balance in a line without a day may be another
// one, such as the money that is available. So it only counts if it fits, at least apart from the sign.
func (t *sheet) followSteps(r *reading) {
	var before *big.Int
	sum, change := new(big.Int), new(big.Int)
	moved, charged := false, false // since before, and in any step
	loose := false                 // before is of a line without a day
	for e := range t.entries(r) {
		if e.err != nil {
			if !isOfOtherMoney(e.err) {
				r.unread++
				before = nil
			}
			continue
		}
		sum.Add(sum, e.change())
		moved = moved || e.change().Sign() != 0
		charged = charged || e.fee != nil && before != nil
		if e.balance == nil {
			continue
		}
		isLoose := t.lines[e.index].kind == undated
		switch {
		case before == nil:
		case change.Sub(e.balance, before).Cmp(sum) == 0:
			r.steps++
			if moved && (charged || !r.guessedFee) {
				r.fit = fits
			}
		case !loose && !isLoose || change.CmpAbs(sum) == 0:
			r.fit = fails
			return
		case !loose:
			continue
		}
		before, loose = e.balance, isLoose
		sum.SetInt64(0)
		moved = false
	}
}

// isOfOtherMoney reports whether a line is left out because it cannot have changed the balance.
func isOfOtherMoney(err error) bool {
	return errors.Is(err, errUnbooked) || errors.As(err, new(otherCurrencyError))
}

func (t *sheet) followEnds(r *reading) fit {
	var ends balanceEnds
	for e := range t.entries(r) {
		if e.err == nil && t.lines[e.index].kind != undated {
			ends.add(e)
		}
	}
	opening, closing := ends.result()
	switch {
	case opening == nil:
		return untested
	case opening.Add(opening, &ends.total).Cmp(closing) == 0:
		return fitsAtEnds
	}
	return fails
}

// assumesTooMuch reports whether the balances fit a simpler reading of the same column, or prove less than this one says.
func (t *sheet) assumesTooMuch(r *reading, all []*reading) bool {
	if r.fit != fits {
		return false
	}
	if r.amount == none {
		// Amounts without signs can go both ways in one column, so later debits do not prove the oldest row.
		return r.in == none && !r.named && !t.hasBlankNeighbour(r.out) && !t.profiles[r.out].signed
	}
	return r.byBalance && slices.ContainsFunc(all, func(other *reading) bool {
		isSimpler := other.amount == r.amount && !other.byBalance || t.isHalfOfPair(other, r.amount)
		return isSimpler && other.fit == fits && other.mark == r.mark && (other.named || other.sequence == r.sequence)
	})
}

// isHalfOfPair reports whether a reading has only a column for debits, and the file seems to have one for credits.
func (t *sheet) isHalfOfPair(r *reading, column int) bool {
	return r.out == column && r.in == none && (r.named || t.hasBlankNeighbour(column))
}

// marksOf returns what the numbers of a reading show of their decimal mark. In a workbook, cells of the type number
// have a point, and say nothing of the cells of the type text.
func (t *sheet) marksOf(r *reading) marks {
	all := t.statedMarks
	for _, column := range r.numbersIn() {
		m := t.profiles[column].marks
		if t.workbook && (m.open == "" || m.typed) {
			m.shown, m.whole = "", false
		}
		all.join(m)
	}
	return all
}

// allowsMark reports whether the numbers and the currency allow the decimal mark of a reading. Balances cannot show
// it: they add up as well if all amounts are a thousand times too large.
func (t *sheet) allowsMark(r *reading) bool {
	if r.mark == 0 || t.Decimal != "" {
		return true
	}
	m := t.marksOf(r)
	if m.shown != "" {
		return hasMark(m.shown, r.mark)
	}
	return !t.separatesThousands(m, r.mark) || t.separatesThousands(m, otherMark(r.mark))
}

// separatesThousands reports whether a mark before three digits cannot be the decimal one, because the money has
// fewer decimals. A bank that writes 50 without a fraction does not write 1.000 for one euro.
func (t *sheet) separatesThousands(m marks, mark byte) bool {
	const group = 3
	if !hasMark(m.open, mark) || t.Money.Decimals >= group {
		return false
	}
	return t.Money.Decimals == 0 || m.whole || hasMark(m.fine, mark)
}

// allowsEnds reports whether the last row has the sum of the others, if a reading takes it for a balance or a total.
func (t *sheet) allowsEnds(r *reading) bool {
	if r.ends == endsMove || t.Ends != "" {
		return true
	}
	return r.fit != fails && t.endsAddUp(r)
}
