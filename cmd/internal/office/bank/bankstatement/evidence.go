package bankstatement

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// evidence is what speaks for a reading, and what it assumes.
type evidence struct {
	guessedWords bool  // nothing explains one of its words for the sign
	guessedFee   bool  // no title says that its column of fees has fees
	unusedSigns  []int // columns that may have signs, and are taken for text

	named    bool // flags or known titles give its columns their roles, and it leaves no amounts out
	signed   bool // no other column has amounts, and these have signs
	partial  bool // it leaves out a column with amounts in the other rows, and no flag or title names its own
	fit      fit
	byChance bool // the balances fit, and prove nothing
	steps    int  // from one balance to the next that hold
	unread   int  // lines, as far as the balances were followed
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
		r.named = t.isStated(r) && len(t.leftOut(r)) == 0
		t.followBalances(r)
		if t.isPossible(r) && t.allowsEnds(r) {
			r.signed = !r.named && t.hasOwnSigns(r)
			r.partial = !t.isStated(r) && len(t.leftOut(r)) > 0
			left = append(left, r)
		}
	}
	return slices.DeleteFunc(slices.Clone(left), func(r *reading) bool { return t.assumesTooMuch(r, left) })
}

// isPossible reports whether the balances leave a reading standing. A guess at a role needs their support. A reading
// by known titles stands against them: the file then lacks a row, and is refused for that.
func (t *sheet) isPossible(r *reading) bool {
	switch {
	case r.guessedFee:
		return r.fit == fits
	case r.byBalance && !t.signsAreBalances():
		return r.fit == fits || r.byChance
	case r.balance != none && len(t.money.balances) == 0:
		return r.fit != fails && r.steps > 0
	}
	return true
}

// isStated reports whether flags or known titles state the columns of a reading.
func (t *sheet) isStated(r *reading) bool {
	if r.amount != none {
		return slices.Contains(t.money.amounts, r.amount)
	}
	return r.in == t.money.in && r.out == t.money.out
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

// assumesTooMuch reports whether the balances fit a simpler reading of the same column, or prove less than this one says.
func (t *sheet) assumesTooMuch(r *reading, all []*reading) bool {
	if r.fit != fits {
		return false
	}
	if r.amount == none {
		return r.in == none && !t.profiles[r.out].signed && !t.provesOldest(r)
	}
	return r.byBalance && slices.ContainsFunc(all, func(other *reading) bool {
		isRival := other.fit == fits && other.mark == r.mark && slices.Equal(other.moneyIn(), r.moneyIn())
		return isRival && t.provesOldest(other) && (other.named || other.sequence == r.sequence)
	})
}

// provesOldest reports whether a reading of one column has a reason for the direction of the oldest movement. The
// balances only prove that of the later ones, and a column without signs may have both.
func (t *sheet) provesOldest(r *reading) bool {
	switch {
	case r.byBalance:
		return false
	case r.side != none:
		isOpen := r.guessedWords && len(r.words) > allMeanings && !t.repeatsOldestWord(r)
		return !isOpen && (r.named || hasBothWays(r.words))
	}
	return r.named || t.hasBlankNeighbour(r.moneyIn()[0]) || t.opensWithZero(r)
}

// repeatsOldestWord reports whether a later movement has the word for the sign that the oldest one has.
func (t *sheet) repeatsOldestWord(r *reading) bool {
	oldest := ""
	for e := range t.movements(r) {
		word := t.signWord(e.index, r.side)
		if word == oldest {
			return true
		}
		oldest = first(oldest, word)
	}
	return false
}

func hasBothWays(words map[string]bool) bool {
	ways := slices.Collect(maps.Values(words))
	return slices.Contains(ways, true) && slices.Contains(ways, false)
}

// opensWithZero reports whether the oldest movement is the first money on the account.
func (t *sheet) opensWithZero(r *reading) bool {
	for e := range t.movements(r) {
		return e.amount.Sign() > 0 && e.balance != nil && e.balance.Cmp(e.change()) == 0
	}
	return false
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
	return !t.separatesThousands(m, r.mark) || t.separatesThousands(m, cell.OtherMark(r.mark))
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

// allowsEnds reports whether the arithmetic supports a reading that takes the first or the last row for no movement.
func (t *sheet) allowsEnds(r *reading) bool {
	switch {
	case r.ends == endsMove || t.Ends != "" || len(r.turnover) > 1:
		return true
	case r.ends == endsOpening:
		return r.fit == fits && t.endsAddUp(r)
	}
	if r.fit == fails || !t.endsAddUp(r) {
		return false
	}
	return r.ends == endsBalances && r.fit == fits || !t.addsUpByChance(r)
}
