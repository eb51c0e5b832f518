package matching

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

var (
	ordinal = lazyregexp.New(` #\d+$`)
	partOf  = lazyregexp.New(`/\d+$`)
	// collective matches the words of banks for the sum of several payments.
	collective = lazyregexp.New(`(?i)\b(sammel|sammler|collective|batch|verzamel)`)
	// derivedForm matches the reference of a payment for which the bank gives none.
	derivedForm = lazyregexp.New(`^(\d{4}-\d\d-\d\d) [\d.]+( treasury| (payer|provider)/\S+)?( ~[\w.]+( [\d:]+)?)?( #\d+)?$`)
)

// familiesOf returns the names under which a deposit is looked up: its reference without an ordinal, and for the part
// of an entry that entry's reference with a slash.
func familiesOf(reference string) []string {
	family := ordinal.ReplaceAllString(normal(reference), "")
	if whole := partOf.ReplaceAllString(family, "/"); whole != family {
		return []string{family, whole}
	}
	return []string{family}
}

// derived returns the reference of a payment on a day, for a bank that gives none.
func (m *matcher) derived(r *Result, on time.Time) string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %.80s", day(on), m.Money.Plain(r.Amount.String()), written(r.Text)))
}

func dated(reference string, r *Result) string { return reference + " " + day(r.Date) }

// usable returns the references that a deposit can have as they are, also with a day and an ordinal.
func usable(references []string) []string {
	return slices.DeleteFunc(slices.Clone(references), func(reference string) bool {
		_, valid := treasury.NormalizeReference(reference)
		return !valid || !genesis.PlainText(reference, treasury.MaxReference-len(" 2026-12-21 #100000"))
	})
}

// fits reports whether a deposit is for the amount and the account of a movement. In a correction, the admins have
// decided on the account.
func fits(d *Record, r *Result) bool {
	return sameAmount(d, r) && (r.account == "" || r.account == d.Account || d.corrects != "")
}

func sameAmount(d *Record, r *Result) bool { return d.Amount.Cmp(r.Amount) == 0 }

// timely also requires that the deposit was not recorded before the day before the booking. The bank gives its reference
// when it books, so a later payment only has the same one.
func timely(d *Record, r *Result) bool { return fits(d, r) && !d.At.Before(r.Date.AddDate(0, 0, -1)) }

// findDeposits finds the credits whose references are recorded. Those with a day come first, since a
// reference without one can stand for any payment that has it.
func (m *matcher) findDeposits() {
	for _, r := range m.pending(credit) {
		m.claimIdentified(r, m.exactRecord)
	}
	for _, r := range m.pending(credit) {
		m.claimDated(r)
	}
	for _, r := range m.pending(credit) {
		m.claimPlain(r)
	}
	wholes := map[*big.Int]*Record{} // by the amount of a sum, which its parts share
	for _, r := range m.pending(credit) {
		m.claimParts(r)
		for _, reference := range r.SumReferences() {
			m.claim(r, reference, timely)
			m.claim(r, reference+"/", timely) // the parts had another order
			for _, d := range m.byReference[normal(reference)] {
				if r.Outcome == 0 && (!m.taken[d] || wholes[r.Sum.Amount] == d) && d.Amount.Cmp(r.Sum.Amount) == 0 && inTime(d, r) {
					wholes[r.Sum.Amount] = d
					m.recorded(r, d)
				}
			}
		}
	}
}

func (m *matcher) claimDated(r *Result) {
	for _, reference := range r.References {
		m.claim(r, dated(reference, r), fits)
	}
	m.claimIdentified(r, m.likeRecord)
	if r.Outcome != 0 || len(usable(r.References)) > 0 {
		return
	}
	family := m.derived(r, r.Date)
	if m.claim(r, family, sameAmount) && len(r.Marks) > 0 && r.Next == "" {
		r.Next = "its deposit has only the day and the amount. If that is another payment, give one file with both"
	}
	m.claim(r, family+" "+string(treasury.Treasury), sameAmount)
}

