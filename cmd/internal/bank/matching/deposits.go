package matching

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

var (
	ordinal = regexp.MustCompile(` #\d+$`)
	partOf  = regexp.MustCompile(`/\d+$`)
	// collective matches the words of banks for the sum of several payments.
	collective = regexp.MustCompile(`(?i)\b(sammel|sammler|collective|batch|verzamel)`)
	// derivedForm matches the reference of a payment for which the bank gives none.
	derivedForm = regexp.MustCompile(`^(\d{4}-\d\d-\d\d) [\d.]+( (payer|provider)/\S+)?( #\d+)?$`)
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

// usable returns the references of a movement that a deposit can have, also with a day and an ordinal.
func usable(r *Result) []string {
	return slices.DeleteFunc(slices.Clone(r.References), func(reference string) bool {
		_, valid := treasury.NormalizeReference(reference)
		return !valid || !genesis.PlainText(reference, treasury.MaxReference-len(" 2026-12-21 #100000"))
	})
}

// fits reports whether a deposit is for the amount and the account of a movement.
func fits(d *Record, r *Result) bool {
	return sameAmount(d, r) && (r.account == "" || r.account == d.Account)
}

func sameAmount(d *Record, r *Result) bool { return d.Amount.Cmp(r.Amount) == 0 }

func timely(d *Record, r *Result) bool { return fits(d, r) && inTime(d, r) }

// findDeposits finds the credits whose references are recorded. Those with a day come first, since a
// reference without one can stand for any payment that has it.
func (m *matcher) findDeposits() {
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
	if len(usable(r)) == 0 {
		m.claim(r, m.derived(r, r.Date), sameAmount)
	}
}

func (m *matcher) claimPlain(r *Result) {
	for _, reference := range r.References {
		m.claim(r, reference, timely)
	}
}

// claim lets a deposit of a family stand for a movement that has none yet.
func (m *matcher) claim(r *Result, family string, possible func(*Record, *Result) bool) {
	for _, d := range m.byReference[normal(family)] {
		if r.Outcome == 0 && !m.taken[d] && possible(d, r) {
			m.recorded(r, d)
			return
		}
	}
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
			if !m.taken[d] && len(d.Reference) > shortReference && !differ(r.account, d.Account) && m.corrections[normal(d.Reference)] == nil && (inTime(d, r) || m.Expected != nil && m.Expected(d)) {
				r.typed = d
			}
		}
	}
}

// used returns a deposit that has a reference of a movement, but stands for no movement of the file.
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
			if !m.taken[d] && m.corrections[normal(d.Reference)] == nil {
				return d
			}
		}
	}
	return nil
}

// decideDeposits decides on the credits that no record stands for. Those that were taken back come last, because
// a deposit by hand is more likely about the one that stayed.
func (m *matcher) decideDeposits() {
	list := m.pending(credit)
	spare, names, troubled := m.spare(), map[string]int{}, map[string]*Result{}
	for _, r := range list {
		if r.reversed == nil {
			m.doubt(r, spare)
		}
	}
	for _, r := range list {
		if r.reversed != nil {
			m.doubt(r, spare)
			m.closePair(r.reversed)
		}
	}
	for _, r := range m.results {
		if r.Outcome == Open && len(r.References) > 0 && (r.Income || r.Reversal) {
			troubled[normal(r.References[0])] = r
		}
	}
	for _, r := range list {
		if r.Income = true; r.reversed != nil {
			continue
		}
		reference := m.newReference(r, names)
		command := m.depositCommand(r.account, r, reference)
		switch other := troubled[normal(append(slices.Clone(r.References), "")[0])]; {
		case r.Outcome != 0 && r.Next == "" && r.Batch:
			r.Next = fromNotification
		case r.Outcome != 0 && r.Next == "":
			r.Next = "if it is other money: " + command
		case r.Outcome != 0:
		case r.Batch:
			r.settle(Open, cmp.Or(r.Problem, "it is the sum of several payments, and the file does not have them"), fromNotification)
		case other != nil:
			r.settle(Open, fmt.Sprintf("the movement of %s has the same reference, and needs a decision first", day(other.Date)), "if it is other money: "+command)
		case r.Amount.BitLen() > 128:
			r.settle(Open, "this is more than the ledger can hold", "ask the bank")
		case r.account == "":
			r.settle(Open, "no deposit has its reference or amount, and "+r.why, command)
		default:
			r.settle(Now, "no deposit has its reference or amount", command)
			r.Deposit = &Record{Reference: reference, Account: r.account, Party: r.account, Amount: r.Amount, State: Deposited}
		}
	}
}

