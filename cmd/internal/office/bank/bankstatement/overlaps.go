package bankstatement

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// merged is a movement with the pages that have it.
type merged struct {
	Movement
	pages     []*page
	keys      []string  // by which it is found
	known     *Identity // or nil, until it is needed
	balanced  bool      // one of them has a balance
	dissolved bool      // it is a sum whose parts are known
}

// merger finds the movements that are in a file more than once.
type merger struct {
	list     []*merged
	byKey    map[string][]*merged
	touched  []*merged // added or repeated, and not yet in byKey
	unclear  []unclearCopy
	repeated uint64
}

// unclearCopy is a movement of which a later page may have a copy, or a second payment.
type unclearCopy struct {
	*merged
	later *page
}

// checkUnclear refuses such a movement, unless that page has its true copy too.
func (m *merger) checkUnclear(money phrase.Money) error {
	for _, u := range m.unclear {
		if !slices.Contains(u.pages, u.later) {
			return fmt.Errorf("%s and %s both have %s on %s, which may be the same payment: download one file with that whole day",
				u.pages[0].name, u.later.name, money.Amount(u.Amount.String()), u.Date.Format(time.DateOnly))
		}
	}
	return nil
}

// referenceKeys returns the references that a movement has in common with its copies, each with the day and the amount.
func referenceKeys(m Movement) (keys []string) {
	for _, r := range slices.Concat(m.References, m.SumReferences()) {
		keys = append(keys, keyOf(m, "r", strings.ToLower(r)))
	}
	return keys
}

// textKeys returns the texts that a movement has in common with its copies. The second one does not depend on the
// order and the numbers of a table's columns and rows.
func textKeys(m Movement) []string {
	text := strings.Join(strings.Fields(strings.ToLower(m.Order+m.Text)), "")
	return []string{keyOf(m, "t", text), keyOf(m, "w", strings.Join(m.words(), " "))}
}

func keyOf(m Movement, kind, value string) string {
	return m.Date.Format(time.DateOnly) + " " + m.Amount.String() + " " + kind + value
}

// add adds the movements of a page. Each is the copy of at most one movement of the pages before.
func (m *merger) add(p *page) {
	own := map[string]map[string]bool{} // by amount, since the opposite amount came last
	for _, movement := range p.Movements {
		amount := movement.Amount.String()
		whole := fmt.Sprint(movement.Date.Unix(), movement.References, movement.Texts, movement.Marks)
		delete(own, new(big.Int).Neg(movement.Amount).String()) // what follows its reversal is booked again
		if own[amount][whole] && len(movement.References) > 0 && !p.proven() {
			m.repeated++
			continue
		}
		one := m.take(movement, p)
		if one == nil {
			one = &merged{Movement: movement}
			m.list = append(m.list, one)
		} else {
			m.repeated++
			one.absorb(movement, p)
		}
		if own[amount] == nil {
			own[amount] = map[string]bool{}
		}
		own[amount][whole] = true
		one.pages, one.balanced = append(one.pages, p), one.balanced || p.Opening != nil || p.Closing != nil
		m.touched = append(m.touched, one)
	}
}

// index lets later pages find the movements that were added since the last call.
func (m *merger) index() {
	for _, one := range m.touched {
		for _, key := range append(referenceKeys(one.Movement), textKeys(one.Movement)...) {
			if !slices.Contains(one.keys, key) {
				one.keys, m.byKey[key] = append(one.keys, key), append(m.byKey[key], one)
			}
		}
	}
	m.touched = nil
}

// take returns the copy of a movement on an earlier page, or nil.
func (m *merger) take(movement Movement, p *page) *merged {
	if len(m.byKey) == 0 {
		return nil
	}
	references := referenceKeys(movement)
	for _, key := range references {
		for _, other := range m.byKey[key] {
			if other.mayBe(movement, p) && !other.hasOtherMarks(movement) {
				return other
			}
		}
	}
	var similar *merged
	identity := movement.Identity()
	for _, key := range textKeys(movement) {
		for _, other := range m.byKey[key] {
			bothHaveReferences := len(references) > 0 && len(other.References)+len(other.SumReferences()) > 0
			if bothHaveReferences || !other.mayBe(movement, p) {
				continue
			}
			likeness := other.identity().Compare(identity)
			if likeness == Same {
				return other
			}
			if likeness == Unclear && len(movement.Marks) > 0 && !slices.ContainsFunc(other.pages, p.continues) {
				similar = other
			}
		}
	}
	if similar != nil {
		m.unclear = append(m.unclear, unclearCopy{similar, p})
	}
	return nil
}

// mayBe reports whether a movement of a page can be a copy of this one.
func (m *merged) mayBe(movement Movement, p *page) bool {
	if m.pages[len(m.pages)-1] == p { // another movement of this page is its copy
		return false
	}
	if differ(m.Order, movement.Order) {
		return false
	}
	return m.Text == movement.Text || !slices.ContainsFunc(m.pages, p.continues)
}

// hasOtherMarks reports whether the cells of two rows prove two movements, although their reference is the same.
func (m *merged) hasOtherMarks(movement Movement) bool {
	return len(m.Marks) > 0 && len(movement.Marks) > 0 && m.identity().Compare(movement.Identity()) == Different
}