// claimIdentified lets a deposit whose reference has an identity stand for a movement.
func (m *matcher) claimIdentified(r *Result, find func(r *Result, family string) *Record) {
	if r.Outcome != 0 || len(m.derivedRecords.identified) == 0 {
		return
	}
	if d := find(r, m.derived(r, r.Date)); d != nil && (r.account == "" || fits(d, r) || written(r.Text) != "") {
		m.recorded(r, d)
	}
}

func (m *matcher) claimPlain(r *Result) {
	for _, reference := range r.References {
		m.claim(r, reference, timely)
	}
}

// claim lets a deposit of a family stand for a movement that has none yet, and reports whether one does.
func (m *matcher) claim(r *Result, family string, possible func(*Record, *Result) bool) bool {
	if r.Outcome != 0 {
		return false
	}
	for _, d := range m.byReference[normal(family)] {
		if !m.taken[d] && possible(d, r) {
			m.recorded(r, d)
			return true
		}
	}
	return false
}

// claimParts finds a sum whose parts are recorded.
func (m *matcher) claimParts(r *Result) {
	for _, reference := range r.References {
		parts := m.byReference[normal(reference)+"/"]
		if r.Outcome == 0 && len(parts) > 0 && sumOf(parts).Cmp(r.Amount) == 0 && !slices.ContainsFunc(parts, func(d *Record) bool { return m.taken[d] || !inTime(d, r) }) {
			m.recorded(r, parts...)
		}
	}
}

func sumOf(list []*Record) *big.Int {
	sum := new(big.Int)
	for _, r := range list {
		sum.Add(sum, r.Amount)
	}
	return sum
}

// recorded notes the deposits that stand for a movement.
func (m *matcher) recorded(r *Result, deposits ...*Record) {
	r.Records, r.Income = deposits, true
	r.settle(Before, "recorded before, for "+deposits[0].Account, "")
	if len(deposits) > 1 {
		r.Reason = fmt.Sprintf("recorded before, as its %d parts", len(deposits))
	}
	for _, d := range deposits {
		if len(deposits) == 1 && m.isReversed(d) {
			r.Reason += ", and reversed"
		}
		if m.taken[d], m.holders[d] = true, r; d.Waits != "" {
			r.settle(Before, "waits for signatures", "tallyvault command approve "+phrase.Quote(d.Waits))
		}
	}
}

// findMentioned finds the credits whose texts have the reference of a deposit that somebody typed. A payer can use
// a text again, so that is certain only if the bank gives no reference of its own.
func (m *matcher) findMentioned() {
	others := map[*Result][]*Record{}
	for _, r := range m.pending(credit) {
		if r.Reversal || m.used(r) != nil {
			continue
		}
		mentioned, _ := m.depositIndex.find(r.Texts)
		i := slices.IndexFunc(mentioned, func(d *Record) bool { return !m.taken[d] && fits(d, r) })
		if i < 0 {
			others[r] = mentioned
			continue
		}
		d := mentioned[i]
		if m.recorded(r, d); len(r.References) > 0 || !inTime(d, r) {
			r.settle(Open, fmt.Sprintf("its text has the reference %q, which was recorded on %s for %s", d.Reference, day(d.At), d.Party), m.ifOther(r))
		}
	}
	for r, mentioned := range others { // somebody may have typed the amount before a charge
		for _, d := range mentioned {
			if !m.taken[d] && len(d.Reference) > shortReference && !differ(r.account, d.Account) && len(m.corrected(d)) == 0 && (inTime(d, r) || m.Expected != nil && m.Expected(d)) {
				r.typed = d
			}
		}
	}
}

// used returns a deposit that has a reference of a movement, but stands for no movement of the file. One that
// its owner has paid back under rules 1 does not count, since the right deposit got no reference of its own then.
func (m *matcher) used(r *Result) *Record {
	var families []string
	for _, reference := range r.References {
		families = append(families, reference, dated(reference, r))
		if r.Sum == nil {
			families = append(families, reference+"/")
		}
	}
	for _, family := range append(families, r.SumReferences()...) {
		for _, d := range m.byReference[normal(family)] {
			if done := m.corrected(d); !m.taken[d] && (len(done) == 0 || done[0].isDebit() && inTime(d, r)) {
				return d
			}
		}
	}
	return nil
}