// doubt asks for a decision if a credit may be recorded, although no deposit stands for it.
func (m *matcher) doubt(r *Result, spare spareDeposits) {
	r.Income = true
	switch d := m.used(r); {
	case d == nil:
	case d.Waits != "":
		r.settle(Open, fmt.Sprintf("ANOTHER deposit with its reference waits for signatures, of %s for %s", m.amount(d.Amount), d.Account), "do not approve it: tallyvault command decline "+phrase.Quote(d.Waits))
		return
	case fits(d, r):
		m.taken[d], r.Records = true, []*Record{d}
		r.settle(Open, fmt.Sprintf("its reference %q was recorded on %s, before the bank booked this: the bank may use it again", d.Reference, day(d.At)), "")
		return
	default:
		r.settle(Open, fmt.Sprintf("its reference %q was recorded with another amount or account, %s for %s: if that is wrong, %s", d.Reference, m.amount(d.Amount), d.Account, correctIt), "")
		return
	}
	if d := r.typed; d != nil {
		r.settle(Open, fmt.Sprintf("the books have another amount for %q, %s", d.Reference, m.amount(d.Amount)), "")
		return
	}
	list := spare.like(r)
	for _, reference := range r.References { // the deposit that stands for an equal payment may be about this one
		for _, d := range m.byReference[normal(reference)] {
			if twin := m.holders[d]; len(list) == 0 && twin != nil && timely(d, r) {
				list = spare.like(twin)
			}
		}
	}
	if len(list) == 0 || m.taken[list[0]] && r.reversed != nil {
		return
	}
	if !m.taken[list[0]] {
		r.Records, r.Likely = list, true
	}
	for _, d := range list {
		m.taken[d] = true
	}
	if r.settle(Open, list[0].perhaps(), ""); len(list) > 1 {
		r.settle(Open, fmt.Sprintf("perhaps its parts are recorded: %d deposits from %q on add up to it", len(list), list[0].Reference), list[0].Lookup())
	}
}

// Next steps that several reasons share.
const (
	correctIt        = `see "Correct a deposit" in runbooks/accounting.md`
	fromNotification = "download the notification (camt.054) that lists its payments, and record that"
)

// newReference returns the reference under which a credit can be recorded. names counts those that are given out.
func (m *matcher) newReference(r *Result, names map[string]int) string {
	family := m.derived(r, r.Date)
	if own := usable(r); len(own) > 0 {
		// A deposit that is older than its payment would not be recognised without the day.
		if family = own[0]; m.byReference[normal(family)] != nil || names[normal(family)] > 0 || r.Date.Add(-early).After(m.Now) {
			family = dated(family, r)
		}
	}
	key := normal(family)
	if names[key] == 0 {
		for _, d := range m.byReference[key] {
			n := 1
			_, _ = fmt.Sscanf(ordinal.FindString(d.Reference), " #%d", &n) // the first one has none
			names[key] = max(names[key], n)
		}
	}
	if names[key]++; names[key] > 1 {
		return fmt.Sprintf("%s #%d", family, names[key])
	}
	return family
}

// ifOther returns the advice for a credit that may be recorded.
func (m *matcher) ifOther(r *Result) string {
	return "if it is other money: " + m.depositCommand(r.account, r, m.newReference(r, map[string]int{}))
}

func (m *matcher) depositCommand(account string, r *Result, reference string) string {
	return fmt.Sprintf("tallyvault deposit --account %s --amount %s --reference %s --post", phrase.Quote(cmp.Or(account, "ACCOUNT")), phrase.Quote(m.Money.Plain(r.Amount.String())), phrase.Quote(reference))
}