// identity returns the identity that the movement has in its first page.
func (m *merged) identity() Identity {
	if m.known == nil {
		identity := m.Identity()
		m.known = &identity
	}
	return *m.known
}

func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// absorb adds what a copy says of a movement. The references of a transaction stay before those of its entry.
func (m *merged) absorb(other Movement, p *page) {
	m.identity() // the texts of the copy must not change it
	copies := m.Copies
	if m.has(p.kind) {
		copies++
	}
	if m.Plain && !other.Plain || m.Batch && !other.Batch {
		m.Movement, other = other, m.Movement
	}
	if len(other.References) > len(m.References) {
		m.References, other.References = other.References, m.References
	}
	m.References, m.Texts = filled(slices.Concat(m.References, other.References)...), filled(slices.Concat(m.Texts, other.Texts)...)
	m.Sum, m.Sent, m.Copies = cmp.Or(m.Sum, other.Sum), cmp.Or(m.Sent, other.Sent), copies
	m.Order, m.File, m.Party, m.Text = cmp.Or(m.Order, other.Order), cmp.Or(m.File, other.File), cmp.Or(m.Party, other.Party), cmp.Or(m.Text, other.Text)
	m.Reversal, m.Returned, m.IBAN = m.Reversal || other.Reversal, cmp.Or(m.Returned, other.Returned), cmp.Or(m.IBAN, other.IBAN)
}

// dissolveSums drops each sum whose parts are on other pages, with its reference.
func (m *merger) dissolveSums() {
	key := func(one *merged, reference string) string {
		return one.Date.Format(time.DateOnly) + strings.ToLower(reference)
	}
	sharing := map[string][]*merged{}
	for _, one := range m.list {
		for _, r := range filled(slices.Concat(one.References, one.SumReferences())...) {
			sharing[key(one, r)] = append(sharing[key(one, r)], one)
		}
	}
	for _, sum := range m.list {
		for _, r := range sum.References {
			group := sharing[key(sum, r)]
			if len(group) < 3 || sum.Sum != nil || sum.dissolved || group[0].pages[0] == group[len(group)-1].pages[0] {
				continue
			}
			left := new(big.Int).Set(sum.Amount)
			parts := slices.DeleteFunc(slices.Clone(group), func(one *merged) bool { return one.dissolved || slices.Contains(one.pages, sum.pages[0]) })
			for _, part := range parts {
				left.Sub(left, part.Amount)
			}
			if left.Sign() != 0 {
				continue
			}
			sum.dissolved = true
			m.repeated++
			for _, part := range parts {
				part.Sum, part.balanced = &Sum{sum.References, sum.Amount}, part.balanced || sum.balanced
				part.pages = append(part.pages, sum.pages...)
			}
		}
	}
}

// has reports whether a kind of file has the movement.
func (m *merged) has(kind string) bool {
	return slices.ContainsFunc(m.pages, func(p *page) bool { return p.kind == kind })
}

// shift is by how many days two kinds of files can differ about one movement: its value date may not be that of its booking.
const shift = 5 * 24 * time.Hour

// mayRepeat reports whether two similar movements from different kinds of files can be one payment.
func (m *merged) mayRepeat(other *merged) bool {
	if m.has(other.pages[0].kind) || other.has(m.pages[0].kind) {
		return false
	}
	return !differ(m.Order, other.Order) && m.Date.Sub(other.Date).Abs() <= shift && !m.hasOtherMarks(other.Movement)
}

// checkKinds refuses two movements that may be one payment, of which each is only in one kind of file. They have the
// same day and amount, or a reference in common.
func (m *merger) checkKinds(money phrase.Money) error {
	similar := map[string][]*merged{} // the latest of each kind and number of pages
	list := slices.DeleteFunc(slices.Clone(m.list), func(one *merged) bool { return one.dissolved })
	slices.SortStableFunc(list, func(a, b *merged) int { return byDay(a.Movement, b.Movement) })
	for _, one := range list {
		keys := []string{fmt.Sprint(one.Date.Unix(), one.Amount)}
		if one.Sum != nil {
			keys = append(keys, fmt.Sprint(one.Date.Unix(), one.Sum.Amount))
		}
		for _, r := range slices.Concat(one.References, one.SumReferences()) {
			keys = append(keys, fmt.Sprintf("%d r%s", one.Amount.Sign(), strings.ToLower(r)))
		}
		for _, key := range keys {
			for _, other := range similar[key] {
				if one.mayRepeat(other) {
					return fmt.Errorf("%s has %s on %s, and %s has %s on %s, which may be the same payment: take the files of one kind",
						other.pages[0].name, money.Amount(other.Amount.String()), other.Date.Format(time.DateOnly), one.pages[0].name, money.Amount(one.Amount.String()), one.Date.Format(time.DateOnly))
				}
			}
			similar[key] = append(slices.DeleteFunc(similar[key], func(other *merged) bool {
				return other.pages[0].kind == one.pages[0].kind && len(other.pages) == len(one.pages)
			}), one)
		}
	}
	return nil
}
