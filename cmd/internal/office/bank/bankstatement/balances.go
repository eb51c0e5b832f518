package bankstatement

import (
	"errors"
	"math/big"
	"slices"
)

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
		r.byChance = true
	}
}

// fitsByChance reports whether the balances prove nothing of a reading that fits them. It may take rows or the other
// one of two columns for balances, or the numbers of the rows for money.
func (t *sheet) fitsByChance(r *reading) bool {
	if len(t.leftOut(r)) > 0 || r.balance == none && r.ends == endsBalances {
		return true
	}
	counts := func(column int) bool { return t.profiles[column].counts }
	isGuessed := len(t.money.balances) == 0 && r.balance != none
	if isGuessed && (counts(r.balance) || t.alternate(r.moneyIn()[0], r.balance)) {
		return true
	}
	return !r.named && slices.ContainsFunc(r.moneyIn(), counts) || r.guessedFee && counts(r.fees[0])
}

func (t *sheet) isConstant(column int) bool { return column != none && !t.profiles[column].changes }

// followSteps stops at the first balance that does not follow.
func (t *sheet) followSteps(r *reading) {
	s := step{reading: r}
	for e := range t.entries(r) {
		switch {
		case e.err == nil:
			s.add(e, t.lines[e.index].kind == undated)
		case !isOfOtherMoney(e.err):
			r.unread++
			s.before = nil
		}
		if r.fit == fails {
			return
		}
	}
}

// step is the movements since the last balance.
type step struct {
	*reading
	before      *big.Int // that balance, or nil
	loose       bool     // it is of a line without a day
	sum, change big.Int
	moved       bool
	charged     bool // this step or an earlier one has a fee
}

// add compares the balance of an entry with the one before. A line without a day may have another kind of balance,
// such as the money that is available. So it only counts if it fits, at least apart from the sign.
func (s *step) add(e entry, loose bool) {
	s.sum.Add(&s.sum, e.change())
	s.moved = s.moved || e.change().Sign() != 0
	s.charged = s.charged || e.fee != nil && s.before != nil
	switch {
	case e.balance == nil:
		return
	case s.before == nil:
	case s.change.Sub(e.balance, s.before).Cmp(&s.sum) == 0:
		s.steps++
		if s.proves(e) {
			s.fit = fits
		}
	case !s.loose && !loose, s.change.CmpAbs(&s.sum) == 0:
		s.fit = fails
	case !s.loose:
		return
	}
	s.before = e.balance
	s.loose = loose
	s.sum.SetInt64(0)
	s.moved = false
}

// proves reports whether a step that holds has tested the reading.
func (s *step) proves(e entry) bool {
	if s.loose && s.before.CmpAbs(e.balance) == 0 { // it may be the total of a column with one amount
		return false
	}
	return s.moved && (s.charged || !s.guessedFee)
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
