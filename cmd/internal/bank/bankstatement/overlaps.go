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
	keys      []string // by which it is found
	balanced  bool     // one of them has a balance
	dissolved bool     // it is a sum whose parts are known
}

// merger finds the movements that are in a file more than once.
type merger struct {
	list     []*merged
	byKey    map[string][]*merged
	repeated uint64
}

// keysOf returns what a movement has in common with its copies. One without references has only its text.
func keysOf(m Movement) (keys []string) {
	place := m.Date.Format(time.DateOnly) + " " + m.Amount.String() + " "
	for _, r := range slices.Concat(m.References, m.SumReferences()) {
		keys = append(keys, place+"r"+strings.ToLower(r))
	}
	return append(keys, place+"t"+strings.Join(strings.Fields(strings.ToLower(m.Order+m.Text)), ""))
}

// add adds the movements of a page. Each is the copy of at most one movement of the pages before.
func (m *merger) add(p *page) {
	own := map[string]bool{}
	var touched []*merged
	for _, movement := range p.Movements {
		if len(movement.References) > 0 && !p.proven() {
			whole := fmt.Sprint(movement.Date.Unix(), movement.Amount, movement.References, movement.Texts)
			if own[whole] {
				m.repeated++
				continue
			}
			own[whole] = true
		}
		one := m.take(movement, p)
		if one == nil {
			one = &merged{Movement: movement}
			m.list = append(m.list, one)
		} else {
			m.repeated++
			one.absorb(movement)
		}
		one.pages, one.balanced = append(one.pages, p), one.balanced || p.Opening != nil || p.Closing != nil
		touched = append(touched, one)
	}
	for _, one := range touched {
		for _, key := range keysOf(one.Movement) {
			if !slices.Contains(one.keys, key) {
				one.keys, m.byKey[key] = append(one.keys, key), append(m.byKey[key], one)
			}
		}
	}
}

// take returns the copy of a movement on an earlier page, or nil.
func (m *merger) take(movement Movement, p *page) *merged {
	keys := keysOf(movement)
	for i, key := range keys {
		for _, other := range m.byKey[key] {
			switch {
			case other.pages[len(other.pages)-1] == p: // another movement of this page is its copy
			case i > 0 && i == len(keys)-1 && len(other.References)+len(other.SumReferences()) > 0: // both have references, and share none
			case differ(other.Order, movement.Order) || other.Text != movement.Text && slices.ContainsFunc(other.pages, p.continues):
			default:
				return other
			}
		}
	}
	return nil
}

func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// absorb adds what a copy says of a movement. The references of a transaction stay before those of its entry.
func (m *merged) absorb(other Movement) {
	if m.Plain && !other.Plain || m.Batch && !other.Batch {
		m.Movement, other = other, m.Movement
	}
	if len(other.References) > len(m.References) {
		m.References, other.References = other.References, m.References
	}
	m.References, m.Texts = filled(slices.Concat(m.References, other.References)...), filled(slices.Concat(m.Texts, other.Texts)...)
	m.Sum = cmp.Or(m.Sum, other.Sum)
	m.Order, m.File, m.Party, m.Text = cmp.Or(m.Order, other.Order), cmp.Or(m.File, other.File), cmp.Or(m.Party, other.Party), cmp.Or(m.Text, other.Text)
	m.Reversal, m.Returned = m.Reversal || other.Reversal, cmp.Or(m.Returned, other.Returned)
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

// checkKinds refuses two movements with the same day and amount of which each is only in one kind of file. Each kind
// has references and texts of its own, so they may be one payment.
func (m *merger) checkKinds(money phrase.Money) error {
	has := func(one *merged, kind string) bool {
		return slices.ContainsFunc(one.pages, func(p *page) bool { return p.kind == kind })
	}
	equal := map[string][]*merged{} // by day and amount, the first of each kind and number of pages
	for _, one := range m.list {
		key, known := fmt.Sprint(one.Date.Unix(), one.Amount), one.dissolved
		for _, other := range equal[key] {
			if !one.dissolved && !has(one, other.pages[0].kind) && !has(other, one.pages[0].kind) && !differ(one.Order, other.Order) {
				return fmt.Errorf("%s and %s both have %s on %s, and no reference shows whether that is one payment: take the files of one kind",
					other.pages[0].name, one.pages[0].name, money.Amount(one.Amount.String()), one.Date.Format(time.DateOnly))
			}
			known = known || other.pages[0].kind == one.pages[0].kind && len(other.pages) == len(one.pages)
		}
		if !known {
			equal[key] = append(equal[key], one)
		}
	}
	return nil
}
