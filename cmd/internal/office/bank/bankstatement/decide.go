package bankstatement

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// decide returns the reading that the file proves, or the flags confirm. Otherwise it returns a question.
func (t *sheet) decide() (*reading, error) {
	all := t.weigh(t.candidates())
	if len(all) == 0 {
		return nil, doubt.Ask("it is not clear which column has the amounts. There are "+strings.Join(t.names(), ", "), otherColumns)
	}
	best, proven := strongest(all)
	if err := t.checkScale(best[0]); err != nil && proven {
		return nil, err
	}
	if err := t.askForNet(best[0]); err != nil {
		return nil, err
	}
	if !proven && t.hasMovements(best) || !t.agree(best) {
		return nil, t.ask(best, proven)
	}
	r := best[0]
	if err := t.checkFlags(r); err != nil {
		return nil, err
	}
	if err := t.askForBareAmounts(r); err != nil {
		return nil, err
	}
	if err := t.askForPayments(r); err != nil {
		return nil, err
	}
	if err := t.checkMapping(r); err != nil {
		return nil, err
	}
	return r, t.askForStatus(r)
}

// strongest returns the readings with the best evidence, and whether that proves them. Titles and balances have the
// same weight: if they support different readings, both remain.
func strongest(all []*reading) (best []*reading, proven bool) {
	having := func(test func(r *reading) bool) []*reading {
		return slices.DeleteFunc(slices.Clone(all), func(r *reading) bool { return !test(r) })
	}
	named := having(func(r *reading) bool { return r.named })
	for _, level := range []fit{fits, fitsAtEnds} {
		if both := having(func(r *reading) bool { return r.named && r.fit == level }); len(both) > 0 {
			return append(leastUnread(both), rivalsOfOpening(both, named)...), true
		}
	}
	if standing := having(func(r *reading) bool { return r.named && r.fit != fails }); len(standing) > 0 {
		named = standing
	}
	fitting := leastUnread(having(func(r *reading) bool { return r.fit == fits }))
	if best = slices.Concat(named, fitting, rivalsOfOpening(fitting, all)); len(best) > 0 {
		return best, true
	}
	if standing := having(func(r *reading) bool { return r.fit != fails }); len(standing) > 0 {
		all = standing
	}
	if slices.ContainsFunc(all, func(r *reading) bool { return r.signed }) {
		return having(func(r *reading) bool { return r.signed || r.byChance }), true
	}
	if whole := having(func(r *reading) bool { return !r.partial }); len(whole) > 0 {
		return whole, false
	}
	return all, false
}

// rivalsOfOpening returns the readings with the oldest row as a movement, if the balances fit it as the opening balance.
// They also fit the first deposit on a new account.
func rivalsOfOpening(best, others []*reading) []*reading {
	if !slices.ContainsFunc(best, func(r *reading) bool { return r.ends == endsOpening }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(others), func(r *reading) bool { return r.ends != endsMove || r.fit != untested })
}

// leastUnread returns the readings that leave the fewest lines unread.
func leastUnread(list []*reading) []*reading {
	if len(list) == 0 {
		return nil
	}
	least := slices.MinFunc(list, func(a, b *reading) int { return a.unread - b.unread }).unread
	return slices.DeleteFunc(list, func(r *reading) bool { return r.unread > least })
}

func (t *sheet) hasMovements(list []*reading) bool {
	return slices.ContainsFunc(list, func(r *reading) bool {
		for range t.movements(r) {
			return true
		}
		return false
	})
}

// movements yields the entries of a reading that move money.
func (t *sheet) movements(r *reading) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		for e := range t.entries(r) {
			if e.err == nil && (e.amount.Sign() != 0 || e.fee != nil) && !yield(e) {
				return
			}
		}
	}
}

// agree reports whether all readings give each line the same movement.
func (t *sheet) agree(list []*reading) bool {
	if len(list) == 1 {
		return true
	}
	first, count := make([]entry, len(t.lines)), 0
	for e := range t.movements(list[0]) {
		first[e.index] = e
		count++
	}
	for _, r := range list[1:] {
		left := count
		for e := range t.movements(r) {
			if !sameMovement(first[e.index], e) {
				return false
			}
			left--
		}
		if left != 0 {
			return false
		}
	}
	return true
}

func sameMovement(a, b entry) bool {
	return a.amount != nil && a.amount.Cmp(b.amount) == 0 && a.change().Cmp(b.change()) == 0
}

// checkFlags refuses flags, also saved ones, against which the file proves another reading.
func (t *sheet) checkFlags(r *reading) error {
	if err := t.checkSignWords(r); err != nil {
		return err
	}
	if m := t.marksOf(r); t.Decimal != "" && m.shown == string(rune(cell.OtherMark(r.mark))) && !t.workbook {
		fitting := doubt.Typed(markAnswer(&reading{mark: m.shown[0]}).Flags)
		return fmt.Errorf("its amounts have the decimal mark %q, so --decimal %s does not fit this file: pass %s", m.shown, t.Decimal, fitting)
	}
	hasAnswers := t.money.flagged || t.InWords != nil || t.OutWords != nil
	if r.fit != untested || !hasAnswers {
		return nil // the statement's own check compares the balances
	}
	free := t.withoutAnswers()
	if free == nil {
		return nil
	}
	for _, other := range free.weigh(free.candidates()) {
		if other.fit == fits && other.balance != none && !t.agree([]*reading{r, other}) {
			return fmt.Errorf("the balances in the column %q fit another reading, %s: use these flags, or add %s if it has no balances",
				t.name(other.balance), doubt.Typed(t.amountsAnswer(other).Flags), doubt.Flag{Name: "ignore-column", Value: t.name(other.balance)})
		}
	}
	return nil
}

// withoutAnswers returns the sheet without the flags for amounts and signs, or nil.
func (t *sheet) withoutAnswers() *sheet {
	free := *t
	free.Amount, free.In, free.Out, free.Sign = "", "", "", ""
	free.InWords, free.OutWords = nil, nil
	free.money = moneyColumns{}
	free.partnersOf = map[int][]int{}
	free.classes = map[int]classes{}
	if free.findMoney() != nil {
		return nil
	}
	return &free
}
